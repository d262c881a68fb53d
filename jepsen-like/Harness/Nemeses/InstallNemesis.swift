import Client
import JSON
import Randomness

/// Isolates a follower until it needs a snapshot, then kills it or cuts its power as it installs the snapshot.
///
/// The evidence is that its applied index jumped over entries that were no longer in the leader's log.
public struct InstallNemesis: Nemesis {
    enum Interruption: String {
        case power
        case kill
        /// The node keeps running, to check that the installed state is correct too.
        case nothing
    }
    public let name: String
    public let summary: String
    public let holdMilliseconds = 100...800
    /// Over a minute, because a leader keeps its log for a minute after sending a snapshot, for example after a recent
    /// partition.
    private static let truncationTimeout = Duration.seconds(75)
    private static let installLimit = Duration.seconds(30)
    /// Nil picks a random interruption each time.
    private let interruption: Interruption?

    public init() {
        name = "install-cut"
        summary = "a follower is isolated until it needs a snapshot, and is killed while installing it"
        interruption = nil
    }

    /// Creates the `install` nemesis, which checks that state from a snapshot works as well as state built from the
    /// log.
    init(then interruption: Interruption) {
        name = "install"
        summary = "a follower is isolated until it needs a snapshot"
        self.interruption = interruption
    }

    public func skipReason(in bed: TestBed) async -> String? { needsProxy(bed) ?? needsNodes(3, bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mneme = bed.mneme, let proxy = mneme.proxy, Targets.running(bed).count == mneme.nodes.count,
            let leader = await mneme.leader()
        else { return nil }
        let nodeIndex = rng.pick(mneme.nodes.indices.filter { $0 != leader })
        let links = Link.around([nodeIndex], of: mneme.nodes.count)
        let interruptions: [Interruption] =
            mneme.options.shims == nil ? [.kill, .nothing] : [.power, .power, .kill, .nothing]
        let interruption = interruption ?? rng.pick(interruptions)
        await proxy.set(links, LinkRule(cut: .drop))
        let logBegins = await mneme.truncateLogBeyond(nodeIndex, within: Self.truncationTimeout)
        let old = await mneme.status(of: nodeIndex)?.applied
        await proxy.set(links, .open)
        guard let first = logBegins, let before = old,
            let after = await Self.waitForSnapshot(mneme, nodeIndex, beyond: first)
        else { return nil }
        let isPowerLost = try await Self.interrupt(nodeIndex, interruption, mneme, &rng)
        let detail: JSONValue = ["then": .string(interruption.rawValue)]
        return InjectedFault(nodes: [nodeIndex], detail: detail) { () async throws(HarnessError) in
            try await mneme.start(nodeIndex)
            return [
                "applied_before": .integer(Int64(before)), "applied_after": .integer(Int64(after)),
                "power_lost": .bool(isPowerLost),
            ]
        }
    }

    /// Waits until the node has applied everything before the log index `first`, which is possible only through a
    /// snapshot.
    /// - Returns: The node's applied index, or nil on timeout.
    private static func waitForSnapshot(_ mneme: MnemeDatabase, _ nodeIndex: Int, beyond first: UInt64) async -> UInt64?
    {
        let deadline = ContinuousClock.now + installLimit
        while ContinuousClock.now < deadline {
            if let applied = await mneme.status(of: nodeIndex)?.applied, applied + 1 >= first { return applied }
            guard await pause(.milliseconds(20)) else { return nil }
        }
        return nil
    }

    /// - Returns: Whether unsynced data was lost.
    private static func interrupt(
        _ nodeIndex: Int, _ interruption: Interruption, _ mneme: MnemeDatabase, _ rng: inout SplitMix64
    ) async throws(HarnessError) -> Bool {
        switch interruption {
        case .nothing: return false
        case .kill:
            try await mneme.nodes[nodeIndex].kill()
            return false
        case .power:
            guard let shims = mneme.options.shims else { return false }
            let loss = try await UnsyncedLoss.cutPower(from: [nodeIndex], mneme, shims, isTotal: true, &rng)
            return loss.evidence != nil
        }
    }
}

extension MnemeDatabase {
    /// Returns the first and last index of the node's log, or nil if the node does not respond.
    func logExtent(of nodeIndex: Int) async -> (first: UInt64, last: UInt64)? {
        guard let body = await json(ClientRequest(method: "GET", target: "/cluster/v1/status"), nodeIndex),
            let first = body["first_index"]?.integerValue, let last = body["last_index"]?.integerValue
        else { return nil }
        return (UInt64(first), UInt64(last))
    }

    /// Writes until the leader has truncated log entries that the given unreachable node still needs.
    /// - Returns: The new first index of the leader's log, or nil if the log was not truncated in time.
    func truncateLogBeyond(_ nodeIndex: Int, within limit: Duration) async -> UInt64? {
        guard let leader = await leader(), leader != nodeIndex, let begun = await logExtent(of: leader) else {
            return nil
        }
        // The writes must be many, because a fixed number of entries is retained, and fairly large, because checkpoints
        // are triggered by bytes.
        let isOutrun = await FillerWrites.write(self, bytes: 3_000, within: limit) { [self] in
            await (logExtent(of: leader)?.first ?? 0) > begun.last + 1
        }
        return isOutrun ? await logExtent(of: leader)?.first : nil
    }
}
