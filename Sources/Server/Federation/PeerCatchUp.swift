import Logging
import MnemeStore
import Operations
import Retry
import Service

/// Pulls a peer's changes from `GET /sync/since` and merges them, as ai-memory v0.6.3 nodes do with each other.
///
/// Pulling is driven by timestamps, so one row from a fast clock would hide all later rows. Each pass therefore reads
/// the last few minutes again. The state machine ensures that a pulled row does not undo a local deletion.
package struct PeerCatchUp: Sendable {
    /// The period that every pass reads again. Rows that reach a peer late still carry their earlier timestamp.
    private static let overlapNanoseconds: Int64 = 300 * 1_000_000_000
    /// The interval between full passes, which find rows older than the overlap. Imported rows keep their old
    /// timestamps, for example.
    private static let fullPassInterval = Duration.seconds(86_400)
    /// The row and byte limits of one proposal. A log entry can hold four times as many bytes.
    private static let proposalRowsMax = 500
    private static let proposalBytesMax = 1 << 20
    /// The minimum advance of the pull position that is worth persisting, so that not every pass adds a log entry.
    private static let checkpointNanoseconds: Int64 = 60 * 1_000_000_000
    /// Added to the timeout of each request, since a page can be large.
    private static let pageMilliseconds: Int64 = 30_000

    private let peer: PeerContext

    package init(_ peer: PeerContext) { self.peer = peer }

    /// Pulls from the peer at the configured interval until the task is cancelled.
    func run(_ options: FederationOptions, recorder: PeerProgressRecorder, health: PeerHealth, logger: Logger) async {
        guard options.catchUpSeconds > 0 else { return }
        let address = peer.address
        var lastFullPass = ContinuousClock.now
        var failures = 0
        var hasExplained = false
        await Task.pause(for: .seconds(options.firstCatchUpSeconds))
        while !Task.isCancelled {
            let isFullPass = ContinuousClock.now - lastFullPass > Self.fullPassInterval
            if isFullPass { lastFullPass = .now }
            do throws(PeerFailure) {
                let result = try await pass(fromBeginning: isFullPass) { health.pulled(address, rows: $0) }
                if let warning = result.warning { logger.warning("peer \(address) \(warning)") }
                if let through = result.through { recorder.add(.init(address: address, pulledThrough: through)) }
                failures = 0
                if !hasExplained, peer.client.kind.isMneme {
                    hasExplained = true
                    explainOneWayLink(logger)
                }
            } catch {
                guard !Task.isCancelled else { return }
                health.pullFailed(address)
                failures += 1
                // Log only the 1st, 2nd, 4th, 8th, ... consecutive failure.
                if failures.nonzeroBitCount == 1 { logger.notice("cannot pull from peer \(address): \(error)") }
            }
            await Task.pause(for: .seconds(options.catchUpSeconds))
        }
    }

    /// A store without an id has no peers. Whether any other store names this one is unknown.
    private func explainOneWayLink(_ logger: Logger) {
        let hasNoPeers = peer.client.kind.storeID == nil
        logger.log(
            level: hasNoPeers ? .warning : .notice,
            """
            peer \(peer.address) is a Mneme store\(hasNoPeers ? " without peers" : ""): its corrections and removals \
            arrive here only if it names this store in its own --quorum-peers
            """)
    }

    /// Reads and merges all pages.
    /// - Parameter merged: called after each page with the number of rows that were proposed.
    /// - Returns: the position from which the next pass should read, if it has moved enough to be persisted.
    @discardableResult
    package func pass(
        fromBeginning: Bool, merged: (Int) -> Void = { _ in }
    ) async throws(PeerFailure) -> (through: String?, warning: String?) {
        var state = try await persistedState()
        let known = state?.pulledThrough.flatMap { Timestamp.parse($0) }
        var newest = known
        var pages = PeerPageReader(
            peer.client, sender: peer.sender, since: fromBeginning ? nil : state?.pulledThrough,
            extraMilliseconds: Self.pageMilliseconds)
        while let page = try await pages.next() {
            merged(try await merge(withoutRefusedRows(page), acked: state?.acked ?? 0))
            if let first = page.refusals.first {
                peer.notice("refused \(page.refusals.count) invalid rows of peer \(peer.address), such as \(first)")
            }
            if let instant = page.latest.flatMap({ Timestamp.parse($0) }) { newest = max(newest ?? instant, instant) }
            state = try await persistedState()
        }
        if peer.client.kind == .legacy,
            try await !peer.read({ reader throws(StoreError) in try reader.hasLegacyPeer() })
        {
            try await commit(PushCommand(sender: peer.address, at: Timestamp.text(nanoseconds: peer.nowNanoseconds())))
        }
        guard let newest else { return (nil, pages.warning) }
        // Cap the position by the local clock, because a peer's timestamp may lie in the future.
        let through = min(newest, peer.nowNanoseconds() - Self.overlapNanoseconds)
        // While the peer is busy, persist the position only in large steps. Once it has caught up with the newest row,
        // persist it exactly, or the last rows would be read again forever.
        let step = known.map { Timestamp.difference(through, $0) }
        let isClose =
            step.map { $0 == 0 || ((0..<Self.checkpointNanoseconds).contains($0) && through < newest) } ?? false
        return (isClose ? nil : Timestamp.text(nanoseconds: through), pages.warning)
    }

    private func persistedState() async throws(PeerFailure) -> Peer? {
        try await peer.read { [address = peer.address] (reader) throws(StoreError) in
            try reader.peers().first { $0.address == address }
        }
    }

    private func commit(_ command: PushCommand) async throws(PeerFailure) {
        let now = Timestamp.parse(command.at) ?? peer.nowNanoseconds()
        do throws(ServiceError) { try await peer.service.commit(.push(command), atNanoseconds: now) } catch {
            throw PeerFailure(description: "cannot write the peer's rows to this store: \(error)")
        }
    }

    /// Keeps the texts of erased and purged memories out of the log, and has their removals sent again.
    private func withoutRefusedRows(_ page: PeerPageReader.Page) async throws(PeerFailure) -> PeerPageReader.Page {
        guard peer.client.kind.isMneme else { return page }
        let refused = try await peer.read { reader throws(StoreError) in
            try reader.refusedRows(among: page.rows, revivals: page.revivals)
        }
        if refused.isEmpty { return page }
        let at = Timestamp.text(nanoseconds: peer.nowNanoseconds())
        var command = PushCommand(sender: peer.address, origin: peer.address, at: at)
        // The id only marks the sender as a Mneme store, and one without peers gives none.
        command.storeID = page.storeID.flatMap { Validation.agentID($0) == nil ? $0 : nil } ?? "unknown"
        command.revivalTimes = Array(refused.prefix(CommandLimits.idsMax))
        try await commit(command)
        let ids = Set(refused.map(\.id))
        var rest = page
        rest.rows.removeAll { ids.contains($0.id) }
        return rest
    }

    /// Proposes the rows that would change something.
    /// - Parameter acked: The last change that the peer had acknowledged when the page was requested. If a memory was
    ///   archived here after that change, the peer's row is ignored whatever its timestamp, because v0.6.3 stamps a
    ///   restored row with its arrival time.
    /// - Returns: how many rows were proposed.
    @discardableResult
    func merge(_ page: PeerPageReader.Page, acked: Int64) async throws(PeerFailure) -> Int {
        let now = peer.nowNanoseconds()
        let at = Timestamp.text(nanoseconds: now)
        let rows = try await peer.read { (reader) throws(StoreError) -> [Memory] in
            let rows = try reader.rowsToMerge(among: page.rows, now: at)
            guard !rows.isEmpty else { return [] }
            let archived = try reader.archivedIDs(afterChange: acked)
            return rows.filter { !archived.contains($0.id) }
        }
        var rest = rows[...]
        while !rest.isEmpty {
            var bytes = 0
            let part = rest.prefix(Self.proposalRowsMax).prefix { memory in
                let size = memory.content.utf8.count + memory.metadata.utf8.count
                defer { bytes += size }
                return bytes == 0 || bytes + size <= Self.proposalBytesMax
            }
            var command = PushCommand(sender: peer.address, origin: peer.address, at: at)
            command.memories = part.map { ImportedMemory($0) }
            if let storeID = page.storeID, Validation.agentID(storeID) == nil {
                let ids = Set(part.map(\.id))
                command.storeID = storeID
                command.revivalTimes = Array(page.revivals.filter { ids.contains($0.id) }.prefix(part.count))
                command.revivalTimes += page.versions.filter { ids.contains($0.id) }.flatMap(\.presenceTimes)
            }
            try await commit(command)
            rest = rest.dropFirst(part.count)
        }
        guard !rows.isEmpty else { return 0 }
        // A rename among these rows may have freed the title of one that changed nothing before.
        let proposed = Set(rows.map(\.id))
        var remainder = page
        remainder.rows.removeAll { proposed.contains($0.id) }
        return rows.count + (try await merge(remainder, acked: acked))
    }
}
