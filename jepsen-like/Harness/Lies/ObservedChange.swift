import Client
import Foundation
import HistoryCheckers
import JSON

/// A write of `ChangesWorkload`, as `Liar` recognizes it from its request.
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
        let effect: Effect = request.method == "DELETE" ? .remove : request.method == "PUT" ? .edit : .add
        switch (path.first, path.count) {
        case _ where request.method == "GET": return nil
        case ("memories", 1), ("remember", 1):
            guard area != "policies" else { return nil }
            (kind, self.effect, object) = (area == "governed" ? .approvals : .memories, .add, nil)
        case ("memories", 2): (kind, self.effect, object) = (.memories, effect, path[1])
        case ("links", 1): (kind, self.effect, object) = (.links, effect, body.text)
        case ("namespaces", 3) where path[1].contains("policies"):
            (kind, self.effect, object) = (.policies, effect, path[1])
        case ("pending", 3): (kind, self.effect, object) = (.approvals, path[2] == "reject" ? .remove : .edit, path[1])
        default: return nil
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
