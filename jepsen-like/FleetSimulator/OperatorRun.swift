import API
import JSON
import Operations
import Synchronization

/// Simulates a fleet whose clusters stop, are lost and come back, while an operator acts on it in any order.
///
/// Nothing runs in the background. The nodes' jobs are actions like the others, so a move rests in every phase, and a
/// run spends no time on polling.
actor OperatorRun {
    /// A cluster of one node.
    final class Cluster {
        enum State { case running, stopped, destroyed }

        let name: String
        let address: String
        let store: SimulatedShard
        var node: FleetRun.Node
        var driver: MoveDriver
        var state = State.running
        /// Whether it was replaced, and has since been in reach of a shard that knows that.
        var isDismissed = false

        var fleet: FleetState? { store.leader.store.fleet() }
        var part: MovePart? { store.read { reader throws(StoreError) in try reader.movePart() } }
        var notes: Set<Note> { Set(store.memories().map { Note(namespace: $0.namespace, title: $0.title) }) }

        init(_ name: String, at address: String, _ node: FleetRun.Node) {
            (self.name, self.address, self.node) = (name, address, node)
            (store, driver) = (node.shard, MoveDriver(node.operations))
        }
    }

    /// A memory with a title that no other has.
    struct Note: Hashable {
        var namespace: String
        var title: String
    }

    private enum Action: CaseIterable { case store, move, runJobs, backUp, abort, stop, start, replace, addOrRemove }

    static let root = "s1"
    static let namespaces = ["east", "east/a", "west"]
    private static let actionCount = 26

    let scheduler: Scheduler
    var clusters: [Cluster] = []
    /// The cluster that the operator has last made each shard.
    var members: [String: Cluster] = [:]
    /// The acknowledged notes that no loss of a cluster excuses.
    var owed = Set<Note>()
    var report = FleetReport()
    private var backups: [String: [[[UInt8]]]] = [:]
    private var lastMove: UInt64 = 0
    private let faults: Faults
    private let network: SimulatedNetwork
    private let trace: (@Sendable (String) -> Void)?

    init(_ scheduler: Scheduler, trace: (@Sendable (String) -> Void)?) {
        let faults = Faults(scheduler)
        (self.scheduler, self.faults, self.trace, network) = (scheduler, faults, trace, SimulatedNetwork(faults))
    }

    var present: [Cluster] { FleetRun.shardNames.compactMap { members[$0] } }
    var running: [Cluster] { clusters.filter { $0.state == .running } }

    func perform() async throws -> FleetReport {
        // The network and the nodes refer to each other.
        defer { network.nodes.withLock { $0 = [:] } }
        let root = try create(Self.root)
        members[Self.root] = root
        await send("POST", "/fleet/v1/init", ["name": .string(root.name), "addresses": .strings([root.address])])
        for name in FleetRun.shardNames.dropFirst() { try await add(name) }
        for action in [Action.store, .move, .runJobs, .backUp, .move] { try await act(action) }
        for _ in 0..<Self.actionCount where report.violations.isEmpty {
            try await act(scheduler.pick(Action.allCases.flatMap { repeatElement($0, count: weight(of: $0)) }))
            followRestoredRoot()
            checkOwedNotes()
        }
        if report.violations.isEmpty { try await recover() }
        report.milliseconds = scheduler.milliseconds
        return report
    }

    /// Favours losses during a move, and actions that can have an effect.
    private func weight(of action: Action) -> Int {
        let isMoving = present.contains { $0.fleet?.move != nil }
        let isDamaged = present.contains { $0.state != .running }
        return switch action {
        case .store, .runJobs, .backUp: running.isEmpty ? 0 : 3
        case .move: isMoving || isDamaged ? 2 : 8
        case .abort: isMoving ? 2 : 0
        case .stop: isDamaged ? 1 : isMoving ? 9 : 3
        case .start: clusters.contains { $0.state == .stopped } ? 4 : 0
        case .replace: isDamaged ? 9 : 0
        case .addOrRemove: members.count < FleetRun.shardNames.count ? 4 : 1
        }
    }

    private func act(_ action: Action) async throws {
        let name = scheduler.pick(FleetRun.shardNames)
        switch action {
        case .store:
            for cluster in running { await store(in: scheduler.pick(Self.namespaces), through: cluster) }
        case .move:
            let namespace = scheduler.pick(Self.namespaces)
            let owner = members[Self.root]?.fleet?.map.owner(of: namespace)
            await store(in: namespace, through: scheduler.pick(present))
            await move(namespace, to: scheduler.pick(FleetRun.shardNames.filter { $0 != owner }))
            await runJobs(until: scheduler.pick([nil, nil, .copying, .staging, .sealed, .released, .active]))
        case .runJobs: await runJobs(until: nil, rounds: scheduler.pick([1, 3, 16, 16]))
        case .backUp:
            for cluster in present where cluster.state == .running && scheduler.chance(percent: 85) {
                // A cluster that has not been taken in is not backed up.
                guard cluster.fleet?.ownShard?.identity == cluster.store.identity else { continue }
                backups[cluster.name, default: []].append(cluster.store.log)
                log("backup of \(cluster.store.name) with \(cluster.store.log.count) entries")
            }
        case .abort:
            if await send("DELETE", "/fleet/v1/moves/\(lastMove)").status == 200 {
                report.abortedMoves.insert(lastMove)
            }
        case .stop:
            for cluster in running where scheduler.chance(percent: 55) {
                stop(cluster, as: scheduler.chance(percent: 35) ? .destroyed : .stopped)
            }
        case .start:
            let stopped = clusters.filter { $0.state == .stopped }
            await start(scheduler.pick(stopped))
        case .replace:
            let silent = present.filter { $0.state != .running }
            try await replace(silent[0].name == Self.root ? silent[0] : scheduler.pick(silent))
        case .addOrRemove: try await members[name] == nil ? add(name) : remove(name)
        }
    }

    func log(_ text: @autoclosure () -> String) { trace?(text()) }

    func violate(_ promise: FleetPromise, _ text: String) {
        log("BROKEN \(promise): \(text)")
        report.violations[promise] = report.violations[promise] ?? text
    }

    // MARK: Clusters

    private func node(of store: SimulatedShard, at address: String) -> FleetRun.Node {
        var options = FleetRun.options(on: scheduler)
        options.fleetTransport = network
        let node = FleetRun.Node(SimulatedNode(shard: store, isLeader: true), options)
        network.nodes.withLock { $0[address] = .init(shard: store.name, api: node.api) }
        return node
    }

    private func create(_ name: String, from backup: [[UInt8]] = [], at reused: String? = nil) throws -> Cluster {
        let identity = UInt64(clusters.count + 1)
        let store = try SimulatedShard(
            name: "\(name)-\(identity)", identity: identity, faults: faults, hasFollower: false
        ) {}
        store.restore(backup)
        let address = reused ?? "http://\(store.name)"
        let cluster = Cluster(name, at: address, node(of: store, at: address))
        clusters.append(cluster)
        log("\(store.name) begins at \(address) with \(backup.count) entries")
        return cluster
    }

    func stop(_ cluster: Cluster, as state: Cluster.State) {
        cluster.state = state
        network.nodes.withLock { $0[cluster.address] = nil }
        log("\(cluster.store.name) is \(state)")
    }

    func start(_ cluster: Cluster) async {
        log("\(cluster.store.name) starts")
        cluster.node = node(of: cluster.store, at: cluster.address)
        (cluster.driver, cluster.state) = (MoveDriver(cluster.node.operations), .running)
        await confirmMembership(of: cluster)
    }

    private func confirmMembership(of cluster: Cluster) async {
        if canKnowOfReplacement(cluster) { cluster.isDismissed = true }
        await FleetCoordinator(cluster.node.operations).confirmMembership()
        await FleetCoordinator(cluster.node.operations).recordReplacement()
    }

    /// Runs the jobs of the running clusters until a move reaches a phase, or until they commit nothing more.
    func runJobs(until phase: LocalMove.Phase?, rounds: Int = 40) async {
        defer { log("    " + present.map(summary).joined(separator: "; ")) }
        var idleRounds = 0
        for round in 0..<rounds where idleRounds < 2 {
            let before = clusters.map(\.store.lastIndex)
            idleRounds += 1
            var waiting = running
            while !waiting.isEmpty {
                let cluster = waiting.remove(at: scheduler.next(below: waiting.count))
                if round == 0, members[cluster.name] !== cluster { await confirmMembership(of: cluster) }
                if idleRounds == 2 || scheduler.chance(percent: 15) { await followRoot(on: cluster) }
                var driver = cluster.driver
                if case .advanced = await driver.step() { idleRounds = 0 }
                cluster.driver = driver
                if phase != nil, running.contains(where: { $0.fleet?.move?.phase == phase }) { return }
            }
            if clusters.map(\.store.lastIndex) != before { idleRounds = 0 }
        }
    }

    private func followRoot(on cluster: Cluster) async {
        guard let fleet = cluster.fleet, let root = fleet.shard(named: Self.root) else { return }
        if fleet.isRoot { return await FleetCoordinator(cluster.node.operations).reconcileShards() }
        // A failed poll is repeated later, as on a real node.
        _ = try? await FleetCoordinator(cluster.node.operations).pullSettings(from: root)
    }

    func summary(of cluster: Cluster) -> String {
        let move = cluster.fleet?.move.map { ", move \($0.number) \($0.phase)" } ?? ""
        let problem = cluster.node.operations.fleetView.shardStatus?.problem.map { ", \($0.prefix(48))" } ?? ""
        return "\(cluster.store.name) at map \(cluster.fleet?.map.version ?? 0)\(move)\(problem)"
    }

    // MARK: The operator

    @discardableResult
    func move(_ pattern: String, to target: String) async -> Bool {
        let answer = await send("POST", "/fleet/v1/moves", ["pattern": .string(pattern), "to": .string(target)])
        if let number = answer.json["number"]?.integerValue { lastMove = UInt64(number) }
        return answer.status < 300
    }

    /// Replaces a silent cluster by any of its backups, by an empty cluster, or by a former one that has come back.
    func replace(_ lost: Cluster) async throws {
        let name = lost.name
        let isRoot = name == Self.root
        let helper = present.first { $0.state == .running && (isRoot || $0.name == Self.root) }
        var backup = backups[name].map(scheduler.pick)
        if helper != nil, scheduler.chance(percent: 15) { backup = nil }
        guard helper != nil || (isRoot && backup != nil) else { return }
        let address = lost.state == .destroyed && scheduler.chance(percent: 50) ? lost.address : nil
        let former = isRoot ? nil : running.first { $0.name == name && scheduler.chance(percent: 50) }
        let cluster = try former ?? create(name, from: backup ?? [], at: address)
        let excused = notesLost(with: lost, replacedBy: cluster)
        let answer = await takeIn(
            cluster, "empty", backup == nil && former == nil, through: isRoot && backup != nil ? cluster : helper)
        guard answer.status < 300 else { return stop(cluster, as: .destroyed) }
        (members[name], cluster.isDismissed) = (cluster, false)
        owed.subtract(excused)
    }

    @discardableResult
    func takeIn(_ cluster: Cluster, _ flag: String, _ isSet: Bool, through helper: Cluster?) async -> FleetRun.Answer {
        let body: JSONValue = ["addresses": .strings([cluster.address])]
        return await send(
            "POST", "/fleet/v1/shards/\(cluster.name)/replace", isSet ? body.adding(flag, true) : body, through: helper)
    }

    func add(_ name: String) async throws {
        guard members[Self.root]?.state == .running else { return }
        let cluster = try create(name)
        let body: JSONValue = ["name": .string(name), "addresses": .strings([cluster.address])]
        guard await send("POST", "/fleet/v1/shards", body).status < 300 else { return stop(cluster, as: .destroyed) }
        members[name] = cluster
    }

    private func remove(_ name: String) async {
        let isSilent = members[name]?.state != .running
        guard await send("DELETE", "/fleet/v1/shards/\(name)?force=\(isSilent)").status < 300 else { return }
        backups[name] = nil
        // An operator who removes a silent shard gives up what it may hide.
        if let removed = members.removeValue(forKey: name), removed.state != .running {
            owed.subtract(removed.notes.filter { removed.fleet?.owns($0.namespace) == false })
        }
    }

    /// - Parameter given: The default is the root.
    @discardableResult
    func send(
        _ method: String, _ target: String, _ body: JSONValue? = nil, through given: Cluster? = nil
    ) async -> FleetRun.Answer {
        guard let cluster = given ?? members[Self.root], cluster.state == .running else {
            return FleetRun.Answer(status: 503, json: .null, shard: "")
        }
        let response = await cluster.node.api.respond(
            method, target, headers: [("content-type", "application/json")], body: body?.encoded() ?? [])
        report.requests += 1
        // The status says enough about a body that is not JSON.
        let json = (try? JSONValue.parse(response.body)) ?? .null
        let remark = json["error"] ?? json["number"] ?? json["warnings"]
        log("\(cluster.store.name) \(method) \(target) \(body?.text ?? ""): \(response.status) \(remark?.text ?? "")")
        return FleetRun.Answer(status: response.status, json: json, shard: cluster.name)
    }
}
