import MnemeStore
import Service

/// The dependencies for pushing to and pulling from one peer. The federation simulator supplies its own transport and
/// clock.
package struct PeerContext: Sendable {
    let address: String
    let client: PeerClient
    /// `sender_agent_id` of this node.
    let sender: String
    let service: any MemoryService
    /// Identifies this cluster to other Mneme stores.
    let storeID: @Sendable () -> String?
    let nowNanoseconds: @Sendable () -> Int64
    /// Writes a line to the node's log.
    let notice: @Sendable (String) -> Void

    package init(
        address: String, client: PeerClient, sender: String, service: any MemoryService,
        storeID: @escaping @Sendable () -> String?, nowNanoseconds: @escaping @Sendable () -> Int64,
        notice: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        self.address = address
        self.client = client
        self.sender = sender
        self.service = service
        self.storeID = storeID
        self.nowNanoseconds = nowNanoseconds
        self.notice = notice
    }

    /// Reads the local store. A failure aborts the current push or pull, which is retried later.
    func read<Result: Sendable>(
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(PeerFailure) -> Result {
        do throws(ServiceError) { return try await service.read(body) } catch {
            throw PeerFailure(description: "cannot read the local store: \(error)")
        }
    }
}
