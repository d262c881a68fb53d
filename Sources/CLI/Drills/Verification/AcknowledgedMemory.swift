import Client
import ClusterTools

/// A write that a node acknowledged, and that must therefore never be lost.
///
/// The record holds the data needed to verify the write later and to resend the same request.
public struct AcknowledgedMemory: Hashable, Sendable {
    public var id: String
    public var namespace: String
    public var title: String
    public var content: String
    public var idempotencyKey: String
    /// The row's version in the acknowledgement, if the node sent one. The version changes only when the row is written
    /// again, so it reveals a write that was applied twice.
    public var entityTag: String?
    /// The node that acknowledged the write.
    public var endpoint: Endpoint

    public init(
        id: String, namespace: String, title: String, content: String, idempotencyKey: String, entityTag: String?,
        endpoint: Endpoint
    ) {
        self.id = id
        self.namespace = namespace
        self.title = title
        self.content = content
        self.idempotencyKey = idempotencyKey
        self.entityTag = entityTag
        self.endpoint = endpoint
    }

    /// Creates the record from a store request and the node's receipt for it.
    public init(receipt: StoreReceipt, request: StoreRequest) {
        self.init(
            id: receipt.id, namespace: receipt.namespace, title: request.title, content: request.content,
            idempotencyKey: receipt.idempotencyKey, entityTag: receipt.entityTag, endpoint: receipt.endpoint)
    }
}
