import Logging
import Operations
import Service
import StateMachine

/// Fetches what a peer changed, as v0.6.3 nodes fetch from each other, and merges it.
///
/// One clock that ran ahead would hide all rows that follow, so the newest minutes are always read again. Apply ensures
/// that a peer's row does not override a deletion here.
package struct PeerCatchUp: Sendable {
    /// Rows that come into a peer late bear an earlier time.
    private static let overlapNanoseconds: Int64 = 300 * 1_000_000_000
    /// Everything is read again this often, for what came later still: imports keep their old times.
    private static let wholePause = Duration.seconds(86_400)
    /// What one entry of the log takes in; it may hold four times as many bytes.
    private static let proposalRowsMax = 500
    private static let proposalBytesMax = 1 << 20
    /// How far it has been read is noted in steps, so that the log does not grow by every look.
    private static let noteNanoseconds: Int64 = 60 * 1_000_000_000
    /// Added to the timeout of each request, since a page can be large.
    private static let pageMilliseconds: Int64 = 30_000

    private let peer: PeerContext

    package init(_ peer: PeerContext) { self.peer = peer }

    /// Until the task is cancelled.
    func run(_ options: FederationOptions, notes: PeerNotes, health: PeerHealth, logger: Logger) async {
        guard options.catchUpSeconds > 0 else { return }
        let address = peer.address
        var wholeAt = ContinuousClock.now
        var failures = 0
        await pause(seconds: options.firstCatchUpSeconds)
        while !Task.isCancelled {
            let isWhole = ContinuousClock.now - wholeAt > Self.wholePause
            if isWhole { wholeAt = .now }
            do throws(PeerFailure) {
                let result = try await pass(fromBeginning: isWhole) { health.pulled(address, rows: $0) }
                if let warning = result.warning { logger.warning("peer \(address) \(warning)") }
                if let through = result.through { notes.add(.init(address: address, pulledThrough: through)) }
                failures = 0
            } catch {
                guard !Task.isCancelled else { return }
                health.pullFailed(address)
                failures += 1
                // The first of a row, and then ever more rarely.
                if failures.nonzeroBitCount == 1 { logger.notice("peer \(address) cannot be read: \(error)") }
            }
            await pause(seconds: options.catchUpSeconds)
        }
    }

    private func pause(seconds: Int64) async {
        do { try await Task.sleep(for: .seconds(seconds)) } catch { return }
    }

    /// Reads and merges all pages.
    /// - Parameter merged: called after each page with the number of rows that were proposed.
    /// - Returns: the position from which the next pass should read, if it has moved enough to be persisted.
    @discardableResult
    package func pass(
        fromBeginning: Bool, merged: (Int) -> Void = { _ in }
    ) async throws(PeerFailure) -> (through: String?, warning: String?) {
        var state = try await persisted()
        let known = state?.pulledThrough.flatMap { Timestamp.parse($0) }
        var newest = known
        var pages = PeerPages(
            peer.client, sender: peer.sender, since: fromBeginning ? nil : state?.pulledThrough,
            extraMilliseconds: Self.pageMilliseconds)
        while let page = try await pages.next() {
            merged(try await merge(page, acked: state?.acked ?? 0))
            if let instant = page.latest.flatMap({ Timestamp.parse($0) }) { newest = max(newest ?? instant, instant) }
            state = try await persisted()
        }
        guard let newest else { return (nil, pages.warning) }
        // A time that lies ahead of this clock is not believed.
        let through = min(newest, peer.nowNanoseconds() - Self.overlapNanoseconds)
        // While much is written it is noted in steps; what has come to rest is noted whole, or it would be read for ever.
        let step = known.map { Timestamp.difference(through, $0) }
        let isClose = step.map { $0 == 0 || ((0..<Self.noteNanoseconds).contains($0) && through < newest) } ?? false
        return (isClose ? nil : Timestamp.text(nanoseconds: through), pages.warning)
    }

    private func persisted() async throws(PeerFailure) -> Peer? {
        try await peer.read { [address = peer.address] (reader) throws(StoreError) in
            try reader.peers().first { $0.address == address }
        }
    }

    /// Proposes the rows that would change something.
    /// - Parameter acked: the last change that the peer had received when it was asked. Its row of a memory that was
    ///   archived here since is ignored, however late its time: v0.6.3 gives a restored row the time of arrival.
    /// - Returns: how many rows were proposed.
    @discardableResult
    func merge(_ page: PeerPages.Page, acked: Int64) async throws(PeerFailure) -> Int {
        let now = peer.nowNanoseconds()
        let at = Timestamp.text(nanoseconds: now)
        let news = try await peer.read { (reader) throws(StoreError) -> [Memory] in
            let news = try reader.news(among: page.rows, now: at)
            guard !news.isEmpty else { return [] }
            let archived = try reader.archivedIDs(afterChange: acked)
            return news.filter { !archived.contains($0.id) }
        }
        var rest = news[...]
        while !rest.isEmpty {
            var bytes = 0
            let part = rest.prefix(Self.proposalRowsMax).prefix { memory in
                let size = memory.content.utf8.count + memory.metadata.utf8.count
                defer { bytes += size }
                return bytes == 0 || bytes + size <= Self.proposalBytesMax
            }
            var command = PushCommand(sender: peer.address, origin: peer.address, at: at)
            command.memories = part.map { ImportedMemory($0) }
            if peer.service.featureLevel() >= FeatureLevel.integrity, let storeID = page.storeID,
                Validation.agentID(storeID) == nil
            {
                let ids = Set(part.map(\.id))
                command.storeID = storeID
                command.revivalTimes = Array(page.revivals.filter { ids.contains($0.id) }.prefix(part.count))
            }
            do throws(ServiceError) {
                _ = try await peer.service.submit(
                    CommandEnvelope(timeNanoseconds: now, command: .push(command)), timeoutMilliseconds: 10_000)
            } catch {
                throw PeerFailure(description: "its rows cannot be written here: \(error)")
            }
            rest = rest.dropFirst(part.count)
        }
        return news.count
    }
}
