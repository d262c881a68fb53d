/// The reason why a named case did not pass.
///
/// Either a guarantee was violated, or the case failed to set up its situation. The latter is not a pass, because
/// nothing was tested.
public enum CaseFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The cluster violated a guarantee.
    case broken(String)
    /// The interleaving under test did not occur, or the harness failed.
    case unprovoked(String)

    public var description: String {
        switch self {
        case .broken(let reason): reason
        case .unprovoked(let reason): "not provoked: \(reason)"
        }
    }

    /// Runs harness code, and converts its error to `broken` if it is a finding and to `unprovoked` otherwise.
    static func harness<Value>(
        _ body: () async throws(HarnessError) -> Value
    ) async throws(CaseFailure) -> Value {
        do throws(HarnessError) { return try await body() } catch {
            throw error.isFinding ? CaseFailure.broken("\(error)") : CaseFailure.unprovoked("\(error)")
        }
    }
}
