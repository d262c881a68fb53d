import MnemeStore
import Raft
import RaftAdapter
import Simulator

/// Runs one seed of the storage test: a cluster of complete nodes on the real SQLite store.
///
/// Crashes, power losses and disk faults are injected during a stream of writes. The faults then stop, and all stores
/// must converge and pass their integrity checks. A node that halts counts as a failure unless an injected fault
/// explains it.
public final class StoreRun: @unchecked Sendable {
    // Sendable: only used on the simulation thread.

    /// The findings and statistics of a store run.
    public struct Outcome: Sendable {
        public var findings: [String]
        public var counts: [StoreLedger.Count: Int]
        public var eventHash: UInt64
        public var virtualNanoseconds: UInt64
        public var lastIndex: UInt64
        /// The digest of the rows that every node must hold.
        public var content: [UInt8]
        /// The kinds of storage problem that nodes reported while a disk was full.
        public var problems: Set<StorageProblems.Kind>
    }

    public let cluster: SimulatedCluster
    public let ledger = StoreLedger()
    private let seed: UInt64
    private let faultsEndNanoseconds: UInt64
    private var workload: StoreWorkload
    private var rng: SplitMix64
    private var acknowledged: [(index: LogIndex, command: [UInt8], outcome: [UInt8])] = []
    private var hosts: [NodeID: LedgerHost] = [:]
    private var faultsHaveEnded = false
    private let hasSmallDisks: Bool
    private var problemsSeen: Set<StorageProblems.Kind> = []

    /// Two to three times the database size of a default-length run, in addition to the storage budget.
    private static let smallDiskBytes = 3 << 20

    /// Creates the cluster without starting it. `faultNanoseconds` is the virtual time during which faults are
    /// injected. With `hasSmallDisks`, disks are small and other programs occasionally fill them.
    public init(
        seed: UInt64, nodeCount: Int = 3, faultNanoseconds: UInt64 = 12_000_000_000, hasSmallDisks: Bool = false
    ) {
        var options = SimulatedCluster.Options()
        options.nodeCount = nodeCount
        options.node.snapshotChunkBytes = 16 << 10
        options.node.checkpointBytes = 24 << 10
        options.node.compactionKeepEntries = 10
        // Frequent housekeeping under load is hit by far more faults than housekeeping at idle times.
        options.node.housekeepingIntervalNanoseconds = 200_000_000
        options.node.idleEntriesMax = .max
        options.node.snapshotRetryNanosecondsMin = 100_000_000
        options.node.snapshotRetryNanosecondsMax = 1_000_000_000
        options.network.lossPerThousand = 10
        options.core.featureLevelMax = FeatureLevel.max
        var storeOptions = MemoryStoreHost.options
        if hasSmallDisks {
            let budget = StorageBudget(
                capacityBytes: UInt64(Self.smallDiskBytes), entryBytesMax: options.log.recordBytesMax)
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
        rng = streams.stream(.faults)
        var created: [NodeID: LedgerHost] = [:]
        let ledger = ledger
        cluster = SimulatedCluster(seed: seed, options: options) { node, disk in
            if hasSmallDisks { disk.setCapacity(bytes: Self.smallDiskBytes) }
            let store = MemoryStoreHost(disk: disk, seed: seed ^ node.rawValue, options: storeOptions)
            let host = LedgerHost(node: node, store: store, ledger: ledger)
            created[node] = host
            return host
        }
        hosts = created
    }

    public func perform() throws -> Outcome {
        for id in cluster.ids { start(id) }
        write()
        scheduleFault()
        scheduleRestarts()
        if hasSmallDisks { scheduleDiskFull() }
        cluster.run(forNanoseconds: faultsEndNanoseconds) {
            crashNodesWithoutPower()
            if hasSmallDisks { recordProblems() }
            return !ledger.findings.isEmpty
        }
        // The final checks read the stores, so a disk fault that is still active would hide the findings.
        if ledger.findings.isEmpty { healAndConverge() } else { cluster.ids.forEach(repairDisk) }
        return try checkResults()
    }

    // MARK: Clients

    private func write() {
        cluster.time.schedule(afterNanoseconds: rng.between(2_000_000, 40_000_000)) { [self] in
            guard !faultsHaveEnded else { return }
            let node = rng.pick(cluster.ids)
            // Like a real server, choose commands by the feature level that the receiving node has applied.
            workload.includesTables =
                (cluster.machine(node) as? LedgerMachine)?.machine.store.featureLevel() == FeatureLevel.max
            let command = workload.nextBytes()
            cluster.raft(node)?.propose(command, timeoutNanoseconds: 2_000_000_000) { [self] result in
                guard case .applied(let index, let outcome) = result else { return }
                acknowledged.append((index, command, outcome))
                ledger.count(.acknowledged)
                // Most writes are not followed by a read, so that transactions are still open when faults hit.
                if index.rawValue % 5 == 0 { read(on: node, after: index) }
            }
            write()
        }
    }

    /// Checks that even a stale read sees every write that its node has acknowledged. The read may fail if the disk is
    /// faulty.
    private func read(on node: NodeID, after answered: LogIndex) {
        guard let store = (cluster.machine(node) as? LedgerMachine)?.machine.store else { return }
        if store.hasOpenTransaction { ledger.count(.readsOfOpenTransactions) }
        do throws(StoreError) {
            let seen = try store.readAtAnyLevel { $0.appliedIndex }
            if seen < answered.rawValue {
                ledger.recordFinding("\(node) answered \(answered), and then a read saw only \(seen)")
            }
        } catch {
            guard !(hasSmallDisks && error.isDiskFull), !Self.isExplained("\(error)") else { return }
            ledger.recordFinding("\(node) cannot be read: \(error)")
        }
    }

    // MARK: Faults

    private func scheduleFault() {
        cluster.time.schedule(afterNanoseconds: rng.between(50_000_000, 700_000_000)) { [self] in
            guard !faultsHaveEnded else { return }
            let node = rng.pick(cluster.ids)
            switch rng.next(below: 8) {
            case 0, 1: end(node, .powerLoss)
            case 2: end(node, .kill)
            case 3, 4, 5: fault(node, DiskFault(.powerLoss, namePrefix: "store", after: rng.next(below: 120)))
            case 6:
                let operation: DiskError.Operation = rng.pick([.write, .sync, .rename, .open])
                let error = DiskFault.Effect.error(DiskFault.inputOutputError)
                fault(node, DiskFault(error, on: operation, namePrefix: "store", after: rng.next(below: 30)))
            default:
                // Isolate it long enough for the others to compact their logs, so that it must catch up from a
                // snapshot.
                cluster.network.isolate(node, from: cluster.ids)
                cluster.time.schedule(afterNanoseconds: rng.between(500_000_000, 2_000_000_000)) { [self] in
                    cluster.network.reconnectAll()
                }
            }
            scheduleFault()
        }
    }

    /// Simulates another program that temporarily fills one disk, either completely or so that a snapshot does not fit.
    private func scheduleDiskFull() {
        cluster.time.schedule(afterNanoseconds: rng.between(100_000_000, 1_000_000_000)) { [self] in
            guard !faultsHaveEnded else { return }
            let node = rng.pick(cluster.ids)
            let disk = cluster.node(node).disk
            let leftBytes: Int = rng.next(below: 2) == 0 ? 0 : rng.next(below: 500_000)
            disk.fill(leavingBytes: leftBytes)
            cluster.time.schedule(afterNanoseconds: rng.between(200_000_000, 2_000_000_000)) { [self] in
                disk.setCapacity(bytes: diskBytes)
                scheduleDiskFull()
            }
        }
    }

    /// Records the current storage problems. It runs after every event, because apply is usually blocked only briefly,
    /// until the log releases its reserved space.
    private func recordProblems() {
        for id in cluster.ids { problemsSeen.formUnion(cluster.raft(id)?.gauges.problems.current.map(\.kind) ?? []) }
    }

    /// The disk capacity, which grows with the data in long runs.
    private var diskBytes: Int { max(Self.smallDiskBytes, ledger.entries.count << 12) }

    private func fault(_ node: NodeID, _ fault: DiskFault) {
        guard cluster.isRunning(node) else { return }
        ledger.count(.faults)
        cluster.node(node).disk.inject(fault)
    }

    private func end(_ node: NodeID, _ end: CrashKind) {
        guard cluster.isRunning(node) else { return }
        ledger.count(end == .kill ? .kills : .powerCuts)
        cluster.crash(node, end)
    }

    /// Crashes every node whose disk lost power during an operation, even if the caller ignored the error.
    private func crashNodesWithoutPower() {
        for id in cluster.ids where cluster.isRunning(id) && cluster.node(id).disk.isPowerLost { end(id, .powerLoss) }
    }

    /// Periodically restarts some of the nodes that are down.
    private func scheduleRestarts() {
        cluster.time.schedule(afterNanoseconds: rng.between(100_000_000, 400_000_000)) { [self] in
            for id in cluster.ids where !cluster.isRunning(id) && rng.next(below: 2) == 0 { start(id) }
            if !faultsHaveEnded { scheduleRestarts() }
        }
    }

    private func start(_ id: NodeID) {
        do {
            try cluster.start(id)
        } catch {
            // Starting needs some free space, so it may fail on a full disk. A running node must never halt for that
            // reason.
            let isFull =
                hasSmallDisks && !faultsHaveEnded && ["no space", "disk is full"].contains { "\(error)".contains($0) }
            if !isFull, !Self.isExplained("\(error)") { ledger.recordFinding("\(id) does not start: \(error)") }
        }
    }

    /// Returns whether an error message comes from an injected disk fault.
    private static func isExplained(_ reason: String) -> Bool {
        ["the power", "injected error", "disk I/O error", "the process has ended", "unable to open database file"]
            .contains { reason.contains($0) }
    }

    // MARK: Final checks

    private func repairDisk(of id: NodeID) {
        if cluster.node(id).disk.isPowerLost { cluster.crash(id, .powerLoss) }
        cluster.node(id).disk.clearFaults()
        if hasSmallDisks { cluster.node(id).disk.setCapacity(bytes: diskBytes) }
    }

    private func healAndConverge() {
        faultsHaveEnded = true
        cluster.network.healAll()
        for id in cluster.ids {
            repairDisk(of: id)
            start(id)
        }
        let isEqual = cluster.run(forNanoseconds: 120_000_000_000) {
            guard let leader = cluster.leader, let leading = cluster.summary(leader) else { return false }
            return cluster.ids.allSatisfy { id in
                guard let summary = cluster.summary(id) else { return false }
                return summary.leader == leader && summary.last == leading.last && summary.applied == leading.last.index
            }
        }
        if !isEqual { ledger.recordFinding("the nodes do not become equal after the faults") }
        guard hasSmallDisks else { return }
        let isWell = cluster.run(forNanoseconds: 10_000_000_000) {
            cluster.ids.allSatisfy { id in
                guard let gauges = cluster.raft(id)?.gauges else { return false }
                return gauges.current.storage?.isLow == false && gauges.problems.current.isEmpty
                    && cluster.summary(id)?.applied.rawValue == UInt64(ledger.entries.count)
            }
        }
        if !isWell { ledger.recordFinding("a node goes on lacking room although its disk has it") }
    }

    private func checkResults() throws -> Outcome {
        for stop in cluster.stops where !Self.isExplained(stop.reason) {
            ledger.recordFinding("\(stop.node) stopped itself: \(stop.reason)")
        }
        for violation in cluster.monitor.violations { ledger.recordFinding(violation) }
        // Replay the same log on a fault-free disk as the reference.
        let reference = try MemoryStoreHost(disk: MemoryDisk(), seed: seed).openStore()
        var (outcomes, promises) = ([[UInt8]](), PromiseChecker())
        for entry in ledger.entries {
            let outcome = try reference.apply([entry]).first ?? []
            outcomes.append(outcome)
            guard entry.kind == .command, !entry.command.isEmpty else { continue }
            let envelope = try CommandCodec.decode(entry.command)
            // All clocks are correct in this run. `PromiseRun` covers wrong clocks.
            try promises.check(
                envelope, outcome: outcome, trueTime: envelope.timeNanoseconds, canTellTime: true,
                store: reference.store)
        }
        for (promise, text) in promises.findings { ledger.recordFinding("promise \(promise.rawValue): \(text)") }
        let content = try reference.store.contentDigest()
        for write in acknowledged {
            let offset = Int(write.index.rawValue) - 1
            guard ledger.entries.indices.contains(offset), ledger.entries[offset].command == write.command,
                outcomes[offset] == write.outcome
            else {
                ledger.recordFinding("the write acknowledged at \(write.index) is not what the log holds there")
                continue
            }
        }
        for id in cluster.ids {
            guard let machine = (cluster.machine(id) as? LedgerMachine)?.machine else { continue }
            for problem in try machine.store.problems() { ledger.recordFinding("\(id): \(problem)") }
            if machine.appliedPosition().position != reference.appliedPosition().position {
                ledger.recordFinding("\(id) is at \(machine.appliedPosition().position)")
            } else if try machine.store.contentDigest() != content {
                ledger.recordFinding("\(id) has different data from its log gives")
            }
        }
        return Outcome(
            findings: ledger.findings, counts: ledger.counts, eventHash: cluster.time.eventHash,
            virtualNanoseconds: cluster.time.nowNanoseconds, lastIndex: UInt64(ledger.entries.count), content: content,
            problems: problemsSeen)
    }
}
