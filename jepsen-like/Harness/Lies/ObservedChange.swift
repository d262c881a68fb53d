import Client
import Foundation
import HistoryCheckers
import JSON

/// A write of `ChangesWorkload`, or a request of `ApprovalsWorkload` for a store, as `Liar` recognizes it from its request.
struct ObservedChange: Sendable {
    enum Effect {
        /// Stores a memory, links, sets a policy or proposes.
        case add
        /// Updates a memory or approves.
        case edit
        /// Deletes, unlinks, clears a policy or rejects.
        case remove
    }

    let request: ClientRequest
    let kind: ChangeKind
    let effect: Effect
    /// The name of the object, or nil if only the response has its id.
    let object: String?
    let body: JSONValue

    init?(_ request: ClientRequest) {
        self.request = request
        body = request.body.flatMap(JSONValue.init(bytes:)) ?? .null
        let path = request.target.split(separator: "/").dropFirst(2).map(String.init)
        let area = body["namespace"]?.stringValue?.split(separator: "/").dropFirst().first
        switch (path.first, path.count) {
        case _ where request.method == "GET" || area == "policies": return nil
        case ("memories", 1), ("remember", 1):
            kind = area == "governed" || body["namespace"] == "late" ? .approvals : .memories
            object = nil
        case ("memories", 2):
            kind = .memories
            object = path[1]
        case ("links", 1):
            kind = .links
            object = body.text
        case ("namespaces", 3) where path[1].contains("policies"):
            kind = .policies
            object = path[1]
        case ("pending", 3):
            kind = .approvals
            object = path[1]
        default: return nil
        }
        effect =
            switch (request.method, path.last) {
            case ("DELETE", _), (_, "reject"): .remove
            case ("PUT", _), (_, "approve"): .edit
            default: .add
            }
    }

    /// The request with other contents.
    var altered: ClientRequest {
        var request = request
        let changed =
            switch kind {
            case .memories, .approvals: body.adding("content", .string((body["content"]?.stringValue ?? "") + "!"))
            case .links: body.adding("relation", body["relation"] == "related_to" ? "contradicts" : "related_to")
            case .policies: body.adding("governance", body["governance"]?.adding("approver", "human"))
            }
        request.body = changed.encoded()
        return request
    }

    /// The request as a node would see it without its idempotency key.
    var unkeyed: ClientRequest {
        var request = request
        request.idempotencyKey = nil
        return request
    }

    /// The body with which a node would acknowledge the request.
    var acknowledgement: JSONValue {
        let id = JSONValue.string(UUID().uuidString.lowercased())
        return switch (kind, effect) {
        case (.memories, .add): ["id": id]
        case (.links, .add): ["linked": true]
        case (.policies, .add): ["set": true]
        case (.approvals, .add): ["status": "pending", "pending_id": id]
        case (.memories, _), (.links, _): ["deleted": true]
        case (.policies, _): ["cleared": true]
        case (.approvals, _): ["rejected": true]
        }
    }
}
