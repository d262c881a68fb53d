import Failpoint

/// Applies committed entries to the state machine in batches and completes their waiters.
///
/// Entries and snapshot installations go through the same queue, so an old snapshot cannot overwrite newer state (bug
/// 56 in Tests/bug-catalogue.md). An index is never applied twice or out of order, and nothing is applied
/// after the state machine has failed.
final class Applier: @unchecked Sendable {
    // Sendable: the variables are accessed only on `serialQueue`, and everything else is Sendable.
    enum Work: Sendable {
        case entries([Entry])
        /// A read is waiting for the queued entries, so apply them without waiting for a larger batch.
        case hurry
        /// The state machine's transaction has been open for long enough.
        case endTransaction
        /// The housekeeping interval (`housekeepingIntervalNanoseconds`) has elapsed.
        case housekeeping
        case prepareSnapshot(peer: NodeID)
        /// Make the applied state durable, so that the log can be compacted.
        case checkpoint
        case install(identifier: UInt64, totalBytes: UInt64, digest: [UInt8], position: LogPosition)
        case finish(@Sendable () -> Void)
    }

    private let machine: any ReplicatedStateMachine
    private let serialQueue: any SerialQueue
    private let clock: any Clock
    private let queue: BatchQueue<Work>
    private let options: NodeOptions
    private let waiters: Waiters
    private let gauges: NodeGauges
    private let callbacks: Callbacks
    private var applied: LogPosition
    private var bytesSinceCheckpoint = 0
    /// Entries held back to form a larger batch. The first of them arrived at `gatheredSinceNanoseconds`.
    private var gathered: [Entry] = []
    private var gatheredSinceNanoseconds: UInt64 = 0
    private var wakeScheduled = false
    private var isEndScheduled = false
    private var isEndDue = false
    /// The last backoff after a disk-full error, or zero once all pending entries have been applied.
    private var diskFullBackoffNanoseconds: UInt64 = 0
    private var isPausedForDiskSpace = false
    private var isFinished = false
    private var idleDetector: IdleDetector
    /// The maximum entries in the next transaction. After a disk-full error it restarts at one, because a single entry
    /// may still fit.
    private var batchCountMax: Int
    /// Once set, no entry is applied and no snapshot is prepared or installed.
    private var failed = false

    /// Callbacks that report the applier's results.
    struct Callbacks: Sendable {
        var applied: @Sendable (LogIndex) -> Void
        var snapshot: @Sendable (SnapshotEvent) -> Void
        /// The state machine is durable through this position, so the log may be compacted up to it.
        var checkpointed: @Sendable (LogPosition) -> Void
        var fail: @Sendable (String) -> Void
        /// Apply has run out of disk space or has recovered from that.
        var diskSpaceChanged: @Sendable () -> Void = {}
    }

    init(
        machine: any ReplicatedStateMachine, serialQueue: any SerialQueue, clock: any Clock, options: NodeOptions,
        waiters: Waiters,
        gauges: NodeGauges, callbacks: Callbacks
    ) {
        self.machine = machine
        self.serialQueue = serialQueue
        self.clock = clock
        self.queue = BatchQueue(serialQueue: serialQueue)
        self.options = options
        self.waiters = waiters
        self.gauges = gauges
        self.callbacks = callbacks
        self.batchCountMax = options.applyBatchCountMax
        self.idleDetector = IdleDetector(options)
        self.applied = machine.appliedPosition().position
    }

    func submit(_ work: [Work]) {
        queue.put(work) { [self] in drain() }
    }

    private func drain() {
        serialQueue.assertCurrent()
        let taken = queue.take()
        if !failed {
            do throws(StateMachineError) {
                try carryOut(taken)
            } catch {
                failed = true
                gathered = []
                callbacks.fail("the state machine failed after index \(applied.index): \(error)")
            }
        }
        // Complete stop requests even after a failure.
        for case .finish(let done) in taken { done() }
    }

    private func carryOut(_ taken: [Work]) throws(StateMachineError) {
        var hurry = false
        for work in taken {
            switch work {
            case .entries(let entries):
                if gathered.isEmpty { gatheredSinceNanoseconds = clock.monotonicNanoseconds() }
                gathered.append(contentsOf: entries)
            case .hurry:
                hurry = true
            case .endTransaction:
                isEndScheduled = false
                // A node that has stopped is closing its state machine.
                if !isFinished { isEndDue = true }
            case .housekeeping:
                try runHousekeepingIfDue()
            case .prepareSnapshot(let peer):
                try apply(&gathered)
                callbacks.snapshot(.pinned(peer: peer, work: try machine.prepareSnapshot()))
            case .checkpoint:
                try apply(&gathered)
                try checkpoint()
            case .install(let identifier, let totalBytes, let digest, let position):
                try apply(&gathered)
                try install(identifier: identifier, totalBytes: totalBytes, digest: digest, position: position)
            case .finish:
                isFinished = true
                isEndDue = true
                hurry = true
            }
        }
        if hurry || !waitsForMore() { try apply(&gathered) }
        try endTransactionInTime()
    }

    /// Ends an open transaction after a time limit. Leaving it open is safe, but a restart would have to apply its
    /// entries again.
    private func endTransactionInTime() throws(StateMachineError) {
        guard !isPausedForDiskSpace else { return }
        if exchange(&isEndDue, with: false), machine.hasOpenTransaction {
            do throws(StateMachineError) { try machine.endTransaction() } catch {
                guard error.isDiskFull else { throw error }
                isEndDue = true
                return pauseForDiskSpace(error)
            }
        }
        if gathered.isEmpty { clearDiskFull() }
        guard !isEndScheduled, !isFinished, machine.hasOpenTransaction else { return }
        isEndScheduled = true
        scheduleEnd(periodsLeft: options.openPeriodsMax)
    }

    private func scheduleEnd(periodsLeft: Int) {
        let busyIndex = applied.index.rawValue + options.busyEntriesMin
        clock.after(nanoseconds: options.openTransactionNanosecondsMax, on: serialQueue) { [self] in
            guard periodsLeft > 1, !isFinished, applied.index.rawValue >= busyIndex else {
                return submit([.endTransaction])
            }
            scheduleEnd(periodsLeft: periodsLeft - 1)
        }
    }

    private func runHousekeepingIfDue() throws(StateMachineError) {
        let isQuiet = idleDetector.check(nowNanoseconds: clock.monotonicNanoseconds())
        guard gathered.isEmpty, !isFinished, diskFullBackoffNanoseconds == 0 else { return }
        guard isQuiet || machine.isHousekeepingUrgent else { return }
        do throws(StateMachineError) {
            guard try machine.runHousekeeping() else { return }
        } catch {
            // Housekeeping is optional, so after a disk-full error it is retried later.
            guard error.isDiskFull else { throw error }
            return idleDetector.restart()
        }
        try checkpoint()
    }

    /// Returns true if it is worth lingering for more entries before the next transaction, and schedules a wakeup if
    /// so.
    private func waitsForMore() -> Bool {
        guard !gathered.isEmpty, options.applyLingerNanosecondsPerWaiter > 0, !machine.hasOpenTransaction else {
            return false
        }
        let urgency = waiters.urgency
        guard !urgency.hasWaitingRead, gathered.count < min(urgency.proposals, options.applyLingerCountMax) else {
            return false
        }
        let linger = min(
            UInt64(urgency.proposals) * options.applyLingerNanosecondsPerWaiter, options.applyLingerNanosecondsMax)
        let end = gatheredSinceNanoseconds + linger
        let now = clock.monotonicNanoseconds()
        guard now < end else { return false }
        if !wakeScheduled {
            wakeScheduled = true
            clock.after(nanoseconds: end - now, on: serialQueue) { [self] in
                wakeScheduled = false
                drain()
            }
        }
        return true
    }

    /// Applies entries in transactions of bounded size, skipping those covered by a snapshot. If the disk is full, the
    /// remaining entries stay in `pending`.
    private func apply(_ pending: inout [Entry]) throws(StateMachineError) {
        guard !isPausedForDiskSpace else { return }
        var start = pending.firstIndex { $0.index > applied.index } ?? pending.endIndex
        while start < pending.endIndex {
            var end = start
            var bytes = 0
            while end < pending.endIndex, end - start < batchCountMax, bytes < options.applyBatchBytesMax {
                bytes += Self.rawBytes(of: pending[end])
                end += 1
            }
            do throws(StateMachineError) {
                start += try applyBatch(pending[start..<end])
            } catch {
                guard error.isDiskFull else { throw error }
                pending.removeFirst(start)
                return pauseForDiskSpace(error)
            }
            if batchCountMax < options.applyBatchCountMax {
                batchCountMax = min(2 * batchCountMax, options.applyBatchCountMax)
            }
        }
        pending.removeAll(keepingCapacity: true)
    }

    private func clearDiskFull() {
        guard diskFullBackoffNanoseconds > 0 else { return }
        diskFullBackoffNanoseconds = 0
        gauges.problems.set(.apply, nil)
        callbacks.diskSpaceChanged()
    }

    /// Pauses after a disk-full error, with exponential backoff. The first pause is short, because the log immediately
    /// deletes its reserve of preallocated files and another writer might take that space.
    private func pauseForDiskSpace(_ error: StateMachineError) {
        gauges.problems.set(
            .apply, "entries after index \(applied.index.rawValue) are waiting for disk space: \(error)")
        callbacks.diskSpaceChanged()
        batchCountMax = 1
        isPausedForDiskSpace = true
        diskFullBackoffNanoseconds = min(max(2 * diskFullBackoffNanoseconds, 5_000_000), 1_000_000_000)
        clock.after(nanoseconds: diskFullBackoffNanoseconds, on: serialQueue) { [self] in
            // A node that has stopped is closing its state machine.
            guard !isFinished else { return }
            isPausedForDiskSpace = false
            drain()
        }
    }

    /// Returns the uncompressed size of an entry, which determines how much the state machine writes.
    private static func rawBytes(of entry: Entry) -> Int {
        guard entry.kind == .command else { return entry.costBytes }
        // A damaged envelope is reported later, when it is decompressed.
        do { return max(entry.costBytes, try EntryCompression.header(entry.payload).rawBytes) } catch {
            return entry.costBytes
        }
    }

    /// Applies a batch and returns how many of its entries the state machine consumed.
    private func applyBatch(_ entries: ArraySlice<Entry>) throws(StateMachineError) -> Int {
        var commands: [CommittedCommand] = []
        commands.reserveCapacity(entries.count)
        var expected = applied.index
        for entry in entries {
            expected = expected.next
            precondition(entry.index == expected, "invariant 5: entries must be applied consecutively")
            commands.append(try CommittedCommand(entry, commandBytesMax: options.commandBytesMax))
        }
        let begunNanoseconds = clock.monotonicNanoseconds()
        let outcomes = try machine.applyFirst(of: commands)
        let endedNanoseconds = max(begunNanoseconds, clock.monotonicNanoseconds())
        idleDetector.recordApplied(entries: outcomes.count, nanoseconds: endedNanoseconds - begunNanoseconds)
        let taken = entries.prefix(outcomes.count)
        guard outcomes.count == taken.count, let last = taken.last else {
            throw StateMachineError("\(outcomes.count) outcomes for \(commands.count) commands")
        }
        applied = last.position
        waiters.applied(entries: taken, outcomes: outcomes)
        gauges.recordApplyBatch(entries: taken.count)
        callbacks.applied(applied.index)
        for entry in taken { bytesSinceCheckpoint += entry.costBytes }
        if bytesSinceCheckpoint >= options.checkpointBytes { try checkpoint() }
        return taken.count
    }

    private func checkpoint() throws(StateMachineError) {
        bytesSinceCheckpoint = 0
        let durable = try machine.checkpoint()
        Failpoint.reach(.checkpointDone)
        callbacks.checkpointed(durable)
    }

    /// A snapshot that is not newer than the applied index is refused, never installed (bugs 55, 56).
    private func install(
        identifier: UInt64, totalBytes: UInt64, digest: [UInt8], position: LogPosition
    ) throws(StateMachineError) {
        guard position.index > applied.index else {
            callbacks.snapshot(.installFinished(identifier: identifier, position: nil, problem: nil))
            return
        }
        do throws(StateMachineError) {
            try machine.installIncoming(
                identifier: identifier, totalBytes: totalBytes, digest: digest, position: position)
            applied = position
            bytesSinceCheckpoint = 0
            let configuration = try installedConfiguration()
            waiters.installed(through: position)
            callbacks.snapshot(
                .installFinished(
                    identifier: identifier, position: position, configuration: configuration, problem: nil))
        } catch {
            if error.leavesStateInDoubt { throw error }
            callbacks.snapshot(.installFinished(identifier: identifier, position: nil, problem: error.description))
        }
    }

    /// Decodes the configuration of a snapshot that is already installed. A failure is fatal, because the node would
    /// not know the cluster's members.
    private func installedConfiguration() throws(StateMachineError) -> LoggedConfiguration? {
        do throws(ConfigurationDecodingError) {
            return try machine.appliedPosition().loggedConfiguration()
        } catch {
            throw StateMachineError(
                "the configuration in an installed snapshot is invalid: \(error)", leavesStateInDoubt: true)
        }
    }
}
