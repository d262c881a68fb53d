import APICodec
import HTTPServer
import JSON
import Operations

/// The routes that change and check the cluster's embedding model, and the `model` field of the node status.
enum ModelRoutes {
    static let all: [Route] = [
        Route(
            "PUT", "/cluster/v1/model", .admin, use, optionHeaders: .idempotency, id: "useModel", tag: .node,
            summary: "Change the cluster's embedding model",
            body: Shape.object([
                "name": .text, "force?": .flag.described("Proceed even if some members lack the model's files."),
                "endpoint?": .text.described("The URL of an OpenAI-compatible API that serves the model."),
            ]).adding(Shapes.endpointSettings), responses: [200: Shapes.modelChange, 202: Shapes.modelChange],
            traits: [.changesSettings]),
        Route(
            "DELETE", "/cluster/v1/model", .admin, clear, optionHeaders: .idempotency, id: "clearModel", tag: .node,
            summary: "Let each node's own settings choose its embedding model", responses: [200: ["cleared": .flag]],
            traits: [.changesSettings]),
        Route(
            "GET", "/cluster/v1/model", .monitor, check, optionHeaders: .ignored, id: "checkModel", tag: .node,
            summary: "Check the embedding endpoint, and list the texts that it refused",
            responses: [200: Shape.modelStatus]),
    ]

    private static func use(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        let name = try fields.requiredText("name")
        let isForced = try fields.optionalBool("force") ?? false
        let found: Stamped<ModelChange>
        if let endpoint = try fields.optionalText("endpoint") {
            var model = ExternalModel(endpoint: endpoint, name: name)
            model.queryPrefix = try fields.optionalText("query_prefix") ?? ""
            model.documentPrefix = try fields.optionalText("document_prefix") ?? ""
            model.inputBytesMax = try fields.optionalUnsigned("max_input_bytes") ?? model.inputBytesMax
            found = try await call.admin.useModel(model, call.caller)
        } else if let setting = Shapes.endpointSettings.names.first(where: { fields.present($0) != nil }) {
            throw APIFailure.badRequest("\(setting) applies only to an external model; also give its endpoint")
        } else {
            found = try await call.admin.useModel(name, isForced: isForced, call.caller)
        }
        let change = found.value
        return found.response(
            change.isInProgress ? 202 : 200,
            [
                "model": .string(change.tag), "state": change.isInProgress ? "under way" : "done",
                "warning": .nullable(change.warning),
            ])
    }

    private static func clear(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let found = try await call.admin.clearModel(call.caller)
        return found.response(200, ["cleared": .bool(found.value)])
    }

    private static func check(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        await call.admin.checkExternalModels(call.caller)
        var external = [JSONValue]()
        for embedder in call.admin.externalModels {
            let refused = try await call.admin.refusedTexts(of: embedder.model.tag, call.caller)
            external.append(
                document(embedder).adding("refused_count", .integer(Int64(refused.count)))
                    .adding("refused", .array(refused.texts.map { document($0) })))
        }
        let status = await call.admin.status(call.caller)
        return APIResponse(200, document(status, call).adding("external", .array(external)), at: nil)
    }

    private static func document(_ embedder: ExternalEmbedder) -> JSONValue {
        let model = embedder.model
        return [
            "dimensions": .integer(Int64(model.vectorModel.dimension)),
            "document_prefix": .string(model.documentPrefix),
            "endpoint": .string(model.endpoint), "max_input_bytes": .integer(Int64(model.inputBytesMax)),
            "model": .string(model.tag), "name": .string(model.name), "problem": .nullable(embedder.health.problem),
            "query_prefix": .string(model.queryPrefix),
        ]
    }

    private static func document(_ text: RefusedText) -> JSONValue {
        switch text {
        case .memory(let id): ["id": .string(id)]
        case .record(let space, let key): ["key": .string(key), "space": .strings(space.labels)]
        }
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
            "external": .array(call.admin.externalModels.map { document($0) }),
            "hint": .nullable(call.operations.modelHint),
            "next": .nullable(status.models.next), "next_vectors": status.nextVectors.map(NodeRoutes.document) ?? .null,
            "nodes": .array(nodes), "warnings": .strings(status.modelWarnings),
        ]
    }
}

private enum Shapes {
    static let endpointSettings: Shape = [
        "query_prefix?": .text, "document_prefix?": .text,
        "max_input_bytes?": .count.described("Longer texts are sent in pieces. The default is 1024."),
    ]

    static let modelChange = Shape.object([
        "model": .text, "state": .choice(["done", "under way"]), "warning": .text.orNull,
    ]).named("ModelChange")
}
