import Logging
import Service
import StateMachine

/// Pushes every change to one peer in log order, for as long as this node is the leader.
///
/// Each step reads a page of the change stream after the peer's position, converts it to `PushItem`s and passes them to
/// `PushPlanner`, which sends them through `PushDelivery`. The new position and any dead letters then go to
/// `PeerProgressMonitor`, which wakes waiting writes, and to `PeerProgressRecorder`, which commits them to the log.
///
/// A peer that is new or too far behind also receives a full copy (`FullCopyCursor`). Pages of the copy alternate with
/// new changes, so that new writes do not wait for it.
///
/// The replicator never gives up on a peer or skips a change. It backs off while the peer is unreachable, but ends the
/// backoff early when a write is waiting for that peer.
struct PeerTeller: Sendable {
    /// The maximum number of changes in one page.
    private static let pageMax = 500
    /// The delay before the first retry, the same as in v0.6.3.
    private static let retryMilliseconds: Int64 = 250
    private static let pauseMillisecondsMax: Int64 = 10_000
    /// The longest time that an idle replicator sleeps before it checks for work again.
    private static let idleMilliseconds: Int64 = 30_000
    /// Initial backoff before rejected items are retried. A rejection can be temporary, as when the peer's disk is
    /// full.
    private static let parkedPauseNanoseconds: UInt64 = 5_000_000_000
    private static let parkedPauseDoublingsMax: UInt64 = 13
    private static let parkedMax = 200
    /// An attempt counts as a retry if it starts within this time of the previous failure. The attempt's duration is
    /// ignored, because a hung peer fails only at the timeout.
    private static let secondTryNanoseconds: UInt64 = 2_000_000_000

    /// A new leader takes over postponed rows only if they are this recent, since the peer may have deleted older ones.
    private static let takeoverNanoseconds: Int64 = 60_000_000_000

    let peer: PeerContext
    /// Every change with a higher number was made during this node's term as leader.
    let startChange: Int64
    let options: FederationOptions
    let watch: StandingWatch
    let notes: PeerNotes
    let health: PeerHealth
    let clock: any TimeSource
    let logger: Logger
    private var address: String { peer.address }
    private var service: any MemoryService { peer.service }

    private struct Progress {
        var sender: PeerSender
        var position: Int64
        var copy: StoreCopy?
        /// During a full copy, pushes that start before this monotonic time do not advance the acknowledged position.
        /// Until then, writes may be waiting that reach the peer only through the copy.
        var countsFrom: UInt64 = 0
        var isTurnOfCopy = false
        var failures = 0
        var lastFailure: UInt64 = 0
        /// Whether the peer has appeared in the replicated state. If it later disappears, an operator has removed it to
        /// request a full resend.
        var isNoted = false
        var parkedAt: UInt64
        var parkedPauses: UInt64 = 0

        mutating func parkedWereTold(_ hasHelped: Bool, nowNanoseconds now: UInt64) {
            parkedPauses = hasHelped ? 0 : min(parkedPauses + 1, PeerTeller.parkedPauseDoublingsMax)
            parkedAt = now + PeerTeller.parkedPauseNanoseconds << parkedPauses
        }
    }

    private struct Work: Sendable {
        var items: [PushItem]
        /// The peer's position in the change stream once it has accepted the items.
        var position: Int64
        var copy: StoreCopy?
        var step = Step.news

        enum Step {
            case news
            case copyBegins
            case copy
            /// A retry of dead letters, with their change numbers.
            case parked([Int64])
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
                if progress == nil { progress = try await begun() }
                guard var current = progress else { continue }
                let isKnown = watch.current.peers[address] != nil
                if current.isNoted, !isKnown { current = forgotten() }
                current.isNoted = current.isNoted || isKnown
                try await step(&current)
                progress = current
            } catch {
                logger.notice("replication to peer \(address) is delayed: \(error)")
                await pause(milliseconds: 1_000)
            }
        }
    }

    /// Restarts with a full copy that includes deletions, because the contents of a removed peer are unknown.
    private func forgotten() -> Progress {
        let last = watch.current.lastChange
        let copy = StoreCopy(through: last, isKnown: true, acked: 0, ackedAt: nil)
        notes.add(.init(address: address, copy: copy.text))
        return Progress(
            sender: PeerSender(peer), position: last, copy: copy, countsFrom: afterDeadline,
            parkedAt: clock.monotonicNanoseconds())
    }

    private func begun() async throws(ServiceError) -> Progress {
        let (address, now) = (address, clock.monotonicNanoseconds())
        // A copy must include everything that earlier leaders committed, which a newly elected leader may not have
        // applied yet.
        _ = try await service.readBarrier(.linearizable, timeoutMilliseconds: Int(Self.pauseMillisecondsMax))
        let known = try await service.read { (reader) throws(StoreError) in
            try reader.peers().first { $0.address == address }
        }
        var sender = PeerSender(peer)
        guard let known else {
            // A new peer gets a copy of the existing data. That copy contains no deletions, so the change stream takes
            // over from the start of this node's term. Earlier changes are not replayed, because they could undo the
            // peer's own later changes.
            let copy = StoreCopy(through: startChange, isKnown: false, acked: 0, ackedAt: nil)
            notes.add(.init(address: address, copy: copy.text))
            return Progress(sender: sender, position: startChange, copy: copy, countsFrom: afterDeadline, parkedAt: now)
        }
        sender.postpone(try await recentItems(through: known.acked))
        guard !known.copy.isEmpty, let copy = StoreCopy(text: known.copy) else {
            return Progress(sender: sender, position: known.acked, parkedAt: now)
        }
        let hasBegun = known.acked >= copy.through
        return Progress(
            sender: sender, position: max(known.acked, copy.through), copy: copy,
            countsFrom: hasBegun ? 0 : afterDeadline, parkedAt: now)
    }

    /// Returns the relayed items just before the peer's position, which the previous leader may have postponed.
    private func recentItems(through acked: Int64) async throws(ServiceError) -> [PushItem] {
        let (address, earliest) = (address, peer.nowNanoseconds() - Self.takeoverNanoseconds)
        return try await service.read { (reader) throws(StoreError) in
            let changes = try reader.changes(through: acked, limit: StoreReader.limitMax)
            let start = max(earliest, (changes.first?.atNanoseconds ?? 0) - 2 * PeerSender.relayDelayNanoseconds)
            let recent = changes.prefix { $0.atNanoseconds > start }.filter { $0.origin != nil }
            return try reader.pushItems(recent.reversed(), for: address)
        }
    }

    /// The monotonic time by which the quorum wait of any write made now has ended.
    private var afterDeadline: UInt64 {
        clock.monotonicNanoseconds() + UInt64(options.quorumTimeoutMilliseconds + 1_000) * 1_000_000
    }

    private func step(_ progress: inout Progress) async throws(ServiceError) {
        let newestChange = watch.current.lastChange
        let start = clock.monotonicNanoseconds()
        let work = try await work(progress, nowNanoseconds: start)
        if case .idle = work.step {
            let (address, position, isNoted) = (address, progress.position, progress.isNoted)
            let relayWait = progress.sender.postponedWait.map { $0 / 1_000_000 + 1 }
            let retryWait = progress.parkedAt > start ? Int64((progress.parkedAt - start) / 1_000_000) + 1 : nil
            let wait = [relayWait, retryWait].compactMap(\.self).reduce(Self.idleMilliseconds, min)
            _ = await watch.wait(milliseconds: wait) { state in
                state.lastChange > position || (isNoted && state.peers[address] == nil)
            }
            return
        }
        do throws(PeerFailure) {
            var deadLetters = try await progress.sender.send(work.items)
            if let copy = progress.copy, copy.stage == .archived, work.copy?.stage == .memories {
                deadLetters += try await progress.sender.repairAllTitles(asChange: copy.through)
            }
            if !work.items.isEmpty { health.succeeded(address) }
            if case .parked(let changes) = work.step {
                let resolved = Set(changes).subtracting(deadLetters.map(\.change)).sorted()
                // Postponed rows are sent with any step, so they may be rejected here for the first time.
                let fresh = deadLetters.filter { !changes.contains($0.change) }
                if !resolved.isEmpty || !fresh.isEmpty {
                    notes.add(.init(address: address, parked: fresh, unparked: resolved))
                }
                return progress.parkedWereTold(!resolved.isEmpty, nowNanoseconds: clock.monotonicNanoseconds())
            }
            for item in deadLetters {
                logger.warning("peer \(address) rejected the change '\(item.kind)' of \(item.id): \(item.reason)")
            }
            if !deadLetters.isEmpty { progress.parkedWereTold(true, nowNanoseconds: clock.monotonicNanoseconds()) }
            advance(&progress, work, deadLetters, start: start)
        } catch {
            await failed(&progress, error, work, begun: newestChange, start: start)
        }
    }

    private func advance(_ progress: inout Progress, _ work: Work, _ deadLetters: [ParkedItem], start: UInt64) {
        var isNewChanges = false
        var countsFrom = progress.countsFrom
        switch work.step {
        case .news: isNewChanges = true
        case .copyBegins: countsFrom = afterDeadline
        case .copy, .parked, .relay, .idle: break
        }
        let isCopying = progress.copy != nil
        progress.position = work.position
        progress.copy = work.copy
        progress.countsFrom = countsFrom
        progress.isTurnOfCopy = isNewChanges
        progress.failures = 0
        progress.lastFailure = 0
        let acknowledges = work.copy == nil || start >= countsFrom
        let rejected: [Int64] = deadLetters.filter { PushRejection($0)?.isError == true }.map(\.change)
        if acknowledges { watch.raise(address, acked: work.position, rejected: rejected) }
        notes.add(
            .init(
                address: address, acked: acknowledges ? work.position : nil,
                copy: isCopying || work.copy != nil ? work.copy?.text ?? "" : nil, hasTaken: !work.items.isEmpty,
                parked: deadLetters))
    }

    /// Chooses the next items to push. They are all read from one snapshot of the store.
    private func work(_ progress: Progress, nowNanoseconds now: UInt64) async throws(ServiceError) -> Work {
        let (address, position, copy) = (address, progress.position, progress.copy)
        let isTurnOfCopy = progress.isTurnOfCopy
        let isRetryDue = copy == nil && now >= progress.parkedAt
        let isRelayDue = progress.sender.postponedWait == 0
        return try await service.read { (reader) throws(StoreError) in
            let page = try reader.changes(after: position, limit: Self.pageMax)
            if page.hasGap {
                // The stream has dropped changes that the peer needs. An unfinished copy restarts from the beginning,
                // because the peer's contents are then unknown.
                let peer = try copy == nil ? reader.peers().first { $0.address == address } : nil
                return Work(
                    items: [], position: page.last,
                    copy: StoreCopy(
                        through: page.last, isKnown: true, acked: copy == nil ? position : 0, ackedAt: peer?.ackedAt),
                    step: .copyBegins)
            }
            if !page.changes.isEmpty, copy == nil || !isTurnOfCopy {
                let (changes, end) = Self.wholeEntries(page.changes)
                return Work(items: try reader.pushItems(changes, for: address), position: end, copy: copy)
            }
            if isRetryDue {
                let changes = try reader.parkedChanges(of: address, limit: Self.parkedMax)
                if !changes.isEmpty {
                    return Work(
                        items: try reader.pushItems(retrying: changes, for: address), position: position, copy: nil,
                        step: .parked(changes.map(\.number)))
                }
            }
            guard let copy else { return Work(items: [], position: position, step: isRelayDue ? .relay : .idle) }
            let (items, next) = try copy.page(reader)
            return Work(items: items, position: position, copy: next, step: .copy)
        }
    }

    /// Trims a full page to complete log entries, because a quorum write waits for all changes of its entry.
    private static func wholeEntries(_ changes: [Change]) -> (changes: [Change], end: Int64) {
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
    private func failed(
        _ progress: inout Progress, _ failure: PeerFailure, _ work: Work, begun: Int64, start: UInt64
    ) async {
        guard !Task.isCancelled else { return }
        // A failed page of a copy must neither delay new changes nor fail the writes that wait for them.
        var isNewChanges = false
        if case .news = work.step { isNewChanges = true }
        if !isNewChanges { progress.isTurnOfCopy = false }
        if case .parked = work.step {
            progress.parkedWereTold(false, nowNanoseconds: clock.monotonicNanoseconds())
        }
        if health.failed(address, reason: failure.description) {
            logger.notice("cannot push to peer \(address): \(failure)")
        }
        // As in v0.6.3, the peer counts as failed for a waiting write only after the second attempt.
        let isRetry = progress.failures > 0 && start < progress.lastFailure + Self.secondTryNanoseconds
        progress.failures += 1
        progress.lastFailure = clock.monotonicNanoseconds()
        if isRetry, isNewChanges, options.quorumWrites > 1 {
            watch.raise(address, failed: begun)
            notes.add(.init(address: address, failed: begun))
        }
        await pause(milliseconds: Self.retryMilliseconds)
        guard isRetry else { return }
        // A new write that waits for the peer ends the backoff early.
        let longest = Self.retryMilliseconds << min(Int64(progress.failures), 6)
        let jitter = Int64.random(in: 0...Self.retryMilliseconds)
        let rest = max(min(longest, Self.pauseMillisecondsMax), (failure.pauseSeconds ?? 0) * 1_000) + jitter
        let isWaitedFor = options.quorumWrites > 1
        _ = await watch.wait(milliseconds: rest) { isWaitedFor && $0.lastChange > begun }
    }

    private func pause(milliseconds: Int64) async {
        do { try await Task.sleep(for: .milliseconds(milliseconds)) } catch { return }
    }
}
