import Service
/// A cluster that is one peer among stores of v0.6.3: its writes are answered when enough of them have them.
///
/// This wrapper adds only the waiting. It never comes between a write and the log.
import StateMachine

struct FederatedService<Base: MemoryService>: MemoryService {
    let base: Base
    let gate: QuorumGate
    private let begun = ContinuousClock.now
    /// A cluster that begins reaches the level of the stream as soon as it has a leader.
    private static var beginning: Duration { .seconds(5) }

    func submit(
        _ envelope: CommandEnvelope, timeoutMilliseconds: Int
    ) async throws(ServiceError) -> Committed {
        var committed = try await base.submit(envelope, timeoutMilliseconds: timeoutMilliseconds)
        if envelope.command.waitsForPeers, committed.outcome.isToldToPeers, canTellPeers {
            committed.quorum = await gate.wait(forIndex: await firstIndex(of: envelope, committed))
        }
        return committed
    }

    /// A repeated request changes nothing, so it waits for the entry of its first attempt.
    private func firstIndex(of envelope: CommandEnvelope, _ committed: Committed) async -> UInt64 {
        guard envelope.idempotency != nil, gate.options.quorumWrites > 1 else { return committed.index }
        // The write is committed, so a failed read must not fail it. It then waits for the newest change.
        let first = try? await base.read { (reader) throws(StoreError) in try reader.firstIndex(of: envelope) }
        return first ?? committed.index
    }

    /// Below that level there is no stream to tell them from: peers wait until every member runs this build, and no write
    /// waits for them.
    private var canTellPeers: Bool {
        featureLevel() >= FeatureLevel.changes || ContinuousClock.now - begun < Self.beginning
    }

    func featureLevel() -> UInt16 { base.featureLevel() }
    func keyRing() -> KeyRing { base.keyRing() }
    func recentDigests() -> [RecentDigests.Entry] { base.recentDigests() }
    func enqueueTouch(ids: [String], by recaller: Recaller) { base.enqueueTouch(ids: ids, by: recaller) }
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
        _ turn: ReadTurn, in pinned: PinnedRead?, _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        try await base.read(turn, in: pinned, body)
    }
    func readIfIdle<Result: Sendable>(
        _ body: @Sendable (StoreReader) throws(StoreError) -> Result
    ) throws(ServiceError) -> Result? {
        try base.readIfIdle(body)
    }
    func readHintIfIdle<Result: Sendable>(
        _ body: @Sendable (StoreReader) throws(StoreError) -> Result
    ) throws(ServiceError) -> Result? {
        try base.readHintIfIdle(body)
    }
    func status() async -> NodeStatus { await base.status() }
    func metricsText() async -> String { await base.metricsText() }
}
