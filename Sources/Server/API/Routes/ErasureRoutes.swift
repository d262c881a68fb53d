import APICodec
import HTTPServer
import JSON
import Operations

/// The routes that erase a memory or records, and report the progress of erasures.
enum ErasureRoutes {
    static let all: [Route] = [
        Route(
            "POST", "/api/v2/memories/{id}/erase", .admin, erase, optionHeaders: .idempotency, id: "eraseMemory",
            tag: .lifecycle, summary: "Remove a memory's text from the files of all nodes",
            body: ["wait_ms?": Shapes.wait, "more?": Shapes.more],
            responses: [200: Shapes.erasure, 202: Shapes.erasure],
            traits: [.optionalBody]
        ).servingSubtreeAdministrators(),
        Route(
            "POST", "/api/v2/erase", .admin, eraseRecords, optionHeaders: .idempotency, id: "eraseRecords",
            tag: .lifecycle, summary: "Remove records from the files of all nodes",
            body: [
                "space?": .texts, "prefix?": .texts.described("Instead of space: this space and all below it."),
                "key?": .text.described("Only the records with this key."), "wait_ms?": Shapes.wait,
                "labels?": .flag.described("Also erase the last label of prefix, and those below it."),
                "more?": Shapes.more,
            ], responses: [200: Shapes.erasure, 202: Shapes.erasure]
        ).servingSubtreeAdministrators(),
        Route(
            "GET", "/api/v2/erasable", .admin, listErasable, id: "listErasable",
            tag: .lifecycle,
            summary: "List the ids that can be erased in a namespace and below it", query: ["namespace": .text],
            responses: [200: Shapes.erasable]
        ).servingSubtreeAdministrators(),
        Route(
            "GET", "/api/v2/erasures", .admin, list, id: "listErasures", tag: .lifecycle,
            summary: "List the most recent erasures with their progress",
            responses: [200: ["erasures": .list(Shapes.erasure)]]),
        Route(
            "GET", "/api/v2/erased", .admin, listErased, id: "listErased", tag: .lifecycle,
            summary: "List all remembered erasures, to repeat them after a restore",
            responses: [
                200: [
                    "erasures": .list([
                        "at": .text, "id": .text.described("Of a memory or request, or `(records)` and a hash."),
                    ])
                ]
            ]),
        Route(
            "GET", "/api/v2/erasures/{erasure}", .admin, get, id: "getErasure",
            tag: .lifecycle,
            summary: "Get the progress of an erasure", responses: [200: Shapes.erasure]
        ).servingSubtreeAdministrators(),
    ]

    static let waitMillisecondsDefault = 2_000
    static let waitMillisecondsMax = 30_000

    private static func erase(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields()
        let found = try await call.operations.erase(
            id: call.parameter, waitMilliseconds: wait(fields.optionalUnsigned("wait_ms")),
            hasMore: fields.optionalBool("more") ?? false, call.caller)
        return found.response(found.value.isComplete ? 200 : 202, document(found.value))
    }

    private static func eraseRecords(_ call: RouteCall) async throws -> APIResponse {
        guard try call.request.headers.existenceCondition() == nil else {
            throw APIFailure.badRequest("an erasure of records takes no If-Match or If-None-Match; nothing was erased")
        }
        let fields = try RecordRoutes.fields(call, exempt: RecordRoutes.storedNames(call))
        try fields.refuseNull("key")
        try fields.allow(["space", "prefix", "key", "labels", "wait_ms", "more"])
        var selection = try fields.removedSelection()
        let labels = try fields.flag("labels") ?? false
        if labels, try fields.text("key") != nil || !selection.isPrefix {
            throw fields.failure("labels", "needs a prefix and no key, because other records would keep the labels")
        }
        if let key = try fields.text("key") {
            guard key.utf8.count <= RecordLimits.nameBytesMax else {
                throw fields.failure("key", "must have at most \(RecordLimits.nameBytesMax) bytes")
            }
            selection = RecordSelection(
                selection.space, isPrefix: selection.isPrefix, keyFrom: key, keyBefore: key + "\0")
        }
        let found = try await call.operations.erase(
            selection, key: fields.text("key"), includingLabels: labels,
            waitMilliseconds: wait(fields.count("wait_ms")), hasMore: fields.flag("more") ?? false, call.caller)
        return found.response(found.value.isComplete ? 200 : 202, document(found.value))
    }

    private static func wait(_ milliseconds: Int?) throws(APIFailure) -> Int {
        guard milliseconds ?? 0 <= waitMillisecondsMax else {
            throw .badRequest("wait_ms must be at most \(waitMillisecondsMax), so nothing was erased")
        }
        return milliseconds ?? waitMillisecondsDefault
    }

    private static func listErasable(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let found = try await call.operations.erasableIDs(in: call.query.text("namespace") ?? "", call.caller)
        let value = found.value
        let lists: JSONValue = [
            "ids": .strings(value.ids), "moved": .strings(value.moved), "derived": .strings(value.derived),
            "copies": .strings(value.copies), "similar_namespaces": .strings(value.similar.namespaces),
            "similar_spaces": .array(value.similar.spaces.map { .strings($0.labels) }),
            "user_spaces": .array(value.similar.userSpaces.map { .strings($0.labels) }),
        ]
        let sizes = value.similar.sizes.map {
            ["spaces": .count($0.spaces), "records": .count($0.records)] as JSONValue
        }
        let document = lists.adding("similar_sizes", sizes.isEmpty ? nil : .array(sizes)).adding(
            "label_shards", value.labelShards.map { .strings($0) })
        return found.response(200, document.adding("warning", value.warning.map(JSONValue.string)))
    }

    private static func list(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let found = try await call.operations.erasures(call.caller)
        return found.response(200, ["erasures": .array(found.value.map(document))])
    }

    private static func listErased(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let found = try await ErasureList.of(call.operations, as: call.caller)
        let rows = ListMember(found.value) { ["at": .string($0.at), "id": .string($0.id)] }
        return try await call.response([:], lists: ["erasures": rows], at: found.stamp)
    }

    private static func get(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        guard let index = UInt64(call.parameter) else {
            throw APIFailure.badRequest("an erasure is named by its number, the field `erasure` of the erase response")
        }
        let found = try await call.operations.erasure(index, call.caller)
        return found.response(200, document(found.value))
    }

    private static func document(_ progress: ErasureProgress) -> JSONValue {
        let nodes = progress.nodes.map { node -> JSONValue in
            let detail = node.stage?.text ?? "has not started yet; it may be down or lagging"
            return [
                "id": .number(node.id),
                "state": node.stage == nil ? "not started" : node.stage == .done ? "done" : "under way",
                "detail": .string("node \(node.id) \(detail)"),
                "set_aside": .strings(node.setAside),
            ]
        }
        let document: JSONValue = [
            "id": .string(progress.erasure.shownID), "erasure": .number(progress.erasure.index),
            "at": .string(progress.erasure.at), "complete": .bool(progress.isComplete),
            "waiting_for": .array(progress.waitingFor.map { .number($0) }), "nodes": .array(nodes),
        ]
        return document.adding("pending_shards", progress.pendingShard.map { .strings([$0]) })
            .adding("derived", progress.derived.map { .strings($0) })
            .adding("copies", progress.copies.map { .strings($0) })
            .adding("warning", progress.warning.map { .string($0) })
            .adding("label_shards", progress.labelShards.map { .strings($0) })
            .adding("records", progress.records.map { .count($0.count) })
            .adding("similar_spaces", progress.records.map { .array($0.similar.map { .strings($0.labels) }) })
    }
}

private enum Shapes {
    static let node = Shape.object([
        "id": .count, "state": .choice(["not started", "under way", "done"]),
        "detail": .text.described("What the node is doing or waiting for."),
        "set_aside": Shape.list(.text).described(
            "Directories that mneme recover has set aside on the node. They may still contain the text."),
    ]).named("ErasureNode")

    static let erasure = Shape.object([
        "id": .text, "erasure": .count, "at": .text,
        "complete": .flag.described("Whether every current member has removed the text from its files."),
        "waiting_for": .list(.count), "nodes": .list(node),
        "pending_shards?": .texts.described("Other shards that still have copies, or cannot be asked."),
        "derived?": .texts.described("From eraseMemory: the memories made from it, which may contain its text."),
        "copies?": .texts.described("From eraseMemory: the identical copies, which were erased with it."),
        "warning?": .text.described(
            "Names memories that are current again, and shards that derived omits or that keep erased labels."),
        "records?": .count.described("From eraseRecords: the number of live records that were selected."),
        "similar_spaces?": Shape.list(.texts).described("Up to 10 spaces with a similar name, not erased."),
        "label_shards?": labelShards,
    ]).named("Erasure")

    static let erasable: Shape = [
        "ids": .texts, "moved": .texts.described("The memories that are now in another namespace."),
        "derived": .texts.described("Other memories that were made from them."), "warning?": .text,
        "copies": .texts.described("Those of ids that are identical copies in other namespaces."),
        "similar_namespaces?": .texts.described("Other spellings of the namespace that still have a text."),
        "similar_spaces?": Shape.list(.texts).described("Prefixes of other records that may be of the same person."),
        "user_spaces?": Shape.userSpaces,
        "similar_sizes?": Shape.list(["spaces": .integer, "records": .integer]).described("What each prefix holds."),
        "label_shards?": labelShards,
    ]

    static let labelShards = Shape.texts.described("In a fleet, the shards on which the labels must be erased.")

    static let more = Shape.flag.described(
        "Another erasure follows, so the members wait before they rewrite their files.")

    static let wait = Shape.integer.range(0...ErasureRoutes.waitMillisecondsMax).described(
        "How long to wait for all members to finish; \(ErasureRoutes.waitMillisecondsDefault) by default.")
}

extension Shape {
    static let userSpaces = Shape.list(.texts).described(
        "For `users/ID`: the prefixes of the records that an adapter has stored for exactly that user id.")
}
