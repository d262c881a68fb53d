import Logging
import Service
import StateMachine

/// Tells one peer every change, in the order of the log, for as long as this node leads. A copy of the whole store goes
/// on beside that, by turns with what is new, so that new writes do not wait for it.
///
/// The teller never gives a peer up or skips a change. It pauses while the peer cannot be reached, but cuts the pause
/// short when a write waits for that peer.
struct PeerTeller: Sendable {
    /// Changes of one page at most.
    private static let pageMax = 500
    /// v0.6.3 tries a second time after this.
    private static let retryMilliseconds: Int64 = 250
    private static let pauseMillisecondsMax: Int64 = 10_000
    /// While nothing happens, how often the peer is looked at again all the same.
    private static let idleMilliseconds: Int64 = 30_000
    /// Initial backoff before rejected items are retried. A rejection can be temporary, as when the peer's disk is full.
    private static let parkedPauseNanoseconds: UInt64 = 5_000_000_000
    private static let parkedPauseDoublingsMax: UInt64 = 13
    private static let parkedMax = 200
    /// A failure is the second one if the try began so soon after the one before. How long it took does not count: a peer
    /// that hangs fails late.
    private static let secondTryNanoseconds: UInt64 = 2_000_000_000

    /// A new leader takes over postponed rows only if they are this recent, since the peer may have deleted older ones.
    private static let takeoverNanoseconds: Int64 = 60_000_000_000

    let peer: PeerContext
    /// Every change with a higher number was made while this node led.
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
        /// Until then writes wait that the peer has only when the copy is done: what is told beside it counts later.
        var countsFrom: UInt64 = 0
        var isTurnOfCopy = false
        var failures = 0
        var lastFailure: UInt64 = 0
        /// The log has heard of the peer; when it is unknown again, a person wants it to be told everything.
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
        /// The peer has everything up to here once it has the items.
        var position: Int64
        var copy: StoreCopy?
        var step = Step.news

        enum Step {
            case news
            case copyBegins
            case copy
            /// What the peer refused before; these are their changes.
            case parked([Int64])
            /// Only rows that the sender has postponed.
            case relay
            case idle
        }
    }

    /// Until the task is cancelled.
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
                logger.notice("peer \(address) is put off: \(error)")
                await pause(milliseconds: 1_000)
            }
        }
    }

    /// It is told everything, also what was deleted: nobody knows what it has.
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
        // A copy must hold all that earlier leaders did, which a node that was just elected may not have applied.
        _ = try await service.readBarrier(.linearizable, timeoutMilliseconds: Int(Self.pauseMillisecondsMax))
        let known = try await service.read { (reader) throws(StoreError) in
            try reader.peers().first { $0.address == address }
        }
        var sender = PeerSender(peer)
        guard let known else {
            // A new peer gets a copy of what was there. A copy shows no deletions, so the stream takes over where this
            // node began to lead. Earlier changes are not replayed: they could undo what the peer has done since.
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

    /// The items of the last moments before the peer's position, which the previous leader may have postponed.
    private func recentItems(through acked: Int64) async throws(ServiceError) -> [PushItem] {
        let (address, earliest) = (address, peer.nowNanoseconds() - Self.takeoverNanoseconds)
        return try await service.read { (reader) throws(StoreError) in
            let changes = try reader.changes(through: acked, limit: StoreReader.limitMax)
            let start = max(earliest, (changes.first?.atNanoseconds ?? 0) - 2 * PeerSender.relayDelayNanoseconds)
            let recent = changes.prefix { $0.atNanoseconds > start }.filter { $0.origin != nil }
            return try reader.pushItems(recent.reversed(), for: address)
        }
    }

    /// When nobody waits any more for what is written now.
    private var afterDeadline: UInt64 {
        clock.monotonicNanoseconds() + UInt64(options.quorumTimeoutMilliseconds + 1_000) * 1_000_000
    }

    private func step(_ progress: inout Progress) async throws(ServiceError) {
        let begun = watch.current.lastChange
        let start = clock.monotonicNanoseconds()
        let work = try await work(progress, nowNanoseconds: start)
        if case .idle = work.step {
            let (address, position, isNoted) = (address, progress.position, progress.isNoted)
            let relayWait = progress.sender.postponedWait.map { $0 / 1_000_000 + 1 }
            let parkedWait = progress.parkedAt > start ? Int64((progress.parkedAt - start) / 1_000_000) + 1 : nil
            let wait = [relayWait, parkedWait].compactMap(\.self).reduce(Self.idleMilliseconds, min)
            _ = await watch.wait(milliseconds: wait) { standing in
                standing.lastChange > position || (isNoted && standing.peers[address] == nil)
            }
            return
        }
        do throws(PeerFailure) {
            var parked = try await progress.sender.send(work.items)
            if let copy = progress.copy, copy.stage == .archived, work.copy?.stage == .memories {
                parked += try await progress.sender.repairAllTitles(asChange: copy.through)
            }
            if !work.items.isEmpty { health.succeeded(address) }
            if case .parked(let changes) = work.step {
                let unparked = Set(changes).subtracting(parked.map(\.change)).sorted()
                // Postponed rows go with any step, and may be refused for the first time.
                let fresh = parked.filter { !changes.contains($0.change) }
                if !unparked.isEmpty || !fresh.isEmpty {
                    notes.add(.init(address: address, parked: fresh, unparked: unparked))
                }
                return progress.parkedWereTold(!unparked.isEmpty, nowNanoseconds: clock.monotonicNanoseconds())
            }
            for item in parked {
                logger.warning("peer \(address) does not take \(item.kind) \(item.id): \(item.reason)")
            }
            if !parked.isEmpty { progress.parkedWereTold(true, nowNanoseconds: clock.monotonicNanoseconds()) }
            advance(&progress, work, parked, start: start)
        } catch {
            await failed(&progress, error, work, begun: begun, start: start)
        }
    }

    private func advance(_ progress: inout Progress, _ work: Work, _ parked: [ParkedItem], start: UInt64) {
        var isNews = false
        var countsFrom = progress.countsFrom
        switch work.step {
        case .news: isNews = true
        case .copyBegins: countsFrom = afterDeadline
        case .copy, .parked, .relay, .idle: break
        }
        let isCopying = progress.copy != nil
        (progress.position, progress.copy, progress.countsFrom) = (work.position, work.copy, countsFrom)
        progress.isTurnOfCopy = isNews
        progress.failures = 0
        progress.lastFailure = 0
        let counts = work.copy == nil || start >= countsFrom
        let rejected: [Int64] = parked.filter { PushRejection($0)?.isError == true }.map(\.change)
        if counts { watch.raise(address, acked: work.position, rejected: rejected) }
        notes.add(
            .init(
                address: address, acked: counts ? work.position : nil,
                copy: isCopying || work.copy != nil ? work.copy?.text ?? "" : nil, hasTaken: !work.items.isEmpty,
                parked: parked))
    }

    /// What to tell next, all of it as of one state of the store.
    private func work(_ progress: Progress, nowNanoseconds now: UInt64) async throws(ServiceError) -> Work {
        let (address, position, copy) = (address, progress.position, progress.copy)
        let isTurnOfCopy = progress.isTurnOfCopy
        let isTurnOfParked = copy == nil && now >= progress.parkedAt
        let isRelayDue = progress.sender.postponedWait == 0
        return try await service.read { (reader) throws(StoreError) in
            let page = try reader.changes(after: position, limit: Self.pageMax)
            if page.hasGap {
                // A copy that was not done begins again, and then nobody knows what the peer had.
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
            if isTurnOfParked {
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

    /// A page that is full may end inside an entry, and who waits for an entry waits for all of it.
    private static func wholeEntries(_ changes: [Change]) -> (changes: [Change], end: Int64) {
        guard let last = changes.last else { return ([], 0) }
        let index = Change.index(ofNumber: last.number)
        let end = Change.number(index: index + 1) - 1
        guard changes.count == pageMax else { return (changes, end) }
        let whole = changes.prefix { Change.index(ofNumber: $0.number) != index }
        guard let lastWhole = whole.last else { return (changes, last.number) }
        return (Array(whole), Change.number(index: Change.index(ofNumber: lastWhole.number) + 1) - 1)
    }

    /// - Parameters:
    ///   - begun: the newest change when the try began.
    ///   - start: when that was.
    private func failed(
        _ progress: inout Progress, _ failure: PeerFailure, _ work: Work, begun: Int64, start: UInt64
    ) async {
        guard !Task.isCancelled else { return }
        // A page of a copy that fails by itself must not hold up what is new, nor count against it.
        var isNews = false
        if case .news = work.step { isNews = true }
        if !isNews { progress.isTurnOfCopy = false }
        if case .parked = work.step {
            progress.parkedWereTold(false, nowNanoseconds: clock.monotonicNanoseconds())
        }
        if health.failed(address, reason: failure.description) {
            logger.notice("peer \(address) cannot be told: \(failure)")
        }
        // Like v0.6.3, a write is told "no" only after a second try.
        let isSecond = progress.failures > 0 && start < progress.lastFailure + Self.secondTryNanoseconds
        progress.failures += 1
        progress.lastFailure = clock.monotonicNanoseconds()
        if isSecond, isNews, options.quorumWrites > 1 {
            watch.raise(address, failed: begun)
            notes.add(.init(address: address, failed: begun))
        }
        await pause(milliseconds: Self.retryMilliseconds)
        guard isSecond else { return }
        // A write that waits for the peer ends the pause.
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
