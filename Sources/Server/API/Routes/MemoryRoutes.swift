import APICodec
import HTTPServer
import JSON
import Operations

/// The routes under `/api/v1/memories`.
enum MemoryRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v1/memories", .read, list, id: "listMemories", tag: .memories,
            summary: "List memories by priority, last change or expiry",
            query: Shapes.listing, responses: [200: Shape.memoryPage.adding(Shapes.listed)],
            traits: [.gathered]),
        Route(
            "POST", "/api/v1/memories", .write, create, id: "storeMemory", tag: .memories,
            summary: "Store a memory, or merge it into the memory with the same title",
            headers: Shape.ifMatch.adding(["If-None-Match?": .text.described("`*`: only if the title is free.")]),
            body: Shapes.creation, responses: [201: Shapes.receipt, 202: Shape.queuedAction, 409: Shapes.conflict],
            traits: [.versioned]),
        Route(
            "POST", "/api/v1/memories/bulk", .write, createMany, id: "storeMemories", tag: .memories,
            summary: "Store up to 1000 memories", body: .list(Shapes.creation),
            responses: [200: .warning.adding(["created": .count, "errors": .texts])]),
        Route(
            "GET", "/api/v1/memories/{id}", .read, show, id: "getMemory", tag: .memories,
            summary: "Read a memory and its links, by its id or a unique prefix",
            query: ["successors?": .flag.described("Add the memories that supersede this one.")],
            responses: [200: Shapes.memoryWithLinks],
            traits: [.versioned]),
        Route(
            "PUT", "/api/v1/memories/{id}", .write, update, id: "updateMemory", tag: .memories,
            summary: "Change the given fields of a memory", headers: .ifMatch, body: Shapes.change,
            responses: [200: .memory, 202: Shape.queuedAction, 409: Shapes.conflict], traits: [.versioned]),
        Route(
            "DELETE", "/api/v1/memories/{id}", .write, delete, id: "deleteMemory", tag: .memories,
            summary: "Delete a memory",
            query: ["as_owner?": .flag.described("Override the policies that the caller owns, as an undo does.")],
            headers: .ifMatch,
            responses: [200: .warning.adding(["deleted": .flag]), 202: Shape.queuedAction, 409: Shapes.conflict]),
        Route(
            "POST", "/api/v1/memories/{id}/promote", .write, promote, id: "promoteMemory", tag: .memories,
            summary: "Move a memory to the long tier",
            responses: [200: ["id": .text, "promoted": .flag, "tier": .tier], 202: Shape.queuedAction]),
    ]
    static let pageDefault = 20

    private static func list(_ call: RouteCall) async throws -> APIResponse {
        let query = call.query
        let cursor = try PageCursor.read(call.query)
        guard let order = ListOrder(rawValue: try query.text("order") ?? "priority") else {
            throw APIFailure.badRequest("order must be priority, updated or expiry")
        }
        var list = try ListQuery(
            namespace: query.text("namespace"), tier: query.tier("tier"), limit: query.unsigned("limit") ?? pageDefault,
            offset: query.unsigned("offset") ?? 0, minPriority: query.integer("min_priority"),
            since: query.time("since"),
            until: query.time("until", isEnd: true), tag: query.text("tags"), agentID: query.text("agent_id"),
            after: order == .priority ? cursor??.memoryPosition() : nil)
        list.order = order
        list.afterTime = order == .priority ? nil : try cursor??.timePosition(in: order)
        list.author = try query.text("author")
        list.reachesSubtree = try query.bool("subtree") ?? false
        list.filter = try query.filter()
        let wantsVersions = try query.bool("versions") ?? false
        let page = try await call.operations.list(list, counts: query.bool("total") ?? false, call.caller)
        let removals = NamespaceRemovals(call.caller, on: call.operations)
        let removed = try query.bool("removed_captures") == true ? try await removals.captures(in: list.namespace) : nil
        let erasure = try query.bool("erased_at") == true ? try await removals.lastErasure(of: list.namespace) : nil
        return try await call.response(
            page.value.fields(hasCursor: cursor != nil) { PageCursor(after: $0, in: order) }
                .adding("removed_captures", removed)
                .adding("erased_at", erasure)
                .adding("superseded_by", supersessions(in: page.value, call))
                .adding("warning", call.ignoredFields(besides: Shapes.listing))
                .adding("total", page.value.total.map { JSONValue.count($0.count) })
                .adding("total_is_exact", page.value.total.map { JSONValue.bool($0.isExact) })
                .adding("hint", page.value.hint.map(JSONValue.string))
                .adding("subtree", list.reachesSubtree ? true : nil)
                .adding("filtered", list.filter == nil ? nil : true),
            lists: ["memories": ListMember(page.value.rows) { $0.memory($1, withVersion: wantsVersions) { _ in } }],
            at: page.stamp)
    }

    /// Returns the field `superseded_by` of a list or search, if the request asks for it.
    static func supersessions(in page: Page<Memory>, _ call: RouteCall) async throws -> JSONValue? {
        guard try call.query.bool("successors") == true else { return nil }
        let ids = try await page.currentIDs(on: call.operations, as: call.caller)
        return ids.map { .object(JSONObject($0.map { ($0.key, .string($0.value)) })) }
    }

    private static func create(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        var (input, agentID) = try createInput(fields)
        input.condition = try call.request.headers.existenceCondition()
        if call.caller.followsV2 { input.keepUnnamedFields(of: fields) }
        let result = try await call.operations.store(
            input, readsAuthor: call.caller.followsV2, call.caller(fields).claiming(agentID))
        let warning = call.ignoredFields(besides: Shapes.creation, in: [fields])
        switch result.value {
        case .waitsForApproval(let pendingID, _):
            return result.response(
                202,
                pendingJSON(.store, pendingID, nil).adding("namespace", .string(input.namespace)).adding(
                    "warning", warning))
        case .done(let stored):
            if stored.similarIDs == nil { call.counters.countSimilarTitlesFailure() }
            return APIResponse(201, json: json(stored, input, warning), at: result.stamp).tagged(
                version: stored.version)
        }
    }

    private static func createMany(_ call: RouteCall) async throws -> APIResponse {
        guard try call.request.headers.existenceCondition() == nil else {
            throw APIFailure.badRequest("a bulk store takes no If-Match or If-None-Match; store each memory by itself")
        }
        let sent = try JSONBody.json(call.request, exempt: CombiningMarks.rowMembers)
        // One v0.6.3 SDK wraps the array in an object.
        let body = sent["memories"] ?? sent
        guard let elements = body.arrayValue else {
            throw APIFailure.shape(BodyFields.mismatch(body, expected: "a sequence"))
        }
        let rows = try elements.enumerated().map { try BodyFields($1, location: "[\($0)]") }
        let result = try await call.operations.storeAll(rows.map { try createInput($0).input }, call.caller)
        let counts: JSONValue = ["created": .count(result.value.created), "errors": .strings(result.value.errors)]
        return result.response(200, counts.adding("warning", call.ignoredFields(besides: Shapes.creation, in: rows)))
    }

    private static func show(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.memory(id: call.parameter, call.caller)
        let (memory, links) = found.value
        let wantsSuccessors = try call.query.bool("successors") == true
        let successors =
            wantsSuccessors ? try await call.operations.successors(of: memory, call.caller.afterBarrier) : nil
        // The memory's fields are repeated at the top level, next to `memory` and `links`, because v0.6.3 SDKs read
        // them there.
        return try await call.response(weightBytes: 2 * memory.estimatedBytes + links.estimatedBytes, at: found.stamp) {
            writer in
            writer.memory(memory) { writer in
                writer.key("links")
                writer.beginArray()
                for link in links { writer.link(link) }
                writer.endArray()
                writer.key("memory")
                writer.memory(memory)
                guard let successors else { return }
                writer.key("successors")
                writer.value(.strings(successors))
            }
        }.tagged(version: memory.version)
    }

    private static func update(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        let input = try updateInput(fields)
        let version = try VersionCondition.ifMatch(call.request.headers).expectedVersion
        let result = try await call.operations.update(
            id: call.parameter, input, expectedVersion: version, call.claimant(fields))
        // Clients send back the whole memory that they have read.
        let echoed = Shape.memory.members.map(\.name) + ["agent_id", "links", "memory"]
        let warning = call.ignoredFields(besides: Shapes.change, or: echoed, in: [fields], inQuery: ["agent_id"])
        if let text = warning?.stringValue { call.caller.warnings?.add(text) }
        switch result.value {
        case .done(let memory):
            return APIResponse(200, json: memory.json, at: result.stamp).tagged(version: memory.version)
        case .waitsForApproval(let pendingID, let id): return result.response(202, pendingJSON(.update, pendingID, id))
        }
    }

    static func updateInput(_ fields: BodyFields) throws -> UpdateInput {
        var input = UpdateInput()
        input.title = try fields.optionalText("title")
        input.content = try fields.optionalText("content")
        input.tier = try fields.optionalTier("tier")
        input.namespace = try fields.optionalText("namespace")
        input.tags = try fields.optionalTexts("tags")
        input.priority = try fields.optionalInteger32("priority")
        input.confidence = try fields.optionalDouble("confidence")
        input.expiresAt = try fields.storedTime("expires_at")
        input.signature = try MemorySignature.parse(fields.value("signature"))
        input.metadata = fields.present("metadata")
        return input
    }

    private static func delete(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(alsoInQuery: ["agent_id"], alsoInBody: ["agent_id"])
        let version = try VersionCondition.ifMatch(call.request.headers).expectedVersion
        let result = try await call.operations.delete(
            id: call.parameter, expectedVersion: version, asOwner: call.query.bool("as_owner") ?? false,
            call.caller(fields))
        switch result.value {
        case .done: return result.response(200, ["deleted": true])
        case .waitsForApproval(let pendingID, let id): return result.response(202, pendingJSON(.delete, pendingID, id))
        }
    }

    private static func promote(_ call: RouteCall) async throws -> APIResponse {
        let result = try await call.operations.promote(id: call.parameter, call.caller)
        switch result.value {
        case .done(let id): return result.response(200, ["id": .string(id), "promoted": true, "tier": "long"])
        case .waitsForApproval(let pendingID, let id): return result.response(202, pendingJSON(.promote, pendingID, id))
        }
    }

    private static func createInput(_ fields: BodyFields) throws -> (input: CreateInput, agentID: String?) {
        var input = CreateInput()
        input.tier = try fields.tier("tier", default: input.tier)
        input.namespace = try fields.text("namespace", default: input.namespace)
        input.title = try fields.requiredText("title")
        input.content = try fields.requiredText("content")
        input.tags = try fields.texts("tags")
        input.priority = try fields.integer32("priority", default: input.priority)
        input.confidence = try fields.double("confidence", default: input.confidence)
        input.source = try fields.text("source", default: input.source)
        input.expiresAt = try fields.storedTime("expires_at")
        input.ttlSeconds = try fields.optionalInteger64("ttl_secs")
        input.metadata = fields.present("metadata") ?? input.metadata
        let agentID = try fields.optionalText("agent_id")
        input.scope = try fields.optionalText("scope")
        input.signature = try MemorySignature.parse(fields.value("signature"))
        return (input, agentID)
    }

    /// Encodes the response to a store. It builds no JSON tree, because every store request uses it.
    private static func json(_ stored: StoredMemory, _ input: CreateInput, _ warning: JSONValue?) -> [UInt8] {
        var writer = JSONWriter(capacity: input.title.utf8.count + 256)
        writer.beginObject()
        writer.key("agent_id")
        writer.string(stored.agentID)
        if let signature = input.signature {
            writer.key("attested")
            writer.string(signature.signer)
        }
        writer.key("id")
        writer.string(stored.id)
        writer.key("namespace")
        writer.string(input.namespace)
        if let similar = stored.similarIDs, !similar.isEmpty {
            writer.key("potential_contradictions")
            writer.value(.strings(similar))
        }
        if let quorum = stored.quorum {
            writer.key("quorum_acks")
            writer.integer(quorum.got)
        }
        writer.key("tier")
        writer.string((stored.tier ?? input.tier).name)
        writer.key("title")
        writer.string(input.title)
        if let warning {
            writer.key("warning")
            writer.value(warning)
        }
        writer.endObject()
        return writer.bytes
    }

    static func pendingJSON(_ action: ActionKind, _ pendingID: String, _ memoryID: String?) -> JSONValue {
        let body: JSONValue = [
            "action": .string(action.name), "pending_id": .string(pendingID), "reason": "governance requires approval",
            "status": "pending",
        ]
        return body.adding("memory_id", memoryID.map { .string($0) })
    }
}

extension CreateInput {
    /// Makes a store leave the fields that its request does not name. A new memory is then permanent.
    fileprivate mutating func keepUnnamedFields(of fields: BodyFields) {
        let flags: KeyValuePairs<String, WriteIntent.Flags> = [
            "tier": .keepsTier, "tags": .keepsTags, "priority": .keepsPriority, "confidence": .keepsConfidence,
            "metadata": .keepsMetadata,
        ]
        var kept = WriteIntent.Flags(flags.filter { fields.present($0.key) == nil }.map(\.value))
        // These sources are the defaults of clients.
        if ["api", "cli"].contains(source) { kept.insert(.keepsSource) }
        // A signature covers the tags.
        if signature != nil { kept.remove(.keepsTags) }
        if kept.contains(.keepsTier) { tier = .long }
        keptFields = kept
    }
}

private enum Shapes {
    static let memoryWithLinks = Shape.memory.adding([
        "memory": .memory, "links": .list(.link),
        "successors?": Shape.texts.described("Their ids in turn. The last is the current memory."),
    ]).named("MemoryWithLinks")

    static let conflict: Shape = ["error": .text, "current?": .memory, "lease?": .text]

    static let change = Shape.object([
        "title?": .text, "content?": .text, "tier?": .tier, "namespace?": .text, "tags?": .texts,
        "priority?": .priority, "confidence?": .confidence, "expires_at?": .writtenTime, "metadata?": .anyObject,
        "signature?": .signature,
    ]).named("MemoryChange")

    static let creation = change.adding([
        "title": .text.described("Unique in its namespace, at most \(Validation.titleCharactersMax) characters."),
        "content": .text.described("At most \(Validation.contentBytesMax) bytes."),
        "namespace?": .text.described("The default is `global`."), "source?": .choice(Validation.sources),
        "ttl_secs?": .integer.range(1...Int(Validation.ttlSecondsMax)), "agent_id?": .text,
        "scope?": .choice(Validation.scopes),
    ]).named("NewMemory")

    static let receipt = Shape.object([
        "id": .text, "tier": .tier, "namespace": .text, "title": .text, "agent_id": .text, "attested?": .text,
        "potential_contradictions?": .texts.described("The ids of memories with similar titles."),
        "quorum_acks?": .count,
    ]).adding(.warning).named("StoreReceipt")

    static let listing = Shape.memoryFilter.adding([
        "offset?": .count, "cursor?": .cursor, "versions?": Shape.versionsFlag, "successors?": Shape.successorsFlag,
        "order?": .choice(ListOrder.allCases.map(\.rawValue))
            .described("The default is `priority`. `expiry` leaves out memories that never expire."),
        "author?": .text.described("Like `agent_id`, but also matches the name with any `:pid-` suffix."),
        "total?": .flag.described("Count the memories of all pages."),
        "removed_captures?": .flag.described("For capture: add the records that removed parts of `namespace` lack."),
        "erased_at?": .flag.described("For `mneme mine`: add when `namespace` was last erased as a whole."),
    ])
    static let listed: Shape = [
        "next?": .next, "total?": .count.described("Counting may stop at \(PageLimits.totalMax)."),
        "total_is_exact?": .flag.described("False if there are more than `total`."),
        "removed_captures?": .anyObject.described("The value of each missing or outdated record, by memory id."),
        "erased_at?": Shape.time.orNull.described("Null if `namespace` was never erased as a whole."),
    ]
}
