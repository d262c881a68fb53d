import Client
import Foundation
import JSON
import ShimState

/// The cluster that a case plays on, and what can be done to it.
///
/// It controls who leads, which nodes run and what their clocks show. A call returns only once it has taken effect.
struct CaseStage: Sendable {
    private static let patience = Duration.seconds(20)
    /// For what a cluster has to come to: far longer than a slow machine needs.
    private static let promiseLimit = Duration.seconds(30)
    private static let startLimit = Duration.seconds(60)

    let bed: TestBed
    let mneme: MnemeDatabase
    let nodes: [CaseNode]

    var a: CaseNode { nodes[0] }
    var b: CaseNode { nodes[1] }
    var c: CaseNode { nodes[2] }
    /// Only where a case asked for a fourth node.
    var d: CaseNode { nodes[3] }
    var running: [CaseNode] { nodes.filter { mneme.nodes[$0.place].isRunning } }

    init(bed: TestBed, mneme: MnemeDatabase) {
        self.bed = bed
        self.mneme = mneme
        nodes = zip(["A", "B", "C", "D"], mneme.nodes.indices).map { CaseNode(name: $0, place: $1, bed: bed) }
    }

    /// Asks again and again until the situation is there that the case is about.
    /// - Throws: `unprovoked` when it takes longer than `limit`.
    func until(
        _ what: String, within limit: Duration = CaseStage.patience, _ isSo: () async throws(CaseFailure) -> Bool
    ) async throws(CaseFailure) {
        guard try await comes(within: limit, isSo) else {
            throw .unprovoked("it did not come to this within \(limit): \(what)")
        }
    }

    /// Asks again and again for what the cluster promises to come to by itself.
    /// - Throws: `broken` when it takes longer than `limit`.
    func eventually(
        _ what: String, within limit: Duration = CaseStage.promiseLimit, _ isSo: () async throws(CaseFailure) -> Bool
    ) async throws(CaseFailure) {
        guard try await comes(within: limit, isSo) else {
            // Whoever is interrupted did not wait long enough to blame anybody.
            if Task.isCancelled { throw .unprovoked("interrupted while waiting for this: \(what)") }
            throw .broken("expected within \(limit), and it did not come to it: \(what)")
        }
    }

    private func comes(
        within limit: Duration, _ isSo: () async throws(CaseFailure) -> Bool
    ) async throws(CaseFailure) -> Bool {
        let deadline = ContinuousClock.now + limit
        while try await !isSo() {
            guard ContinuousClock.now < deadline, await pause(.milliseconds(20)) else { return false }
        }
        return true
    }

    /// Does it to all at once; results in their order.
    func atOnce<Item: Sendable, Value: Sendable>(
        _ items: [Item], _ body: @escaping @Sendable (Item) async -> Value
    ) async -> [Value] {
        await withTaskGroup(of: (Int, Value).self) { group in
            for (place, item) in items.enumerated() { group.addTask { (place, await body(item)) } }
            var found: [(Int, Value)] = []
            for await value in group { found.append(value) }
            return found.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    // MARK: leadership

    /// Makes a node the leader.
    func lead(_ node: CaseNode) async throws(CaseFailure) {
        try await until("\(node.name) leads") { () async throws(CaseFailure) in
            if await mneme.leader() == node.place { return true }
            // A refusal, for instance during an election, is answered by the next look.
            _ = await node.send("POST", "/cluster/v1/transfer", ["to": .integer(Int64(node.place + 1))])
            return false
        }
    }

    // MARK: processes

    /// kill -9: what was in its memory, such as messages that wait, is gone.
    func kill(_ node: CaseNode) async throws(CaseFailure) {
        try await CaseFailure.harness { () async throws(HarnessError) in _ = try await mneme.nodes[node.place].kill() }
    }

    func start(_ node: CaseNode) async throws(CaseFailure) {
        try await CaseFailure.harness { () async throws(HarnessError) in try await mneme.start(node.place) }
        try await answers(node)
    }

    /// A new node without data asks to be taken in.
    func join(_ node: CaseNode) async throws(CaseFailure) {
        try await CaseFailure.harness { () async throws(HarnessError) in try await mneme.join(node.place) }
    }

    /// A node that was killed has to come back.
    private func answers(_ node: CaseNode) async throws(CaseFailure) {
        let process = mneme.nodes[node.place]
        try await eventually("\(node.name) answers after its start", within: Self.startLimit) {
            () async throws(CaseFailure) in
            // It will not start again by itself, and its last words say more than a time limit.
            if !process.isRunning, let end = process.unexpectedEnds.last {
                throw CaseFailure.broken("\(end)\(NodeLogs.tail(process.logPath))")
            }
            return await mneme.standing(of: node.place) != nil
        }
    }

    /// Kills a node and starts it with the same command line, but for the peers it names: others, or in another order.
    func restart(_ node: CaseNode, naming peers: [CaseNode]) async throws(CaseFailure) {
        let process = mneme.nodes[node.place]
        guard let processID = process.processID,
            let line = FileManager.default.contents(atPath: "/proc/\(processID)/cmdline")
        else { throw .unprovoked("the command line of \(node.name) cannot be read") }
        let old = line.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
        var words = zip(old, old.dropFirst()).filter { $0 != "--peer" && $1 != "--peer" }.map(\.1)
        for peer in peers { words += ["--peer", "\(peer.place + 1)=\(mneme.peerAddress(of: peer.place))"] }
        let launch = NodeProcess.Launch(
            executable: old[0], arguments: words, environment: ["MNEME_EMBEDDINGS": "off"])
        try await kill(node)
        try await CaseFailure.harness { () async throws(HarnessError) in
            try process.start(launch)
            if let group = process.processID { try bed.guardian.watch(group: group, of: process.logPath) }
        }
        try await answers(node)
    }

    // MARK: logs

    /// How many entries the log of a node lacks, up to the one that an answer names; 0 when nobody can tell.
    func entriesLacking(at node: CaseNode, upTo reply: CaseReply) async -> UInt64 {
        guard let index = reply.index, let last = await mneme.logExtent(of: node.place)?.last, index > last else {
            return 0
        }
        return index - last
    }

    // MARK: clocks

    /// Sets the time of day of one node; 0 is the truth.
    func setClock(_ node: CaseNode, secondsAhead seconds: Int64) async throws(CaseFailure) {
        guard let shims = mneme.options.shims else { throw .unprovoked("the clock shim is not loaded") }
        var setting = clock_shim_setting()
        setting.wall_offset = seconds * 1_000_000_000
        let fixed = setting
        try await CaseFailure.harness { () async throws(HarnessError) in try shims.setClock(node.place, fixed) }
    }
}
