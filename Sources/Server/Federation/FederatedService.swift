import MnemeStore
import Service

/// A `MemoryService` that responds to a write only after a quorum of federation peers has received it.
///
/// The wrapper only adds the wait after the commit. It never delays or blocks the commit itself.
struct FederatedService<Base: MemoryService>: MemoryService {
    let base: Base
    let gate: QuorumGate

    func isApplyHung() -> Bool { base.isApplyHung() }
    func isReadable() -> Bool { base.isReadable() }

    func admit(
        _ size: WriteSize, until deadline: ContinuousClock.Instant, for client: (any WaitingClient)?
    ) async throws(ServiceError) -> WriteTurn? {
        try await base.admit(size, until: deadline, for: client)
    }

    func submit(_ envelope: CommandEnvelope, timeoutMilliseconds: Int) async throws(ServiceError) -> Committed {
        try await submit(envelope, timeoutMilliseconds: timeoutMilliseconds, in: nil)
    }

    func submit(
        _ envelope: CommandEnvelope, timeoutMilliseconds: Int, in turn: WriteTurn?
    ) async throws(ServiceError) -> Committed {
        var committed = try await base.submit(envelope, timeoutMilliseconds: timeoutMilliseconds, in: turn)
        if envelope.command.waitsForPeers, committed.outcome.isPushedToPeers {
            committed.quorum = await gate.wait(forIndex: await firstIndex(of: envelope, committed))
        }
        return committed
    }

    /// Returns the log index to wait for. A retried request changes nothing, so it waits for the entry of its first
    /// attempt.
    private func firstIndex(of envelope: CommandEnvelope, _ committed: Committed) async -> UInt64 {
        guard envelope.idempotency != nil, gate.options.quorumWrites > 1 else { return committed.index }
        // The write is committed, so a failed read must not fail it. It then waits for the newest change.
        let first = try? await base.read { (reader) throws(StoreError) in try reader.firstIndex(of: envelope) }
        return first ?? committed.index
    }

    func featureLevel() -> UInt16 { base.featureLevel() }
    func clusterIdentity() -> UInt64 { base.clusterIdentity() }
    func observeChanges(_ observer: @escaping @Sendable () -> Void) { base.observeChanges(observer) }
    func lastLeaseChange() -> UInt64? { base.lastLeaseChange() }
    func lastLinkVersion() -> UInt64 { base.lastLinkVersion() }
    func keyRing() -> KeyRing { base.keyRing() }
    func fleet() -> FleetState? { base.fleet() }
    func sites() -> Sites { base.sites() }
    func recentDigests() -> [RecentDigests.Entry] { base.recentDigests() }
    func enqueueTouch(ids: [String], by recaller: RecallCaller, mayWait: Bool) {
        base.enqueueTouch(ids: ids, by: recaller, mayWait: mayWait)
    }
    func readBarrier(
        _ consistency: Consistency, timeoutMilliseconds: Int
    ) async throws(ServiceError) -> ReadStamp {
        try await base.readBarrier(consistency, timeoutMilliseconds: timeoutMilliseconds)
    }
    func read<Result: Sendable>(
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        try await base.read(body)
    }
    func read<Result: Sendable>(
        _ context: ReadContext, in pinned: PinnedRead?,
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        try await base.read(context, in: pinned, body)
    }
    func readIfIdle<Result: Sendable>(
        _ body: @Sendable (StoreReader) throws(StoreError) -> Result
    ) throws(ServiceError) -> Result? {
        try base.readIfIdle(body)
    }
    func similarTitles(_ query: SimilarTitlesQuery, _ context: ReadContext) async throws(ServiceError) -> [String] {
        try await base.similarTitles(query, context)
    }
    func mayHaveTitle(_ start: TitleStart) -> Bool { base.mayHaveTitle(start) }
    func status() async -> NodeStatus { await base.status() }
    func metricsText() async -> String { await base.metricsText() }
}
