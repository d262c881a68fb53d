import Logging
import MnemeStore
import Retry
import Service

/// Pushes every change to one peer in log order, for as long as this node is the leader.
///
/// Each step reads a page of the change stream (the numbered record of recent changes) after the peer's position,
/// converts it to `PushItem`s and passes them to `PushPlanner`, which sends them through `PushDelivery`. The new
/// position and any rejected changes (dead letters) then go to `PeerProgressMonitor`, which wakes waiting writes, and
/// to `PeerProgressRecorder`, which commits them to the log.
///
/// A peer that is new or too far behind also receives a full copy (`FullCopyCursor`). Pages of the copy alternate with
/// new changes, so that new writes do not wait for it.
///
/// The replicator never gives up on a peer or skips a change. It backs off while the peer is unreachable, but ends the
/// backoff early when a write is waiting for that peer.
struct PeerReplicator: Sendable {
    /// The maximum number of changes in one page.
    private static let pageMax = 500
    /// The delay before the first retry, the same as in ai-memory v0.6.3.
    private static let retryMilliseconds: Int64 = 250
    /// The cap on `Retry-After` lets a peer that was down catch up within a minute of recovering.
    static let backoff = Backoff(milliseconds: 250...10_000, retryAfterSecondsMax: 30)
    /// The longest time that an idle replicator sleeps before it checks for work again.
    private static let idleMilliseconds: Int64 = 30_000
    /// The delay before rejected items are retried. A rejection can be temporary, as when the peer's disk is full.
    private static let deadLetterBackoff = Backoff(milliseconds: 5_000...(5_000 << 13))
    private static let deadLettersPerRetryMax = 200
    /// An attempt counts as a retry if it starts within this time of the previous failure. The attempt's duration is
    /// ignored, because a hung peer fails only at the timeout.
    private static let retryWindowNanoseconds: UInt64 = 2_000_000_000

    let peer: PeerContext
    /// Every change with a higher number was made during this node's term as leader.
    let startChange: Int64
    let options: FederationOptions
    let monitor: PeerProgressMonitor
    let recorder: PeerProgressRecorder
    let health: PeerHealth
    let clock: any TimeSource
    let logger: Logger
    private var address: String { peer.address }
    private var service: any MemoryService { peer.service }

    private struct Progress {
        var planner: PushPlanner
        var position: Int64
        var copy: FullCopyCursor?
        /// During a full copy, pushes that start before this monotonic time do not advance the acknowledged position.
        /// Until then, writes may be waiting that reach the peer only through the copy.
        var acknowledgesFrom: UInt64 = 0
        /// Whether the peer has accepted a push since its acknowledged position was last recorded.
        var hasAccepted = false
        var isCopyNext = false
        var failures = 0
        var lastFailure: UInt64 = 0
        /// The removals of the peer's record that have been handled. An operator removes it to request a full resend.
        var removalCount: Int?
        var deadLetterRetryAt: UInt64
        var deadLetterFailures = 0
        /// Retries continue after this change, so that lasting rejections do not keep later ones from their turn.
        var lastRetried: Int64 = -1

        mutating func scheduleDeadLetterRetry(_ hasHelped: Bool, nowNanoseconds now: UInt64) {
            deadLetterFailures = hasHelped ? 0 : deadLetterFailures + 1
            deadLetterRetryAt = now + PeerReplicator.deadLetterBackoff.nanoseconds(afterFailures: deadLetterFailures)
        }
    }

    private struct Work: Sendable {
        var items: [PushItem]
        /// The peer's position in the change stream once it has accepted the items.
        var position: Int64
        var copy: FullCopyCursor?
        var step = Step.newChanges

        enum Step {
            case newChanges
            case startCopy
            case copy
            /// A retry of dead letters, with their change numbers.
            case deadLetters([Int64])
            /// Only the relayed rows that the planner has postponed.
            case relay
            case idle
        }
    }

    /// Pushes changes until the task is cancelled.
    func run() async {
        var progress: Progress?
        while !Task.isCancelled {
            do throws(ServiceError) {
                let removalCount = monitor.current.removalCounts[address]
                if progress == nil {
                    progress = try await initialProgress()
                } else if progress?.removalCount != removalCount {
                    progress = restartWithFullCopy()
                }
                progress?.removalCount = removalCount
                guard var current = progress else { continue }
                try await step(&current)
                progress = current
            } catch {
                logger.notice("replication to peer \(address) is delayed: \(error)")
                await Task.pause(for: .seconds(1))
            }
        }
    }

    /// Restarts with a full copy that includes deletions, because the contents of a peer whose record was removed are
    /// unknown.
    private func restartWithFullCopy() -> Progress {
        let last = monitor.current.lastChange
        let copy = FullCopyCursor(through: last, isKnown: true, acked: 0, ackedAt: nil)
        recorder.add(.init(address: address, copy: copy.text))
        return Progress(
            planner: PushPlanner(peer), position: last, copy: copy, acknowledgesFrom: quorumWaitEnd,
            deadLetterRetryAt: clock.monotonicNanoseconds())
    }

    private func initialProgress() async throws(ServiceError) -> Progress {
        let address = address
        let now = clock.monotonicNanoseconds()
        // A copy must include everything that earlier leaders committed, which a newly elected leader may not have
        // applied yet.
        _ = try await service.readBarrier(.linearizable, timeoutMilliseconds: 10_000)
        let known = try await service.read { (reader) throws(StoreError) in
            try reader.peers().first { $0.address == address }
        }
        let sender = PushPlanner(peer)
        guard let known else {
            // A new peer gets a copy of the existing data. That copy contains no deletions, so the change stream takes
            // over from the start of this node's term. Earlier changes are not replayed, because they could undo the
            // peer's own later changes.
            let copy = FullCopyCursor(through: startChange, isKnown: false, acked: 0, ackedAt: nil)
            recorder.add(.init(address: address, copy: copy.text))
            return Progress(
                planner: sender, position: startChange, copy: copy, acknowledgesFrom: quorumWaitEnd,
                deadLetterRetryAt: now)
        }
        guard !known.copy.isEmpty, let copy = FullCopyCursor(text: known.copy) else {
            return Progress(planner: sender, position: known.acked, deadLetterRetryAt: now)
        }
        let hasBegun = known.acked >= copy.through
        return Progress(
            planner: sender, position: max(known.acked, copy.through), copy: copy,
            acknowledgesFrom: hasBegun ? 0 : quorumWaitEnd, deadLetterRetryAt: now)
    }

    /// The monotonic time by which the quorum wait of any write made now has ended.
    private var quorumWaitEnd: UInt64 {
        clock.monotonicNanoseconds() + UInt64(options.quorumTimeoutMilliseconds + 1_000) * 1_000_000
    }

    private func step(_ progress: inout Progress) async throws(ServiceError) {
        let newestChange = monitor.current.lastChange
        let start = clock.monotonicNanoseconds()
        let work = try await nextWork(progress, nowNanoseconds: start)
        if case .idle = work.step {
            let position = progress.position
            let removalCount = progress.removalCount
            let relayWait = progress.planner.postponedWait.map { $0 / 1_000_000 + 1 }
            let retryWait =
                progress.deadLetterRetryAt > start ? Int64((progress.deadLetterRetryAt - start) / 1_000_000) + 1 : nil
            let wait = [relayWait, retryWait].compactMap(\.self).reduce(Self.idleMilliseconds, min)
            _ = await monitor.wait(milliseconds: wait) { state in
                state.lastChange > position || state.removalCounts[address] != removalCount
            }
            return
        }
        do throws(PeerFailure) {
            var deadLetters = try await progress.planner.send(work.items)
            if let copy = progress.copy, copy.stage == .archived, work.copy?.stage == .memories {
                deadLetters += try await progress.planner.repairAllTitles(asChange: copy.through)
            }
            if !work.items.isEmpty { health.succeeded(address) }
            if case .deadLetters(let changes) = work.step {
                let resolved = Set(changes).subtracting(deadLetters.map(\.change)).sorted()
                // Postponed rows are sent with any step, so they may be rejected here for the first time. A conflict
                // replaces an earlier reason, because it restricts the next retry.
                let fresh = deadLetters.filter {
                    !changes.contains($0.change) || PushRejection($0) == .standardConflict
                }
                log(fresh)
                progress.lastRetried = changes.count == Self.deadLettersPerRetryMax ? changes.last ?? -1 : -1
                if !resolved.isEmpty || !fresh.isEmpty {
                    recorder.add(.init(address: address, deadLetters: fresh, resolved: resolved))
                }
                return progress.scheduleDeadLetterRetry(!resolved.isEmpty, nowNanoseconds: clock.monotonicNanoseconds())
            }
            log(deadLetters)
            logLaterTexts(work.items)
            if !deadLetters.isEmpty {
                progress.scheduleDeadLetterRetry(true, nowNanoseconds: clock.monotonicNanoseconds())
            }
            advance(&progress, work, deadLetters, start: start)
        } catch {
            await handleFailure(&progress, error, work, newestChange: newestChange, start: start)
        }
    }

    private func log(_ deadLetters: [DeadLetter]) {
        for item in deadLetters {
            logger.warning("peer \(address) rejected the change '\(item.kind)' of \(item.id): \(item.reason)")
        }
    }

    private func logLaterTexts(_ items: [PushItem]) {
        for change in items.flatMap(\.changes) {
            guard let detail = change.detail, [Change.laterTextArchived, Change.laterTextRefused].contains(detail)
            else {
                continue
            }
            logger.warning(
                "a peer wrote \(change.id) after its deletion, which was sent to \(address) again: \(detail)")
        }
    }

    private func advance(_ progress: inout Progress, _ work: Work, _ deadLetters: [DeadLetter], start: UInt64) {
        var isNewChanges = false
        var countsFrom = progress.acknowledgesFrom
        switch work.step {
        case .newChanges: isNewChanges = true
        case .startCopy: countsFrom = quorumWaitEnd
        case .copy, .deadLetters, .relay, .idle: break
        }
        let isCopying = progress.copy != nil
        progress.position = work.position
        progress.copy = work.copy
        progress.acknowledgesFrom = countsFrom
        progress.isCopyNext = isNewChanges
        progress.failures = 0
        progress.lastFailure = 0
        let acknowledges = work.copy == nil || start >= countsFrom
        let hasAccepted = progress.hasAccepted || !work.items.isEmpty
        progress.hasAccepted = hasAccepted && !acknowledges
        let rejected: [Int64] = deadLetters.filter { PushRejection($0)?.isError == true }.map(\.change)
        if acknowledges { monitor.advance(address, acked: work.position, rejected: rejected) }
        recorder.add(
            .init(
                address: address, acked: acknowledges ? work.position : nil,
                copy: isCopying || work.copy != nil ? work.copy?.text ?? "" : nil, hasAccepted: hasAccepted,
                deadLetters: deadLetters))
    }

    /// Chooses the next items to push. They are all read from one snapshot of the store.
    private func nextWork(_ progress: Progress, nowNanoseconds now: UInt64) async throws(ServiceError) -> Work {
        let address = address
        let position = progress.position
        let copy = progress.copy
        let isTurnOfCopy = progress.isCopyNext
        let isRetryDue = copy == nil && now >= progress.deadLetterRetryAt
        let lastRetried = progress.lastRetried
        let isRelayDue = progress.planner.postponedWait == 0
        return try await service.read { (reader) throws(StoreError) in
            let page = try reader.changes(after: position, limit: Self.pageMax)
            if page.hasGap {
                // The stream has dropped changes that the peer needs. An unfinished copy restarts from the
                // acknowledgement at which it began.
                let peer = try copy == nil ? reader.peers().first { $0.address == address } : nil
                return Work(
                    items: [], position: page.last,
                    copy: FullCopyCursor(
                        through: page.last, isKnown: true, acked: copy?.acked ?? position,
                        ackedAt: copy?.ackedAt ?? peer?.ackedAt),
                    step: .startCopy)
            }
            if !page.changes.isEmpty, copy == nil || !isTurnOfCopy {
                let (changes, end) = Self.trimmedToEntries(page.changes)
                let items = try reader.pushItems(changes, for: address, leadingAfter: startChange)
                return Work(items: items, position: end, copy: copy)
            }
            if isRetryDue {
                let changes = try reader.deadLetteredChanges(
                    of: address, after: lastRetried, limit: Self.deadLettersPerRetryMax)
                if !changes.isEmpty {
                    return Work(
                        items: try reader.pushItems(retrying: changes, for: address), position: position, copy: nil,
                        step: .deadLetters(changes.map(\.number)))
                }
            }
            guard let copy else { return Work(items: [], position: position, step: isRelayDue ? .relay : .idle) }
            let (items, next) = try copy.page(reader)
            return Work(items: items, position: position, copy: next, step: .copy)
        }
    }

    /// Trims a full page to complete log entries, because a write that waits for peers needs all changes of its entry.
    private static func trimmedToEntries(_ changes: [Change]) -> (changes: [Change], end: Int64) {
        guard let last = changes.last else { return ([], 0) }
        let index = Change.index(ofNumber: last.number)
        let end = Change.number(index: index + 1) - 1
        guard changes.count == pageMax else { return (changes, end) }
        let whole = changes.prefix { Change.index(ofNumber: $0.number) != index }
        guard let lastWhole = whole.last else { return (changes, last.number) }
        return (Array(whole), Change.number(index: Change.index(ofNumber: lastWhole.number) + 1) - 1)
    }

    /// Records a failed push and backs off.
    /// - Parameters:
    ///   - newestChange: The newest change when the attempt started.
    ///   - start: The monotonic time at which the attempt started.
    private func handleFailure(
        _ progress: inout Progress, _ failure: PeerFailure, _ work: Work, newestChange: Int64, start: UInt64
    ) async {
        guard !Task.isCancelled else { return }
        // A failed page of a copy must neither delay new changes nor fail the writes that wait for them.
        var isNewChanges = false
        if case .newChanges = work.step { isNewChanges = true }
        if !isNewChanges { progress.isCopyNext = false }
        if case .deadLetters = work.step {
            progress.scheduleDeadLetterRetry(false, nowNanoseconds: clock.monotonicNanoseconds())
        }
        if health.failed(address, reason: failure.description) {
            logger.notice("cannot push to peer \(address): \(failure)")
        }
        // A write that waits for a quorum of peers gives up on this peer only if a push fails and a retry soon
        // afterwards fails too, as in ai-memory v0.6.3.
        let isRetry = progress.failures > 0 && start < progress.lastFailure + Self.retryWindowNanoseconds
        progress.failures += 1
        progress.lastFailure = clock.monotonicNanoseconds()
        if isRetry, isNewChanges, options.quorumWrites > 1 {
            monitor.advance(address, failed: newestChange)
            recorder.add(.init(address: address, failed: newestChange))
        }
        await Task.pause(for: .milliseconds(Self.retryMilliseconds))
        guard isRetry else { return }
        // A new write that waits for the peer ends the backoff early.
        let delay = Self.backoff.nanoseconds(
            afterFailures: progress.failures, retryAfterSeconds: failure.retryAfterSeconds)
        let rest = Int64(delay / 1_000_000) + .random(in: 0...Self.retryMilliseconds)
        let isWaitedFor = options.quorumWrites > 1
        _ = await monitor.wait(milliseconds: rest) { isWaitedFor && $0.lastChange > newestChange }
    }
}
