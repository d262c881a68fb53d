import MnemeStore
import Service

/// A `MemoryService` for tests and simulators, which may omit the requirements that it does not model.
public protocol ServiceDouble: MemoryService {}

extension ServiceDouble {
    public func submit(
        _ envelope: CommandEnvelope, timeoutMilliseconds: Int, in turn: WriteTurn?
    ) async throws(ServiceError) -> Committed {
        try await submit(envelope, timeoutMilliseconds: timeoutMilliseconds)
    }

    public func admit(
        _ size: WriteSize, until deadline: ContinuousClock.Instant, for client: (any WaitingClient)?
    ) async throws(ServiceError) -> WriteTurn? {
        nil
    }

    public func isApplyHung() -> Bool { false }
    public func isReadable() -> Bool { true }
    public func lastLeaseChange() -> UInt64? { nil }
    public func lastLinkVersion() -> UInt64 { .max }
    public func clusterIdentity() -> UInt64 { 0 }
    public func fleet() -> FleetState? { nil }
    public func sites() -> Sites { Sites() }
    public func observeChanges(_ observer: @escaping @Sendable () -> Void) {}

    /// Runs `body` on the pinned read if there is one, and as an ordinary read otherwise.
    public func read<Result: Sendable>(
        _ context: ReadContext, in pinned: PinnedRead?,
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        guard let pinned else { return try await read(body) }
        do throws(StoreError) { return try pinned.read(body) } catch { throw .storage("\(error)") }
    }

    public func readIfIdle<Result: Sendable>(
        _ body: @Sendable (StoreReader) throws(StoreError) -> Result
    ) throws(ServiceError) -> Result? {
        nil
    }

    public func similarTitles(
        _ query: SimilarTitlesQuery, _ context: ReadContext
    ) async throws(ServiceError) -> [String] {
        try await read(context, in: nil) { (reader) throws(StoreError) in try reader.similarTitles(query) }
    }
}
