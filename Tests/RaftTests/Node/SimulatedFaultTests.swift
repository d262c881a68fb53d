import Raft
import Simulator
import Synchronization
import Testing

/// Tests whole nodes on virtual time against targeted single faults and against swarms of random faults.
@Suite struct SimulatedFaultTests {
    private static func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }
    private static let second: UInt64 = 1_000_000_000

    /// Writes `count` commands through `id` and waits for their acknowledgements.
    private func write(_ count: Int, _ name: String, on id: NodeID, of cluster: ListCluster) {
        let wanted = cluster.acknowledged.count + count
        for number in 0..<count { cluster.propose(Self.bytes("\(name) \(number) and some more text"), on: id) }
        #expect(cluster.run(forNanoseconds: 5 * Self.second) { cluster.acknowledged.count >= wanted }, "\(name)")
    }
    /// Waits until a node other than `old` is the leader.
    private func newLeader(than old: NodeID, of cluster: ListCluster) -> NodeID? {
        cluster.run(forNanoseconds: 10 * Self.second) { cluster.leader.map { $0 != old } ?? false }
        return cluster.leader
    }

    // MARK: Disk

    @Test(arguments: [DiskError.Operation.write, .sync])
    func `bug 68: a failed write or sync stops that node immediately, and the others continue`(
        operation: DiskError.Operation
    ) throws {
        for kind in [CrashKind.kill, .powerLoss] {
            let cluster = try ListCluster(seed: 31)
            let old = try #require(cluster.runUntilLeader())
            write(20, "before", on: old, of: cluster)
            cluster.disk(old)?.inject(DiskFault(.error(DiskFault.inputOutputError), on: operation))
            cluster.propose(Self.bytes("in doubt"), on: old)
            let new = try #require(newLeader(than: old, of: cluster))
            #expect(cluster.failures.map(\.node) == [old])
            #expect(!cluster.isRunning(old))
            write(20, "after", on: new, of: cluster)
            // The page cache may hold data that never reached the disk. A second crash can discard it.
            try cluster.start(old)
            cluster.run(forNanoseconds: Self.second / 20)
            cluster.crash(old, kind)
            #expect(try cluster.healAndConverge())
            #expect(cluster.violations(expectedFailure: SwarmRun.isInjected) == [])
        }
    }

    /// Returns random bytes, so that compression cannot delay filling the disk.
    private func noise(_ random: inout SplitMix64) -> [UInt8] {
        (0..<1_500).map { _ in UInt8(random.next(below: 256)) }
    }

    @Test func `a leader whose disk fills up hands over, still votes and later catches up`() throws {
        let cluster = try ListCluster(seed: 32)
        let old = try #require(cluster.runUntilLeader())
        write(20, "before", on: old, of: cluster)
        cluster.disk(old)?.setCapacity(bytes: 0)
        var random = SplitMix64(seed: 32)
        var refusedAsFull = 0
        let refusals = Mutex(0)
        for _ in 0..<150 {
            cluster.propose(noise(&random), on: old) { result in
                if case .refused(.diskFull) = result { refusals.withLock { $0 += 1 } }
            }
            cluster.run(forNanoseconds: Self.second / 50)
        }
        refusedAsFull = refusals.withLock { $0 }
        let new = try #require(newLeader(than: old, of: cluster))
        #expect(cluster.isRunning(old) && cluster.failures.isEmpty, "\(cluster.failures.map(\.reason))")
        #expect(cluster.status(old)?.storageIsLow == true)
        // The others commit without it. It still votes, so an election succeeds with one of them down.
        write(20, "after", on: new, of: cluster)
        let third = try #require(cluster.ids.first { $0 != old && $0 != new })
        let term = try #require(cluster.status(new)?.term)
        cluster.crash(new, .kill)
        cluster.run(forNanoseconds: 10 * Self.second) { cluster.leader == third }
        #expect(cluster.leader == third, "\(refusedAsFull) proposals were refused before the hand-over")
        #expect(cluster.status(old)?.term ?? .zero > term, "the old leader took part in the election")
        #expect(cluster.isRunning(old))
        // Free the disk space.
        cluster.disk(old)?.setCapacity(bytes: nil)
        try cluster.start(new)
        cluster.run(forNanoseconds: 5 * Self.second) { cluster.status(old)?.storageIsLow == false }
        #expect(cluster.status(old)?.storageIsLow == false)
        #expect(try cluster.healAndConverge())
        #expect(cluster.violations() == [])
    }

    @Test func `a single node refuses writes while its disk is full and accepts them afterwards`() throws {
        var options = ListCluster.Options()
        options.nodeCount = 1
        let cluster = try ListCluster(seed: 33, options: options)
        let only = try #require(cluster.runUntilLeader())
        write(20, "before", on: only, of: cluster)
        cluster.disk(only)?.setCapacity(bytes: 0)
        let refusals = Mutex(0)
        var random = SplitMix64(seed: 33)
        for _ in 0..<150 {
            cluster.propose(noise(&random), on: only) { result in
                if case .refused(.diskFull) = result { refusals.withLock { $0 += 1 } }
            }
            cluster.run(forNanoseconds: Self.second / 50)
        }
        #expect(refusals.withLock { $0 } > 20)
        #expect(cluster.isRunning(only))
        cluster.disk(only)?.setCapacity(bytes: nil)
        cluster.run(forNanoseconds: 3 * Self.second)
        write(20, "after", on: only, of: cluster)
        #expect(try cluster.healAndConverge())
        #expect(cluster.violations() == [])
    }

    /// The leader loses power during its first, second, … disk operation under load.
    @Test(arguments: [0, 1, 2, 3, 4, 6, 9, 13])
    func `a power cut during any disk operation of the leader loses no write`(operation: Int) throws {
        let cluster = try ListCluster(seed: UInt64(100 + operation))
        let old = try #require(cluster.runUntilLeader())
        cluster.disk(old)?.inject(DiskFault(.powerLoss, after: operation))
        for number in 0..<40 {
            for id in cluster.ids { cluster.propose(Self.bytes("write \(number) by \(id)"), on: id) }
            cluster.run(forNanoseconds: 5_000_000)
        }
        let new = try #require(newLeader(than: old, of: cluster))
        write(10, "after", on: new, of: cluster)
        #expect(cluster.failures.map(\.node) == [old])
        #expect(try cluster.healAndConverge())
        #expect(cluster.violations(expectedFailure: SwarmRun.isInjected) == [])
    }

    @Test func `bug 38: a leader whose disk hangs is replaced, and the cluster converges afterwards`() throws {
        let cluster = try ListCluster(seed: 33)
        let old = try #require(cluster.runUntilLeader())
        write(5, "before", on: old, of: cluster)
        cluster.stall(old, .log, forNanoseconds: 30 * Self.second)
        cluster.propose(Self.bytes("hangs"), on: old)
        let began = cluster.time.nowNanoseconds
        let new = try #require(newLeader(than: old, of: cluster))
        #expect(new != old)
        #expect(cluster.time.nowNanoseconds - began < 2 * Self.second)
        write(20, "after", on: new, of: cluster)
        #expect(cluster.isRunning(old))
        cluster.run(forNanoseconds: 31 * Self.second)
        #expect(try cluster.healAndConverge())
        #expect(cluster.violations() == [])
    }

    @Test func `bug 39: a follower whose disk or apply hangs delays no write and catches up later`() throws {
        for what in [ListCluster.Stall.log, .apply] {
            let cluster = try ListCluster(seed: 34)
            let leader = try #require(cluster.runUntilLeader())
            let slow = try #require(cluster.ids.first { $0 != leader })
            cluster.stall(slow, what, forNanoseconds: 20 * Self.second)
            for round in 0..<10 { write(20, "round \(round)", on: leader, of: cluster) }
            #expect(cluster.leader == leader, "the slow follower caused no leader change")
            cluster.run(forNanoseconds: 21 * Self.second)
            #expect(try cluster.healAndConverge())
            #expect(cluster.violations() == [])
        }
    }

    // MARK: Snapshot install

    /// The receiver crashes `events` events after its state machine was replaced. This covers the moments before the
    /// core is notified, before the log reset is written, before it is synced, and afterwards.
    @Test(arguments: [0, 1, 2, 3, 5, 8, 13])
    func `a crash during a snapshot install neither loses nor duplicates writes`(events: Int) throws {
        for end in [CrashKind.powerLoss, .kill] {
            let cluster = try ListCluster(seed: UInt64(200 + events))
            let leader = try #require(cluster.runUntilLeader())
            let away = try #require(cluster.ids.first { $0 != leader })
            write(10, "known to all", on: leader, of: cluster)
            cluster.crash(away)
            for batch in 0..<10 { write(25, "batch \(batch)", on: leader, of: cluster) }
            try cluster.start(away)
            let began = cluster.run(forNanoseconds: 20 * Self.second) {
                (cluster.machine(away)?.appliedPosition().installed.index ?? .zero) > .zero
            }
            #expect(began, "the follower received a snapshot")
            for number in 0..<10 { cluster.propose(Self.bytes("meanwhile \(number)"), on: leader) }
            var left = events
            cluster.run(forNanoseconds: Self.second) {
                left -= 1
                return left < 0
            }
            cluster.crash(away, end)
            try cluster.start(away)
            #expect(try cluster.healAndConverge())
            #expect(cluster.violations() == [])
        }
    }

    @Test func `a snapshot transfer survives lost, duplicated and reordered messages`() throws {
        var options = ListCluster.Options()
        options.node.snapshotChunkBytes = 256
        let cluster = try ListCluster(seed: 35, options: options)
        let leader = try #require(cluster.runUntilLeader())
        let away = try #require(cluster.ids.first { $0 != leader })
        cluster.crash(away)
        for batch in 0..<16 { write(25, "batch \(batch)", on: leader, of: cluster) }
        cluster.network.model = .unreliable
        cluster.network.model.duplicatePerThousand = 500
        try cluster.start(away)
        #expect(
            cluster.run(forNanoseconds: 600 * Self.second) { (cluster.gauges(away)?.snapshotsInstalled ?? 0) > 0 })
        #expect(try cluster.healAndConverge())
        #expect(cluster.violations() == [])
    }

    @Test func `a follower catches up by snapshot while writes and compaction continue`() throws {
        var options = ListCluster.Options()
        options.node.snapshotChunkBytes = 256
        options.node.checkpointBytes = 2 << 10
        options.node.compactionKeepEntries = 5
        options.log.segmentBytes = 16 << 10
        options.log.recordBytesMax = 4 << 10
        options.log.batchBytesMax = 8 << 10
        let cluster = try ListCluster(seed: 37, options: options)
        let leader = try #require(cluster.runUntilLeader())
        let away = try #require(cluster.ids.first { $0 != leader })
        cluster.crash(away)
        for batch in 0..<16 { write(25, "batch \(batch)", on: leader, of: cluster) }
        try cluster.start(away)
        var number = 0
        var installed: UInt64 = 0
        for _ in 0..<600 {
            for _ in 0..<2 {
                number += 1
                cluster.propose(Self.bytes("meanwhile \(number) and some more text"), on: leader)
            }
            cluster.run(forNanoseconds: Self.second / 200)
            installed = cluster.gauges(away)?.snapshotsInstalled ?? 0
        }
        let lag =
            try #require(cluster.status(leader)).commit.rawValue - (try #require(cluster.status(away)).applied.rawValue)
        #expect(lag < 50, "the follower keeps up")
        #expect(installed == 1, "the log after the snapshot was retained for the follower")
        #expect(try cluster.healAndConverge())
        #expect(cluster.violations() == [])
    }

    // MARK: Stopping

    @Test func `bug 43: stopping ends all waits, keeps acknowledged writes and refuses new ones`() throws {
        let cluster = try ListCluster(seed: 36)
        let leader = try #require(cluster.runUntilLeader())
        write(20, "before", on: leader, of: cluster)
        let ended = Mutex<[ProposalResult]>([])
        let stopped = Mutex(0)
        func propose(_ name: String) {
            cluster.propose(Self.bytes(name), on: leader) { result in ended.withLock { $0.append(result) } }
        }
        for number in 0..<10 { propose("meanwhile \(number)") }
        cluster.stop(leader) { stopped.withLock { $0 += 1 } }
        for number in 0..<10 { propose("later \(number)") }
        cluster.run(forNanoseconds: 200_000) { ended.withLock { $0.count } == 20 }
        // The core's queue has stopped but the other queues have not finished, so the core cannot process this
        // proposal.
        propose("last")
        cluster.read(on: leader)
        #expect(cluster.run(forNanoseconds: Self.second) { stopped.withLock { $0 } == 1 })
        #expect(ended.withLock { $0.count } == 21)
        #expect(ended.withLock { $0.last } == .refused(.stopping))
        #expect(try cluster.healAndConverge())
        #expect(cluster.violations() == [])
    }

    // MARK: Swarm tests

    /// Each seed selects its own set of fault kinds.
    @Test func `clusters of three and five nodes survive swarms of faults`() throws {
        var failures = 0
        var snapshots: UInt64 = 0
        var leaders = 0
        for seed in UInt64(1)...10 {
            let nodeCount = seed % 2 == 0 ? 3 : 5
            let run = try SwarmRun(seed: seed, nodeCount: nodeCount).perform()
            #expect(run.converged, "seed \(seed) of \(nodeCount) nodes does not converge after healing")
            #expect(run.violations == [], "seed \(seed) of \(nodeCount) nodes")
            failures += run.failures
            snapshots += run.snapshots
            leaders += run.leaders
        }
        // The runs prove little unless they included node failures, snapshots and leader changes.
        #expect(failures > 0)
        #expect(snapshots > 0)
        #expect(leaders > 8)
    }
}
