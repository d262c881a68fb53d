import APICodec
import HTTPServer
import JSON
import Operations

/// The routes that store a bare text, and forget a fact.
enum RememberRoutes {
    static let all: [Route] = [
        Route(
            "POST", "/api/v2/remember", .write, remember, id: "remember", tag: .memories,
            summary: "Store a text, unless a memory already has it",
            body: Shapes.text,
            responses: [200: Shapes.remembered, 201: Shapes.remembered, 202: Shape.queuedAction]),
        Route(
            "POST", "/api/v2/remember/many", .write, rememberMany, id: "rememberMany", tag: .memories,
            summary: "Remember texts in order, until one fails or a second has passed",
            body: [
                "items": .list(Shapes.text).described("At most \(itemsMax)."),
                "offset?": .count.described("The items that earlier requests with this idempotency key have stored."),
            ],
            responses: [
                200: [
                    "results": .list(.either(Shapes.remembered, .queuedAction))
                        .described("Of the first items. Send the others again.")
                ]
            ]),
        Route(
            "POST", "/api/v2/memories/{id}/forget", .write, forget, id: "forgetMemory", tag: .memories,
            summary: "Archive a memory with the texts that it has replaced", body: ["agent_id?": .text],
            responses: [200: .warning.adding(["id": .text]), 202: Shape.queuedAction]),
    ]

    private static let itemsMax = 100
    private static let batchTime = Duration.seconds(1)

    private static func forget(_ call: RouteCall) async throws -> APIResponse {
        let caller = try call.claimant(call.strictFields())
        let result = try await call.operations.forget(call.operations.liveTarget(call.parameter, caller), caller)
        switch result.value {
        case .done(let id): return result.response(200, ["id": .string(id)])
        case .waitsForApproval(let pendingID, let id):
            return result.response(202, MemoryRoutes.pendingJSON(.delete, pendingID, id))
        }
    }

    private static func remember(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        let result = try await remember(fields, as: call.claimant(fields), call)
        return result.response(result.value.status, result.value.body)
    }

    /// Only the first item can fail the request, so that an error means what it does for one text.
    private static func rememberMany(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        let items = try fields.elements("items", isRequired: true)
        let offset = min(try fields.optionalUnsigned("offset") ?? 0, .max - itemsMax)
        guard (1...itemsMax).contains(items.count) else { throw APIFailure.badRequest("give 1 to \(itemsMax) items") }
        func remember(at index: Int) async throws -> Stamped<(status: Int, body: JSONValue)> {
            let item = try BodyFields(items[index], location: "items[\(index)]")
            var caller = try call.claimant(item)
            caller.idempotency = caller.idempotency?.part(offset + index, with: items[index].encoded())
            return try await Self.remember(item, as: caller, call)
        }
        let deadline = ContinuousClock.now + batchTime
        var last = try await remember(at: 0)
        var results = [last.value.body]
        while results.count < items.count, ContinuousClock.now < deadline {
            do { last = try await remember(at: results.count) } catch {
                if case .service(.outcomeUnknown)? = (error as? OperationError)?.reason { throw error }
                break
            }
            results.append(last.value.body)
        }
        return last.response(200, ["results": .array(results)])
    }

    private static func remember(
        _ fields: BodyFields, as caller: Caller, _ call: RouteCall
    ) async throws -> Stamped<(status: Int, body: JSONValue)> {
        let namespace = try fields.optionalText("namespace") ?? "global"
        let text = try fields.requiredText("content")
        var fact = RememberInput(text, in: namespace, source: try fields.optionalText("source") ?? "api")
        fact.pins = try fields.optionalBool("pin") ?? false
        fact.metadata = fields.present("metadata") ?? [:]
        fact.tags = try fields.texts("tags")
        fact.ttlSeconds = try fields.optionalInteger64("ttl_secs")
        fact.findsRelated = try fields.optionalBool("related") ?? true
        fact.skipsCorrected = try fields.optionalBool("unless_corrected") ?? false
        if let date = try fields.optionalText("created_at") {
            guard let time = WrittenTime(date) else {
                throw APIFailure.badRequest("created_at must be a date, or a time in RFC 3339")
            }
            fact.statedAt = time.text
        }
        let result = try await call.operations.remember(fact, caller)
        switch result.value {
        case .done(let memory):
            let related = memory.related
            let body: JSONValue = [
                "created": .bool(memory.isNew), "id": .string(memory.id), "namespace": .string(namespace),
                "related": .array(related.map(\.jsonWithVersion)),
            ]
            let hint = "if this replaces a related memory, send the same content to POST /api/v2/memories/{id}/correct"
            let whole = body.adding("hint", related.isEmpty ? nil : .string(hint))
                .adding("warning", memory.warning.map(JSONValue.string))
            return result.with((memory.isNew ? 201 : 200, whole))
        case .waitsForApproval(let pendingID, let id):
            let renewal: ActionKind = fields.present("ttl_secs") == nil ? .promote : .update
            return result.with((202, MemoryRoutes.pendingJSON(id == nil ? .store : renewal, pendingID, id)))
        }
    }
}

extension Idempotency {
    /// Returns the key of one item of a call, whichever request has it.
    fileprivate func part(_ number: Int, with request: [UInt8]) -> Idempotency {
        Idempotency(
            key: hexadecimal(SHA256Digest.of(Array("\(key) \(number)".utf8))), requestDigest: SHA256Digest.of(request))
    }
}

extension Memory {
    /// A memory in `related`, with which a client can make a conditional write.
    var jsonWithVersion: JSONValue { JSONValue.object(jsonObject).adding("version", .count(Int(clamping: version))) }
}

private enum Shapes {
    static let text: Shape = [
        "content": .text, "namespace?": .text, "source?": .choice(Validation.sources), "agent_id?": .text,
        "metadata?": .anyObject.described("The same text with other metadata or tags is another memory."),
        "tags?": .texts,
        "ttl_secs?": .integer.range(1...Int(Validation.ttlSecondsMax))
            .described("The lifetime from now on, also of a known text. Without it, the memory does not expire."),
        "created_at?": Shape.writtenTime.described(
            "The date of a past fact. Only the same date gives the same memory."),
        "unless_corrected?": .flag.described("Return the memory that has the text, even if it has been corrected."),
        "pin?": .flag.described("Give it to agents at the start of every conversation."),
        "related?": .flag.described("False skips the search for related memories, so the response is faster."),
    ]

    static let remembered = Shape.object([
        "created": .flag, "id": .text, "namespace": .text,
        "related": Shape.list(.memory).described("Up to three similar current memories, which the text may replace."),
        "hint?": .text.described("How to replace a related memory."),
        "warning?": .text.described("The text looks like a credential, or is stored in another spelling."),
    ]).named("Remembered")
}
