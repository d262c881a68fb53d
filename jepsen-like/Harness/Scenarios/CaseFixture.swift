import Client
import Foundation
import JSON
import ShimState

/// The cluster on which a named case runs, with controls for its leader, processes and clocks.
///
/// A call returns only after it has taken effect.
struct CaseFixture: Sendable {
    private static let setupTimeout = Duration.seconds(20)
    /// The timeout for outcomes that the cluster guarantees. It is far longer than a slow machine needs.
    private static let guaranteeTimeout = Duration.seconds(30)
    private static let startLimit = Duration.seconds(60)

    let bed: TestBed
    let mneme: MnemeDatabase
    let nodes: [CaseNode]

    var a: CaseNode { nodes[0] }
    var b: CaseNode { nodes[1] }
    var c: CaseNode { nodes[2] }
    /// Available only in cases with a fourth node.
    var d: CaseNode { nodes[3] }
    var running: [CaseNode] { nodes.filter { mneme.nodes[$0.index].isRunning } }

    init(bed: TestBed, mneme: MnemeDatabase) {
        self.bed = bed
        self.mneme = mneme
        nodes = zip(["A", "B", "C", "D"], mneme.nodes.indices).map { CaseNode(name: $0, index: $1, bed: bed) }
    }

    /// Polls until a condition that the case needs for its setup holds.
    /// - Throws: `unprovoked` if that takes longer than `limit`.
    func until(
        _ what: String, within limit: Duration = CaseFixture.setupTimeout,
        _ condition: () async throws(CaseFailure) -> Bool
    ) async throws(CaseFailure) {
        guard try await poll(within: limit, condition) else {
            throw .unprovoked("precondition not reached within \(limit): \(what)")
        }
    }

    /// Polls until a condition holds that the cluster guarantees to reach by itself.
    /// - Throws: `broken` if that takes longer than `limit`.
    func eventually(
        _ what: String, within limit: Duration = CaseFixture.guaranteeTimeout,
        _ condition: () async throws(CaseFailure) -> Bool
    ) async throws(CaseFailure) {
        guard try await poll(within: limit, condition) else {
            // An interrupted wait was too short to count as a violation.
            if Task.isCancelled { throw .unprovoked("interrupted while waiting for this: \(what)") }
            throw .broken("expected within \(limit), but did not happen: \(what)")
        }
    }

    private func poll(
        within limit: Duration, _ condition: () async throws(CaseFailure) -> Bool
    ) async throws(CaseFailure) -> Bool {
        let deadline = ContinuousClock.now + limit
        while try await !condition() {
            guard ContinuousClock.now < deadline, await pause(.milliseconds(20)) else { return false }
        }
        return true
    }

    /// Runs the closure on all items concurrently, and returns the results in the items' order.
    func concurrently<Item: Sendable, Value: Sendable>(
        _ items: [Item], _ body: @escaping @Sendable (Item) async -> Value
    ) async -> [Value] {
        await withTaskGroup(of: (Int, Value).self) { group in
            for (position, item) in items.enumerated() { group.addTask { (position, await body(item)) } }
            var found: [(Int, Value)] = []
            for await value in group { found.append(value) }
            return found.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    // MARK: Leadership

    /// Transfers leadership to the node and waits until it leads.
    func makeLeader(_ node: CaseNode) async throws(CaseFailure) {
        try await until("\(node.name) leads") { () async throws(CaseFailure) in
            if await mneme.leader() == node.index { return true }
            // If the transfer is refused, for example during an election, the next poll retries it.
            _ = await node.send("POST", "/cluster/v1/transfer", ["to": .integer(Int64(node.index + 1))])
            return false
        }
    }

    // MARK: Processes

    /// Kills the node with SIGKILL. It loses its in-memory state, such as queued messages.
    func kill(_ node: CaseNode) async throws(CaseFailure) {
        try await CaseFailure.harness { () async throws(HarnessError) in _ = try await mneme.nodes[node.index].kill() }
    }

    func start(_ node: CaseNode) async throws(CaseFailure) {
        try await CaseFailure.harness { () async throws(HarnessError) in try await mneme.start(node.index) }
        try await waitUntilResponsive(node)
    }

    /// Starts an empty node that requests to join the cluster.
    func join(_ node: CaseNode) async throws(CaseFailure) {
        try await CaseFailure.harness { () async throws(HarnessError) in try await mneme.join(node.index) }
    }

    /// Waits until a restarted node responds, and throws `broken` if it does not.
    private func waitUntilResponsive(_ node: CaseNode) async throws(CaseFailure) {
        let process = mneme.nodes[node.index]
        try await eventually("\(node.name) responds after starting", within: Self.startLimit) {
            () async throws(CaseFailure) in
            // A node that exited will not restart by itself, and the end of its log is more useful than a timeout.
            if !process.isRunning, let end = process.unexpectedExits.last {
                throw CaseFailure.broken("\(end)\(NodeLogs.tail(process.logPath))")
            }
            return await mneme.status(of: node.index) != nil
        }
    }

    /// Kills a node and restarts it with the same command line, except that the `--peer` flags list these peers in this
    /// order.
    func restart(_ node: CaseNode, naming peers: [CaseNode]) async throws(CaseFailure) {
        let process = mneme.nodes[node.index]
        guard let processID = process.processID,
            let line = FileManager.default.contents(atPath: "/proc/\(processID)/cmdline")
        else { throw .unprovoked("the command line of \(node.name) cannot be read") }
        let old = line.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
        var arguments = zip(old, old.dropFirst()).filter { $0 != "--peer" && $1 != "--peer" }.map(\.1)
        for peer in peers { arguments += ["--peer", "\(peer.index + 1)=\(mneme.peerAddress(of: peer.index))"] }
        let launch = NodeProcess.Launch(
            executable: old[0], arguments: arguments, environment: ["MNEME_EMBEDDINGS": "off"])
        try await kill(node)
        try await CaseFailure.harness { () async throws(HarnessError) in
            try process.start(launch)
            if let group = process.processID { try mneme.guardian.track(group: group, of: process.logPath) }
        }
        try await waitUntilResponsive(node)
    }

    // MARK: Logs

    /// Returns how many entries the node's log lacks up to the reply's index, or 0 if that is unknown.
    func entriesLacking(at node: CaseNode, upTo reply: CaseReply) async -> UInt64 {
        guard let index = reply.index, let last = await mneme.logExtent(of: node.index)?.last, index > last else {
            return 0
        }
        return index - last
    }

    // MARK: Clocks

    /// A node that is more than ten seconds off uses the cluster time, so a larger offset would reach no timestamp.
    static let toleratedSkewSeconds: Int64 = 9

    /// Sets the offset of a node's wall clock. 0 restores the correct time.
    func setClock(_ node: CaseNode, secondsAhead seconds: Int64) async throws(CaseFailure) {
        guard let shims = mneme.options.shims else { throw .unprovoked("the clock shim is not loaded") }
        var setting = clock_shim_setting()
        setting.wall_offset = seconds * 1_000_000_000
        let fixed = setting
        try await CaseFailure.harness { () async throws(HarnessError) in try shims.setClock(node.index, fixed) }
    }
}
