/// A scripted interleaving that breaks a last-writer-wins store.
///
/// S1 to S24 reproduce the bugs that ai-memory v0.6.3 has when several nodes share their memories. Each case sets up
/// the same situation on Mneme and asserts the behaviour that a totally ordered log guarantees.
public struct NamedCase: Sendable {
    /// The case's identifier: S1 to S24 and S14b, or D1 to D6 for disk damage.
    public let number: String
    public let title: String
    /// A short description of what v0.6.3 does in this situation.
    public let legacyBehaviour: String
    /// The number of initial members.
    let initialMemberCount: Int
    /// The number of extra nodes that can join later.
    let joinerCount: Int
    /// Whether the nodes run with the shims, which the case needs to set clocks or cut power.
    let hasShims: Bool
    let run: @Sendable (CaseFixture) async throws(CaseFailure) -> Void

    init(
        _ number: String, _ title: String, legacyBehaviour: String, initialMemberCount: Int = 3, joinerCount: Int = 0,
        hasShims: Bool = false,
        run: @escaping @Sendable (CaseFixture) async throws(CaseFailure) -> Void
    ) {
        self.number = number
        self.title = title
        self.legacyBehaviour = legacyBehaviour
        self.initialMemberCount = initialMemberCount
        self.joinerCount = joinerCount
        self.hasShims = hasShims
        self.run = run
    }

    public static let all = updates + deletes + acknowledgements + catchingUp + operations + partitions + damage
}
