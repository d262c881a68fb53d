import Testing

@testable import Raft
@testable import Simulator

/// Returns applier work with one entry for each index in `range`.
private func entries(_ range: ClosedRange<UInt64>, bytes: Int = 1) -> Applier.Work {
    .entries(
        range.map {
            Entry(
                index: LogIndex($0), term: Term(1), kind: .command, proposal: .none,
                payload: EntryCompression.compress([UInt8](repeating: 1, count: bytes)))
        })
}

/// Tests the applier alone, on virtual time: ordering, batching, how long it lingers for more entries, and failures.
@Suite struct ApplierTests {
    @Test func `queued entries are applied in order, in transactions of a bounded number of entries`() {
        let fixture = ApplierFixture { $0.applyBatchCountMax = 4 }
        fixture.submit(entries(1...3), entries(4...10))
        fixture.run()
        #expect(fixture.machine.batches.map(\.indexes) == [[1, 2, 3, 4], [5, 6, 7, 8], [9, 10]])
        #expect(fixture.applied == [4, 8, 10])
    }

    @Test func `an open transaction is ended at its deadline and when the node stops`() {
        let fixture = ApplierFixture { $0.openTransactionNanosecondsMax = 1_000_000 }
        fixture.machine.leavesOpen = true
        fixture.submit(entries(1...3))
        fixture.run(900_000)
        #expect(fixture.applied == [3] && fixture.machine.hasOpenTransaction)
        fixture.run(200_000)
        #expect(!fixture.machine.hasOpenTransaction)
        fixture.submit(entries(4...4))
        fixture.finish()
        fixture.run(1_000)
        #expect(fixture.finished == 1 && !fixture.machine.hasOpenTransaction)
    }

    @Test(arguments: [(3, 4), (20, 10)])
    func `a transaction stays open while many entries arrive, but not for ever`(busyPeriods: UInt64, end: UInt64) {
        let fixture = ApplierFixture { $0.openTransactionNanosecondsMax = 1_000_000 }
        fixture.machine.leavesOpen = true
        fixture.submit(entries(1...40))
        fixture.run(500_000)
        for period in 1...end {
            #expect(fixture.machine.hasOpenTransaction)
            if period <= busyPeriods { fixture.submit(entries((40 * period + 1)...(40 * period + 40))) }
            fixture.run(1_000_000)
        }
        #expect(!fixture.machine.hasOpenTransaction)
    }

    @Test func `housekeeping runs after three idle intervals, and a checkpoint follows if the state shrank`() {
        let fixture = ApplierFixture()
        fixture.submit(entries(1...100))
        fixture.run()
        func pass(intervals: Int) {
            for _ in 0..<intervals {
                fixture.submit(.housekeeping, .housekeeping)
                fixture.run()
            }
        }
        pass(intervals: 3)
        #expect(fixture.machine.housekeepingCount == 0)
        pass(intervals: 1)
        #expect(fixture.machine.housekeepingCount == 1 && fixture.checkpointed.isEmpty)
        fixture.machine.housekeepingResult = .success(true)
        pass(intervals: 1)
        #expect(fixture.checkpointed == [100])
        fixture.machine.housekeepingResult = .failure(StateMachineError("no", isDiskFull: true))
        pass(intervals: 2)
        #expect(fixture.machine.housekeepingCount == 3 && fixture.failures.isEmpty)
    }

    @Test func `urgent housekeeping does not wait until the node is idle`() {
        let fixture = ApplierFixture()
        fixture.machine.isHousekeepingUrgent = true
        fixture.submit(entries(1...100))
        fixture.run()
        fixture.submit(.housekeeping)
        fixture.run()
        #expect(fixture.machine.housekeepingCount == 1)
    }

    @Test func `an interval with a few slow entries does not count as idle`() {
        var detector = IdleDetector(NodeOptions())
        let results = (1...7).map { second in
            detector.recordApplied(entries: 1, nanoseconds: second <= 4 ? 500_000_000 : 1_000)
            return detector.check(nowNanoseconds: UInt64(second) * 1_000_000_000)
        }
        #expect(results.firstIndex(of: true) == 6)
    }

    @Test(arguments: [true, false])
    func `a failure to end a transaction is retried on a full disk, otherwise stops the node`(isDiskFull: Bool) {
        let fixture = ApplierFixture()
        fixture.machine.leavesOpen = true
        fixture.machine.endError = StateMachineError("no", isDiskFull: isDiskFull)
        fixture.submit(entries(1...3))
        fixture.run()
        #expect(fixture.failures.isEmpty == isDiskFull && fixture.machine.hasOpenTransaction)
        fixture.machine.endError = nil
        fixture.run(3_000_000_000)
        #expect(fixture.machine.hasOpenTransaction == !isDiskFull)
    }

    @Test func `compressed commands count at their full size`() {
        let fixture = ApplierFixture { $0.applyBatchBytesMax = 100_000 }
        fixture.submit(entries(1...5, bytes: 60_000))
        fixture.run()
        #expect(fixture.applied == [2, 4, 5])
    }

    @Test func `entries that the state machine does not take go into the next transaction`() {
        let fixture = ApplierFixture()
        fixture.machine.takenCountMax = 2
        fixture.submit(entries(1...5))
        fixture.run()
        #expect(fixture.applied == [2, 4, 5] && fixture.failures.isEmpty)
    }

    @Test func `a transaction ends when it reaches its byte limit`() {
        let cost = 100 + 48
        let fixture = ApplierFixture { $0.applyBatchBytesMax = 2 * cost }
        let noise = (0..<8).map { number in
            Entry(
                index: LogIndex(UInt64(number + 1)), term: Term(1), kind: .noop, proposal: .none,
                payload: [UInt8](repeating: 1, count: 100))
        }
        fixture.submit(.entries(noise))
        fixture.run()
        #expect(fixture.machine.batches.map(\.indexes.count) == [2, 2, 2, 2])
    }

    @Test func `a requested checkpoint covers everything queued before it`() {
        let fixture = ApplierFixture { $0.checkpointBytes = 1_000_000 }
        fixture.submit(entries(1...3), .checkpoint, entries(4...5))
        fixture.run()
        #expect(fixture.machine.checkpoints == [3] && fixture.checkpointed == [3])
        #expect(fixture.indexes == Array(1...5))
    }

    @Test func `bug 56: entries covered by an installed snapshot are skipped, and later ones follow it`() {
        let fixture = ApplierFixture()
        fixture.submit(entries(1...5))
        fixture.install(20)
        fixture.submit(entries(6...10))
        fixture.submit(entries(11...25))
        fixture.run()
        #expect(fixture.indexes == Array(1...5) + Array(21...25))
        #expect(fixture.events == ["installed 20 "])
        #expect(fixture.failures == [])
    }

    @Test func `bug 55: a snapshot at or below the applied index is not installed`() {
        let fixture = ApplierFixture()
        fixture.submit(entries(1...5))
        fixture.install(5)
        fixture.install(4)
        fixture.run()
        #expect(fixture.events == ["installed 0 ", "installed 0 "])
        #expect(fixture.machine.position.index == LogIndex(5))
    }

    @Test func `a pinned snapshot includes the entries queued before it, but not later ones`() {
        let fixture = ApplierFixture()
        fixture.wait(1_000)
        fixture.submit(entries(1...5), .prepareSnapshot(peer: NodeID(2)), entries(6...7))
        fixture.run(ApplierFixture.queueDelayNanosecondsMax)
        #expect(fixture.indexes == [1, 2, 3, 4, 5], "the applier does not linger when a snapshot is requested")
        #expect(fixture.events == ["pinned for 2"])
        fixture.run()
        #expect(fixture.indexes == Array(1...7))
    }

    @Test func `a checkpoint is taken after enough bytes and reports the index it covers`() {
        let fixture = ApplierFixture {
            $0.checkpointBytes = 10 * 50
            $0.applyBatchCountMax = 1
        }
        fixture.submit(entries(1...25))
        fixture.run()
        #expect(fixture.checkpointed == fixture.machine.checkpoints)
        #expect(fixture.checkpointed.count == 2)
    }

    // MARK: Lingering

    @Test func `the applier does not linger for a single client or when lingering is disabled`() {
        let alone = ApplierFixture()
        alone.wait(1)
        alone.submit(entries(1...1))
        alone.run(ApplierFixture.queueDelayNanosecondsMax)
        #expect(alone.indexes == [1])
        let off = ApplierFixture { $0.applyLingerNanosecondsPerWaiter = 0 }
        off.wait(500)
        off.submit(entries(1...1))
        off.run(ApplierFixture.queueDelayNanosecondsMax)
        #expect(off.indexes == [1])
    }

    @Test func `a waiting read ends lingering, whether it arrives before or after the entries`() throws {
        let after = ApplierFixture()
        after.wait(500)
        after.submit(entries(1...2))
        after.run(ApplierFixture.queueDelayNanosecondsMax)
        #expect(after.indexes == [])
        after.submit(.hurry)
        after.run(ApplierFixture.queueDelayNanosecondsMax)
        #expect(after.indexes == [1, 2])

        let before = ApplierFixture()
        before.wait(500)
        let read = try #require(before.waiters.addRead(deadlineNanoseconds: .max) { _ in })
        #expect(before.waiters.readReady([read], index: LogIndex(1)))
        before.submit(entries(1...2))
        before.run(ApplierFixture.queueDelayNanosecondsMax)
        #expect(before.indexes == [1, 2])
    }

    @Test func `lingering ends when there are as many entries as waiting clients`() {
        let fixture = ApplierFixture()
        fixture.wait(3)
        fixture.submit(entries(1...2))
        fixture.run(ApplierFixture.queueDelayNanosecondsMax)
        #expect(fixture.indexes == [])
        fixture.submit(entries(3...3))
        fixture.run(ApplierFixture.queueDelayNanosecondsMax)
        #expect(fixture.indexes == [1, 2, 3])
    }

    /// With random arrival times and a changing number of clients, every entry is applied within the linger limit.
    @Test(arguments: 1...8)
    func `no entry waits longer than the linger limit`(seed: Int) {
        let fixture = ApplierFixture()
        let options = NodeOptions()
        var random = SplitMix64(seed: UInt64(seed))
        var arrivals: [UInt64: UInt64] = [:]
        var next: UInt64 = 1
        for _ in 0..<400 {
            let count = UInt64(1 + random.next(below: 20))
            for index in next..<next + count { arrivals[index] = fixture.time.nowNanoseconds }
            fixture.submit(entries(next...next + count - 1))
            next += count
            switch random.next(below: 4) {
            case 0: fixture.wait(random.next(below: 60))
            case 1: fixture.waiters.expire(nowNanoseconds: .max)
            default: break
            }
            fixture.run(random.between(1, 3_000_000))
        }
        fixture.run(options.applyLingerNanosecondsMax + 2 * ApplierFixture.queueDelayNanosecondsMax)
        #expect(fixture.indexes == Array(1..<next))
        let bound = options.applyLingerNanosecondsMax + 2 * ApplierFixture.queueDelayNanosecondsMax
        for batch in fixture.machine.batches {
            for index in batch.indexes { #expect(batch.atNanoseconds - (arrivals[index] ?? 0) <= bound) }
        }
        #expect(fixture.machine.batches.count < 400, "entries were batched")
    }

    // MARK: Stopping and failures

    @Test func `finishing applies the entries that are still queued`() {
        let fixture = ApplierFixture()
        fixture.wait(500)
        fixture.submit(entries(1...2))
        fixture.finish()
        fixture.run(2 * ApplierFixture.queueDelayNanosecondsMax)
        #expect(fixture.indexes == [1, 2])
        #expect(fixture.finished == 1)
    }

    @Test func `bug 54: a failed apply is reported once and stops all further applies and checkpoints`() {
        let fixture = ApplierFixture()
        fixture.machine.applyError = StateMachineError("disk full")
        fixture.submit(entries(1...2))
        fixture.run()
        fixture.machine.applyError = nil
        fixture.submit(entries(3...4))
        fixture.submit(entries(1...2), .prepareSnapshot(peer: NodeID(2)))
        fixture.install(50)
        fixture.finish()
        fixture.run()
        #expect(fixture.indexes == [])
        #expect(fixture.failures.count == 1)
        #expect(fixture.failures.first?.contains("disk full") == true)
        #expect(fixture.events == [])
        #expect(fixture.finished == 1, "a request to stop still completes")
    }

    @Test func `a snapshot that is refused before anything changed leaves the node running`() {
        let fixture = ApplierFixture()
        fixture.machine.installError = StateMachineError("wrong digest")
        fixture.install(20)
        fixture.submit(entries(1...2))
        fixture.run()
        #expect(fixture.events == ["installed 0 wrong digest"])
        #expect(fixture.failures == [])
        #expect(fixture.indexes == [1, 2])
    }

    @Test func `bug 54: a snapshot install that fails midway stops the node`() {
        let fixture = ApplierFixture()
        fixture.machine.installError = StateMachineError("cannot sync CURRENT", leavesStateInDoubt: true)
        fixture.install(20)
        fixture.submit(entries(1...2))
        fixture.run()
        #expect(fixture.failures.count == 1)
        #expect(fixture.indexes == [])
    }

    // MARK: Configurations

    @Test func `a configuration is passed on unchanged, a no-op empty and a command decompressed`() {
        let fixture = ApplierFixture()
        let configuration = Configuration(voters: [NodeID(1), NodeID(2)]).encode()
        let command = [UInt8](repeating: 5, count: 400)
        fixture.submit(
            .entries([
                Entry(index: LogIndex(1), term: Term(1), kind: .noop),
                Entry(index: LogIndex(2), term: Term(1), kind: .configuration, payload: configuration),
                Entry(
                    index: LogIndex(3), term: Term(1), kind: .command, payload: EntryCompression.compress(command)),
            ]))
        fixture.run()
        #expect(fixture.failures == [])
        #expect(fixture.machine.commands.map(\.kind) == [.noop, .configuration, .command])
        #expect(fixture.machine.commands.map(\.command) == [[], configuration, command])
    }

    @Test func `bug 32: installing a snapshot reports the configuration that it contains`() {
        let fixture = ApplierFixture()
        let configuration = Configuration(voters: [NodeID(4)])
        fixture.machine.installedConfiguration = AppliedConfiguration(
            index: LogIndex(17), bytes: configuration.encode())
        fixture.install(20)
        fixture.run()
        #expect(fixture.configurations == [LoggedConfiguration(index: LogIndex(17), configuration: configuration)])
    }

    @Test func `an installed snapshot with an undecodable configuration stops the node`() {
        let fixture = ApplierFixture()
        fixture.machine.installedConfiguration = AppliedConfiguration(index: LogIndex(17), bytes: [200])
        fixture.install(20)
        fixture.submit(entries(21...22))
        fixture.run()
        #expect(fixture.failures.count == 1)
        #expect(fixture.failures.first?.contains("unknown version 200") == true)
        #expect(fixture.indexes == [] && fixture.configurations.isEmpty)
    }
}
