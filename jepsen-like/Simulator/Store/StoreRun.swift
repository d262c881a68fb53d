import Raft
import RaftAdapter
import Simulator
import StateMachine

/// One seed of the storage profile: a cluster of whole nodes over the real SQLite store, with crashes, power cuts and
/// failing disks under a stream of writes; then a calm, in which all must become equal and sound.
///
/// A stop that no injected fault explains is a failure.
public final class StoreRun: @unchecked Sendable {
    // Sendable: used on the thread that runs virtual time only.

    public struct Outcome: Sendable {
        public var findings: [String]
        public var counts: [StoreLedger.Count: Int]
        public var eventHash: UInt64
        public var virtualNanoseconds: UInt64
        public var lastIndex: UInt64
        /// Of the rows of every node.
        public var content: [UInt8]
        /// What was seen to wait for room on a crowded disk.
        public var problems: Set<StorageProblems.Kind>
    }

    public let cluster: SimulatedCluster
    public let ledger = StoreLedger()
    private let seed: UInt64
    private let faultsEndNanoseconds: UInt64
    private var workload: StoreWorkload
    private var dice: SplitMix64
    private var acknowledged: [(index: LogIndex, command: [UInt8], outcome: [UInt8])] = []
    private var homes: [NodeID: LedgerHome] = [:]
    private var isCalm = false
    private let hasSmallDisks: Bool
    private var problemsSeen: Set<StorageProblems.Kind> = []

    /// A small disk holds the database of a run of the usual length two to three times, beside its budget.
    private static let smallDiskBytes = 3 << 20

    /// - Parameter faultNanoseconds: virtual time under faults.
    /// - Parameter hasSmallDisks: the disks have little room, and other programs take the rest now and then.
    public init(
        seed: UInt64, nodeCount: Int = 3, faultNanoseconds: UInt64 = 12_000_000_000, hasSmallDisks: Bool = false
    ) {
        var options = SimulatedCluster.Options()
        options.nodeCount = nodeCount
        options.node.snapshotChunkBytes = 16 << 10
        options.node.checkpointBytes = 24 << 10
        options.node.compactionKeepEntries = 10
        // Tidying in the midst of the work meets far more faults than it would in quiet moments.
        options.node.tidyIntervalNanoseconds = 200_000_000
        options.node.quietEntriesMax = .max
        options.node.snapshotRetryNanosecondsMin = 100_000_000
        options.node.snapshotRetryNanosecondsMax = 1_000_000_000
        options.network.lossPerThousand = 10
        options.core.featureLevelMax = FeatureLevel.max
        var storeOptions = MemoryStoreHome.options
        if hasSmallDisks {
            let budget = StorageBudget(
                roomBytes: UInt64(Self.smallDiskBytes), entryBytesMax: options.log.recordBytesMax)
            options.log = budget.fit(options.log)
            options.node = budget.fit(options.node)
            options.core = budget.fit(options.core)
            storeOptions = budget.fit(storeOptions)
        }
        self.hasSmallDisks = hasSmallDisks
        self.seed = seed
        faultsEndNanoseconds = faultNanoseconds
        let streams = RandomStreams(seed: seed)
        workload = StoreWorkload(seed: streams.seed &* 3 &+ 1)
        dice = streams.stream(.faults)
        var made: [NodeID: LedgerHome] = [:]
        let ledger = ledger
        cluster = SimulatedCluster(seed: seed, options: options) { node, disk in
            if hasSmallDisks { disk.setCapacity(bytes: Self.smallDiskBytes) }
            let store = MemoryStoreHome(disk: disk, seed: seed ^ node.rawValue, options: storeOptions)
            let home = LedgerHome(node: node, store: store, ledger: ledger)
            made[node] = home
            return home
        }
        homes = made
    }

    public func perform() throws -> Outcome {
        for id in cluster.ids { start(id) }
        write()
        strike()
        mend()
        if hasSmallDisks { crowd() }
        cluster.run(forNanoseconds: faultsEndNanoseconds) {
            endPowerCuts()
            if hasSmallDisks { noteProblems() }
            return !ledger.findings.isEmpty
        }
        if ledger.findings.isEmpty { calm() }
        return try judge()
    }

    // MARK: clients

    private func write() {
        cluster.time.schedule(afterNanoseconds: dice.between(2_000_000, 40_000_000)) { [self] in
            guard !isCalm else { return }
            let node = dice.pick(cluster.ids)
            // As a server does: by what the asked node has applied.
            workload.includesTables =
                (cluster.machine(node) as? LedgerMachine)?.machine.store.featureLevel() == FeatureLevel.models
            let command = workload.nextBytes()
            cluster.raft(node)?.propose(command, timeoutNanoseconds: 2_000_000_000) { [self] result in
                guard case .applied(let index, let outcome) = result else { return }
                acknowledged.append((index, command, outcome))
                ledger.count(.acknowledged)
                // Most answers are not followed by a read, so that transactions stay open into the faults.
                if index.rawValue % 5 == 0 { read(on: node, after: index) }
            }
            write()
        }
    }

    /// Even a stale read has all that its node has answered. It may fail on a disk that does.
    private func read(on node: NodeID, after answered: LogIndex) {
        guard let store = (cluster.machine(node) as? LedgerMachine)?.machine.store else { return }
        if store.hasOpenTransaction { ledger.count(.readsOfOpenTransactions) }
        do throws(StoreError) {
            let seen = try store.read { $0.appliedIndex }
            if seen < answered.rawValue {
                ledger.find("\(node) answered \(answered), and then a read saw only \(seen)")
            }
        } catch {
            guard !(hasSmallDisks && error.isWantOfRoom), !Self.isExplained("\(error)") else { return }
            ledger.find("\(node) cannot be read: \(error)")
        }
    }

    // MARK: faults

    private func strike() {
        cluster.time.schedule(afterNanoseconds: dice.between(50_000_000, 700_000_000)) { [self] in
            guard !isCalm else { return }
            let node = dice.pick(cluster.ids)
            switch dice.next(below: 8) {
            case 0, 1: end(node, .powerLoss)
            case 2: end(node, .kill)
            case 3, 4, 5: fault(node, DiskFault(.powerLoss, namePrefix: "store", after: dice.next(below: 120)))
            case 6:
                let operation: DiskError.Operation = dice.pick([.write, .sync, .rename, .open])
                let error = DiskFault.Effect.error(DiskFault.inputOutputError)
                fault(node, DiskFault(error, on: operation, namePrefix: "store", after: dice.next(below: 30)))
            default:
                // Long enough for the others to cut their logs: it comes back to a snapshot.
                cluster.network.isolate(node, from: cluster.ids)
                cluster.time.schedule(afterNanoseconds: dice.between(500_000_000, 2_000_000_000)) { [self] in
                    cluster.network.joinAll()
                }
            }
            strike()
        }
    }

    /// Another program takes all that is free on one disk, or leaves too little for a snapshot, and goes away again.
    private func crowd() {
        cluster.time.schedule(afterNanoseconds: dice.between(100_000_000, 1_000_000_000)) { [self] in
            guard !isCalm else { return }
            let node = dice.pick(cluster.ids)
            let disk = cluster.node(node).disk
            let leftBytes: Int = dice.next(below: 2) == 0 ? 0 : dice.next(below: 500_000)
            disk.crowd(leavingBytes: leftBytes)
            cluster.time.schedule(afterNanoseconds: dice.between(200_000_000, 2_000_000_000)) { [self] in
                disk.setCapacity(bytes: diskBytes)
                crowd()
            }
        }
    }

    /// This looks after every event, because apply mostly waits only until the log has given up its reserve.
    private func noteProblems() {
        for id in cluster.ids { problemsSeen.formUnion(cluster.raft(id)?.gauges.problems.current.map(\.kind) ?? []) }
    }

    /// In a long run the disks grow with the data.
    private var diskBytes: Int { max(Self.smallDiskBytes, ledger.entries.count << 12) }

    private func fault(_ node: NodeID, _ fault: DiskFault) {
        guard cluster.isRunning(node) else { return }
        ledger.count(.faults)
        cluster.node(node).disk.inject(fault)
    }

    private func end(_ node: NodeID, _ end: EndOfProcess) {
        guard cluster.isRunning(node) else { return }
        ledger.count(end == .kill ? .kills : .powerCuts)
        cluster.crash(node, end)
    }

    /// A power cut in the middle of an operation takes the whole machine, whether or not the operation's caller minded.
    private func endPowerCuts() {
        for id in cluster.ids where cluster.isRunning(id) && cluster.node(id).disk.isPowerLost { end(id, .powerLoss) }
    }

    /// Somebody switches machines on again.
    private func mend() {
        cluster.time.schedule(afterNanoseconds: dice.between(100_000_000, 400_000_000)) { [self] in
            for id in cluster.ids where !cluster.isRunning(id) && dice.next(below: 2) == 0 { start(id) }
            if !isCalm { mend() }
        }
    }

    private func start(_ id: NodeID) {
        do {
            try cluster.start(id)
        } catch {
            // A start needs a few bytes. A node that runs must never end for want of them.
            let isFull = hasSmallDisks && !isCalm && ["no space", "disk is full"].contains { "\(error)".contains($0) }
            if !isFull, !Self.isExplained("\(error)") { ledger.find("\(id) does not start: \(error)") }
        }
    }

    /// Only the words of the disk's own faults.
    private static func isExplained(_ reason: String) -> Bool {
        ["the power", "injected error", "disk I/O error", "the process has ended", "unable to open database file"]
            .contains { reason.contains($0) }
    }

    // MARK: the end

    private func calm() {
        isCalm = true
        cluster.network.healAll()
        for id in cluster.ids {
            if cluster.node(id).disk.isPowerLost { cluster.crash(id, .powerLoss) }
            cluster.node(id).disk.clearFaults()
            if hasSmallDisks { cluster.node(id).disk.setCapacity(bytes: diskBytes) }
            start(id)
        }
        let isEqual = cluster.run(forNanoseconds: 120_000_000_000) {
            guard let leader = cluster.leader, let leading = cluster.glance(leader) else { return false }
            return cluster.ids.allSatisfy { id in
                guard let glance = cluster.glance(id) else { return false }
                return glance.leader == leader && glance.last == leading.last && glance.applied == leading.last.index
            }
        }
        if !isEqual { ledger.find("the nodes do not become equal after the faults") }
        guard hasSmallDisks else { return }
        let isWell = cluster.run(forNanoseconds: 10_000_000_000) {
            cluster.ids.allSatisfy { id in
                guard let gauges = cluster.raft(id)?.gauges else { return false }
                return gauges.current.storage?.isLow == false && gauges.problems.current.isEmpty
                    && cluster.glance(id)?.applied.rawValue == UInt64(ledger.entries.count)
            }
        }
        if !isWell { ledger.find("a node goes on lacking room although its disk has it") }
    }

    private func judge() throws -> Outcome {
        for stop in cluster.stops where !Self.isExplained(stop.reason) {
            ledger.find("\(stop.node) stopped itself: \(stop.reason)")
        }
        for violation in cluster.watch.violations { ledger.find(violation) }
        // The same log on a disk that never failed.
        let reference = try MemoryStoreHome(disk: MemoryDisk(), seed: seed).openStore()
        var (outcomes, promises) = ([[UInt8]](), PromiseJudge())
        for entry in ledger.entries {
            let outcome = try reference.apply([entry]).first ?? []
            outcomes.append(outcome)
            guard entry.kind == .command, !entry.command.isEmpty else { continue }
            let envelope = try CommandCodec.decode(entry.command)
            // The clocks of these nodes are right; `PromiseRun` has others.
            try promises.look(
                at: envelope, outcome: outcome, truth: envelope.timeNanoseconds, canTellTime: true,
                store: reference.store)
        }
        for (promise, text) in promises.findings { ledger.find("promise \(promise.rawValue): \(text)") }
        let content = try reference.store.contentDigest()
        for write in acknowledged {
            let place = Int(write.index.rawValue) - 1
            guard ledger.entries.indices.contains(place), ledger.entries[place].command == write.command,
                outcomes[place] == write.outcome
            else {
                ledger.find("the write acknowledged at \(write.index) is not what the log holds there")
                continue
            }
        }
        for id in cluster.ids {
            guard let machine = (cluster.machine(id) as? LedgerMachine)?.machine else { continue }
            for problem in try machine.store.problems() { ledger.find("\(id): \(problem)") }
            if machine.appliedPosition().position != reference.appliedPosition().position {
                ledger.find("\(id) is at \(machine.appliedPosition().position)")
            } else if try machine.store.contentDigest() != content {
                ledger.find("\(id) holds other rows than its log gives")
            }
        }
        return Outcome(
            findings: ledger.findings, counts: ledger.counts, eventHash: cluster.time.eventHash,
            virtualNanoseconds: cluster.time.nowNanoseconds, lastIndex: UInt64(ledger.entries.count), content: content,
            problems: problemsSeen)
    }
}
