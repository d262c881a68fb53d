import APICodec
import HTTPServer
import JSON
import Operations

/// The route that changes the cluster's embedding model, and the `model` field of the node status.
enum ModelRoutes {
    static let all = [Route("PUT", "/cluster/v1/model", .admin, use, optionHeaders: .idempotency)]

    private static func use(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(body: ["name", "force"], needsBody: true)
        let found = try await call.operations.useModel(
            fields.requiredText("name"), isForced: fields.optionalBool("force") ?? false, call.caller)
        let change = found.value
        return found.response(
            change.isInProgress ? 202 : 200,
            [
                "model": .string(change.tag), "state": change.isInProgress ? "under way" : "done",
                "warning": .nullable(change.warning),
            ])
    }

    static func document(_ status: NodeStatus, _ call: RouteCall) -> JSONValue {
        let nodes = status.members.map { member -> JSONValue in
            let reported = status.models.nodes[member.id]
            return [
                "files": .strings(reported?.files ?? []), "id": .number(member.id),
                "loaded": .strings(reported?.loaded ?? []),
            ]
        }
        return [
            "answering": .nullable(call.operations.vectorModel?.tag), "current": .nullable(status.models.current),
            "hint": .nullable(call.operations.modelHint),
            "next": .nullable(status.models.next), "next_vectors": status.nextVectors.map(NodeRoutes.document) ?? .null,
            "nodes": .array(nodes), "warnings": .strings(status.modelWarnings),
        ]
    }
}
