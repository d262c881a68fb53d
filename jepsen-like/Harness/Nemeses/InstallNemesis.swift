import Client
import JSON

/// A follower that was away for too long gets a whole snapshot, and its power goes in that very moment.
///
/// The evidence is that its applied index jumped over entries that no log held any more.
public struct InstallNemesis: Nemesis {
    enum Fate: String {
        case power
        case kill
        /// What was installed has to be right as well.
        case nothing
    }
    public let name: String
    public let summary: String
    public let holdMilliseconds = 100...800
    /// A leader keeps its log for a minute after it sent anybody a snapshot, as after a partition just before.
    private static let outrunLimit = Duration.seconds(75)
    private static let installLimit = Duration.seconds(30)
    /// nil: another one each time.
    private let fate: Fate?

    public init() {
        name = "install-cut"
        summary = "a follower is away until it needs a snapshot, and ends as it installs it"
        fate = nil
    }

    /// What comes with a snapshot has to serve as well as what was there.
    init(then fate: Fate) {
        name = "install"
        summary = "a follower is away until it needs a snapshot"
        self.fate = fate
    }

    public func problem(in bed: TestBed) async -> String? { needsProxy(bed) ?? needsNodes(3, bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        guard let mneme = bed.mneme, let proxy = mneme.proxy, Targets.running(bed).count == mneme.nodes.count,
            let leader = await mneme.leader()
        else { return nil }
        let place = dice.pick(mneme.nodes.indices.filter { $0 != leader })
        let links = Link.around([place], of: mneme.nodes.count)
        let fates: [Fate] = mneme.options.shims == nil ? [.kill, .nothing] : [.power, .power, .kill, .nothing]
        let fate = fate ?? dice.pick(fates)
        await proxy.set(links, LinkRule(cut: .drop))
        let logBegins = await mneme.outrun(place, within: Self.outrunLimit)
        let old = await mneme.standing(of: place)?.applied
        await proxy.set(links, .open)
        guard let first = logBegins, let before = old,
            let after = await Self.installed(mneme, place, beyond: first)
        else { return nil }
        let isPowerLost = try await Self.end(place, fate, mneme, &dice)
        let detail: JSONValue = ["then": .string(fate.rawValue)]
        return Strike(nodes: [place], detail: detail) { () async throws(HarnessError) in
            try await mneme.start(place)
            return [
                "applied_before": .integer(Int64(before)), "applied_after": .integer(Int64(after)),
                "power_lost": .bool(isPowerLost),
            ]
        }
    }

    /// - Returns: what the node has applied once it is beyond `first`, which it cannot have reached entry by entry.
    private static func installed(_ mneme: MnemeDatabase, _ place: Int, beyond first: UInt64) async -> UInt64? {
        let deadline = ContinuousClock.now + installLimit
        while ContinuousClock.now < deadline {
            if let applied = await mneme.standing(of: place)?.applied, applied + 1 >= first { return applied }
            guard await pause(.milliseconds(20)) else { return nil }
        }
        return nil
    }

    /// - Returns: whether something was lost that had not been synced.
    private static func end(
        _ place: Int, _ fate: Fate, _ mneme: MnemeDatabase, _ dice: inout Dice
    ) async throws(HarnessError) -> Bool {
        switch fate {
        case .nothing: return false
        case .kill:
            try await mneme.nodes[place].kill()
            return false
        case .power:
            guard let shims = mneme.options.shims else { return false }
            let loss = try await UnsyncedLoss.take(from: [place], mneme, shims, isTotal: true, &dice)
            return loss.evidence != nil
        }
    }
}

extension MnemeDatabase {
    /// What the log of a node reaches from and to; nil when it does not answer.
    func logExtent(of place: Int) async -> (first: UInt64, last: UInt64)? {
        guard let body = await json(ClientRequest(method: "GET", target: "/cluster/v1/status"), place),
            let first = body["first_index"]?.integerValue, let last = body["last_index"]?.integerValue
        else { return nil }
        return (UInt64(first), UInt64(last))
    }

    /// Writes until the leader's log no longer holds what a node lacks that nobody can reach.
    /// - Returns: where that log begins then; nil when it was not cut in time.
    func outrun(_ place: Int, within limit: Duration) async -> UInt64? {
        guard let leader = await leader(), leader != place, let begun = await logExtent(of: leader) else { return nil }
        // Many, because so many entries are kept; of some size, because a checkpoint comes after so many bytes.
        let isOutrun = await Ballast.write(self, bytes: 3_000, within: limit) { [self] in
            await (logExtent(of: leader)?.first ?? 0) > begun.last + 1
        }
        return isOutrun ? await logExtent(of: leader)?.first : nil
    }
}
