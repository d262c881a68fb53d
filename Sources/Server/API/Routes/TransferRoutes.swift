import APICodec
import HTTPServer
import JSON
import Operations

/// The export and import routes.
enum TransferRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v1/export", .read, export, id: "exportAll", tag: .transfer,
            summary: "Export a point-in-time snapshot of all data",
            query: ["records?": .flag.described("If false, records are left out.")], responses: [200: Shapes.export]),
        Route(
            "POST", "/api/v1/import", .write, importExported, id: "importExport", tag: .transfer,
            summary: "Import an export of up to \(ImportBatch.memoriesMax) memories", query: Shapes.conflict,
            body: Shapes.export, responses: [200: Shapes.imported]),
    ]
    /// A separate route, so that a misspelt parameter never exports every namespace.
    static let subtreeExport: [Route] = [
        Route(
            "GET", "/api/v2/export", .read, exportSubtree, id: "exportNamespace", tag: .transfer,
            summary: "Export a namespace and those below it", query: ["namespace": .text],
            responses: [200: Shapes.export]),
        Route(
            "GET", "/api/v2/export/similar", .read, listSimilar, id: "listSimilarPlaces", tag: .transfer,
            summary: "List the places with a similar name, which an export of the namespace omits",
            query: ["namespace": .text], responses: [200: Shapes.similar]),
    ]
    /// The route to which `mneme import` sends the rows of a v0.6.3 database, including data that a v0.6.3 JSON export
    /// omits.
    static let databaseImport: [Route] = [
        Route(
            "POST", "/cluster/v1/import", .write, importDatabase, id: "importRows", tag: .transfer,
            summary: "Import the rows of a v0.6.3 database, skipping invalid ones", query: Shapes.conflict,
            body: Shapes.export, responses: [200: Shapes.imported]
        ).acceptingLargeBodies()
    ]

    private static func export(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.export(call.caller, withRecords: call.query.bool("records") ?? true)
        return try await response(
            found, warning: call.operations.fleetView.oneShardWarning(ownersOnly: true, call.caller), call)
    }

    private static func exportSubtree(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let namespace = WrittenText.trimmed(try call.query.text("namespace") ?? "")
        return try await response(call.operations.export(call.caller, within: namespace), warning: nil, call)
    }

    private static func listSimilar(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let namespace = WrittenText.trimmed(try call.query.text("namespace") ?? "")
        let found = try await SimilarPlaces.find(resembling: namespace, on: call.operations, as: call.caller)
        let places: JSONValue = [
            "namespaces": .strings(found.value.namespaces),
            "spaces": .strings(found.value.spaces.map(\.namespace)),
            "user_spaces": .array(found.value.userSpaces.map { .strings($0.labels) }),
            "scopes": .array(
                found.value.scopes.map { ["root": .string($0.root.namespace), "scope": .string($0.scope)] }),
        ]
        return found.response(200, places.adding("warning", found.value.warning.map(JSONValue.string)))
    }

    private static func response(
        _ found: Stamped<Export>, warning: String?, _ call: RouteCall
    ) async throws -> APIResponse {
        let export = found.value
        var lists = export.lists.mapValues { rows in ListMember(rows) { $0.raw($1.text) } }
        lists["memories"] = ListMember(export.memories)
        if !export.rules.isEmpty { lists["subtree_rules"] = ListMember(export.rules) { SubtreeRoutes.document($0) } }
        lists["records"] = export.records.map { rows in ListMember(rows) { $0.record($1, quotesValue: true) } }
        let fields: JSONValue = [
            "count": .count(export.count), "exported_at": .string(export.at),
            "format_version": .count(export.formatVersion),
        ]
        let document = fields.adding("warning", warning.map(JSONValue.string))
        return try await call.response(document, lists: lists, at: found.stamp)
    }

    private static func importExported(_ call: RouteCall) async throws -> APIResponse {
        let fields = try body(call)
        let memories = try fields.elements("memories", isRequired: true)
        let links = try fields.elements("links", isRequired: false)
        if memories.count > ImportBatch.memoriesMax {
            throw APIFailure.badRequest("import limited to \(ImportBatch.memoriesMax) memories")
        }
        if links.count > ImportBatch.linksMax {
            throw APIFailure.badRequest("import limited to \(ImportBatch.linksMax) links")
        }
        var batch = ImportBatch(allowsAnySource: fields.present("format_version") != nil)
        batch.replacesRank = fields.present("format_version") != nil
        for (index, element) in memories.enumerated() {
            let row = try BodyFields(ImportedFields.normalized(element), location: "memories[\(index)]")
            try batch.addMemory(row)
        }
        let live = Set(memories.compactMap { $0["id"]?.stringValue })
        let archived = try fields.elements("archived", isRequired: false).filter {
            $0["archive_reason"] != "ttl_expired"
        }
        batch.forgottenIDs = Set(archived.compactMap { $0["id"]?.stringValue }).subtracting(live)
        for (index, element) in links.enumerated() {
            let row = try BodyFields(element, location: "links[\(index)]")
            _ = try row.requiredStoredTime("created_at")
            batch.add(try row.link())
        }
        return try await runImport(batch, fields, call)
    }

    private static func importDatabase(_ call: RouteCall) async throws -> APIResponse {
        let fields = try body(call)
        var batch = ImportBatch(allowsAnySource: true)
        batch.replacesRank = try fields.optionalBool("replaces_rank") ?? false
        for row in try rows(fields, "memories", max: ImportBatch.memoriesMax) {
            // A malformed row is reported without affecting the others.
            do {
                let id = try batch.addMemory(row)
                if row.value("has_generated_id") == true { batch.generatedIDs.insert(id) }
                if row.value("has_generated_date") == true { batch.undatedIDs.insert(id) }
            } catch {
                batch.errors.append(error.shapeReason)
            }
        }
        for row in try rows(fields, "links", max: ImportBatch.linksMax) { batch.add(try row.link()) }
        return try await runImport(batch, fields, call)
    }

    /// Adds the lists that a v0.6.3 export does not contain.
    private static func addExtendedLists(of fields: BodyFields, to batch: inout ImportBatch) throws {
        let few = ImportBatch.memoriesMax
        let many = ImportBatch.linksMax
        for row in try rows(fields, "archived", max: few) {
            try batch.add(
                MemoryFields.memory(row, isImported: true), archivedAt: row.requiredStoredTime("archived_at"),
                reason: row.requiredText("archive_reason"))
            if row.value("is_forgotten") == true { batch.forgottenIDs.insert(try row.requiredText("id")) }
        }
        for row in try rows(fields, "archived_links", max: many) { batch.add(try row.link(), to: .archived) }
        for row in try rows(fields, "link_history", max: many) { batch.add(try row.link(), to: .history) }
        for row in try rows(fields, "aliases", max: many) { batch.add(try row.alias()) }
        for row in try rows(fields, "standards", max: few) {
            try batch.add(
                row.standard(updatedAt: row.requiredStoredTime("updated_at")), steward: row.optionalText("agent_id"))
        }
        for row in try rows(fields, "set_lives", max: few) {
            try batch.addExplicitExpiry(of: row.requiredText("memory_id"), expiry: row.requiredStoredTime("expires_at"))
        }
        for row in try rows(fields, "subscriptions", max: few) {
            let subscription = try row.subscription()
            // In any other store, a webhook would learn of changes that its owner was never meant to see.
            if try fields.optionalBool("restores") == true {
                batch.add(subscription)
            } else {
                batch.warnings.append(
                    "left out the subscription \(Validation.shortened(subscription.id)); subscribe again if you want it"
                )
            }
        }
        for (row, value) in try zip(rows(fields, "pending", max: few), fields.elements("pending", isRequired: false)) {
            try PendingFields.check(row)
            guard let pending = PendingFields.pending(value) else {
                batch.errors.append(
                    "pending action \(Validation.shortened(try row.requiredText("id"))): invalid fields")
                continue
            }
            var request = ExportExtras.Request(pending)
            if case .store(let store) = pending.request.action, try row.optionalBool("sets_life") == true {
                request.options.explicitExpiryIDs = [store.id]
            }
            request.options.replacesRank = try row.optionalBool("replaces_rank") ?? false
            request.options.tierDefaultExpiry = try row.time("tier_expires_at")
            let condition = value["payload"]?[TitleCondition.payloadKey]?.stringValue
            request.options.titleCondition = condition.map(TitleCondition.init(exported:))
            request.options.variant = PendingFields.variant(of: pending, value)
            request.isVersionCurrent = try row.optionalBool("is_version_current")
            batch.add(request)
        }
    }

    private static func addSignatures(of fields: BodyFields, to batch: inout ImportBatch) throws {
        for row in try rows(fields, "signers", max: ImportBatch.memoriesMax) {
            guard let key = [UInt8](hexadecimal: try row.requiredText("public_key"), count: Ed25519.keyBytes) else {
                throw APIFailure.badRequest("public_key of a signer must be 64 hexadecimal digits")
            }
            try batch.addSigner(
                row.requiredText("name"), publicKey: key, isRevoked: row.optionalBool("revoked") == true)
        }
        for row in try rows(fields, "link_signatures", max: ImportBatch.memoriesMax) {
            guard let signature = try MemorySignature.parse(row.value("signature")) else {
                throw row.missing("signature")
            }
            batch.add(signature, of: try row.linkKey())
        }
    }

    private static func body(_ call: RouteCall) throws -> BodyFields {
        // An export also has the records and webhooks that earlier releases have stored without a limit on marks.
        let exempt = CombiningMarks.rowMembers + ["space", "key", "json", "text", "url"]
        let hint = "`mneme import FILE` accepts files of any size"
        let fields = try BodyFields(JSONBody.json(call.request, hint: hint, exempt: exempt))
        if let version = try fields.optionalUnsigned("format_version"), version > Export.formatVersionMax {
            throw APIFailure.badRequest(
                "format_version \(version) is newer than this build supports (up to \(Export.formatVersionMax))")
        }
        if try call.isDryRun(fields) {
            throw APIFailure.badRequest("import does not support dry_run; nothing was done")
        }
        return fields
    }

    private static func rows(_ fields: BodyFields, _ key: String, max: Int) throws -> [BodyFields] {
        let elements = try fields.elements(key, isRequired: false)
        if elements.count > max { throw APIFailure.badRequest("import limited to \(max) \(key) per request") }
        return try elements.enumerated().map { index, element in
            // Identify rows by id in errors. A file is split across many requests, so an index would be meaningless.
            let name = element["id"]?.stringValue.map(Validation.shortened) ?? "\(key)[\(index)]"
            return try BodyFields(ImportedFields.normalized(element), location: name)
        }
    }

    private static func exportedRecords(in fields: BodyFields) throws -> [StoredRecord] {
        guard let list = fields.present("records"), list != [] else { return [] }
        return try RecordFields(["records": list], at: "").objects("records").map { try $0.exportedRecord() }
    }

    /// Imports the records of the request in one command. Returns nil if the request has no records.
    private static func importRecords(
        _ records: [StoredRecord], of fields: BodyFields, rule: ConflictRule, _ call: RouteCall
    ) async throws -> (counts: JSONValue, report: RecordImportReport)? {
        if records.isEmpty { return nil }
        let report = try await call.operations.importRecords(
            records, rule: rule, takesAll: call.query.bool("all_records") ?? false, call.caller(fields))
        let counts: JSONValue = [
            "created": .count(report.counts.created), "replaced": .count(report.counts.replaced),
            "skipped": .count(report.counts.skipped), "unchanged": .count(report.counts.unchanged),
        ]
        return (counts, report)
    }

    private static func runImport(
        _ batch: ImportBatch, _ fields: BodyFields, _ call: RouteCall
    ) async throws -> APIResponse {
        let name = try fields.optionalText("on_conflict") ?? call.query.text("on_conflict") ?? ConflictRule.newer.name
        guard let rule = ConflictRule(name: name) else {
            let known = ConflictRule.allCases.map(\.name).joined(separator: ", ")
            throw APIFailure.badRequest("on_conflict must be one of \(known) (got '\(Validation.shortened(name))')")
        }
        var batch = batch
        try addExtendedLists(of: fields, to: &batch)
        try addSignatures(of: fields, to: &batch)
        let listed = try exportedRecords(in: fields)
        batch.rules = try rows(fields, "subtree_rules", max: ImportBatch.memoriesMax).map {
            try ImportedRule(
                pattern: $0.requiredText("pattern"), governance: $0.present("governance"), regions: $0.texts("regions"))
        }
        try await call.operations.requireOwner(of: batch, and: listed, call.caller(fields))
        batch = try await call.operations.withoutForeignRows(batch, rule: rule, call.caller(fields))
        let skipsRemoved = try call.query.bool("skip_removed") ?? false
        batch = try await call.operations.reviewed(batch, rule: rule, skipsRemoved: skipsRemoved, call.caller(fields))
        let records = try await importRecords(listed, of: fields, rule: rule, call)
        let result = try await call.operations.importRows(batch, rule: rule, call.caller(fields))
        let done = result.value
        // The rules come last, because their policies would otherwise apply to the rows.
        let ruleErrors = try await ImportedRule.set(batch.rules, on: call.operations, as: call.caller(fields))
        let errors = done.errors + (records?.report.errors ?? []) + ruleErrors
        var body = JSONObject([
            ("errors", .strings(errors)), ("imported", .count(done.imported)), ("links", .count(done.links)),
        ])
        body["records"] = records?.counts
        var warnings = batch.warnings + (records?.report.warnings ?? []).filter { !batch.warnings.contains($0) }
        if call.operations.peers != nil, let warning = done.peerWarning { warnings.append(warning) }
        if !warnings.isEmpty { body["warnings"] = .strings(warnings) }
        if skipsRemoved || !done.broughtBack.isEmpty { body["brought_back"] = .array(done.broughtBack.map(document)) }
        body["merged"] = .object(JSONObject(done.merged.map { ($0.id, .string($0.into)) }))
        if let report = done.details {
            body["created"] = .count(report.created)
            body["notes"] = .strings(report.notes + (records?.report.counts.notes ?? []))
            body["replaced"] = .count(report.replaced)
            body["skipped"] = .count(report.skipped)
            body["unchanged"] = .count(report.unchanged)
        }
        return result.response(200, .object(body))
    }

    private static func document(_ removed: RemovedMemory) -> JSONValue {
        [
            "id": .string(removed.memory.id), "namespace": .string(removed.memory.namespace),
            "title": .string(ShownMemory(removed.memory).title), "was": removed.wasArchived ? "archived" : "deleted",
        ]
    }
}

extension ImportBatch {
    /// Adds a live row, and returns its id.
    @discardableResult
    fileprivate mutating func addMemory(_ row: BodyFields) throws(APIFailure) -> String {
        let memory = try MemoryFields.memory(row, isImported: true)
        add(memory)
        if row.present("priority") == nil { idsWithoutPriority.insert(memory.id) }
        if row.present("confidence") == nil { idsWithoutConfidence.insert(memory.id) }
        return memory.id
    }
}

extension BodyFields {
    fileprivate func link() throws -> ImportedLink {
        try ImportedLink(
            key: linkKey(), createdAt: storedTime("created_at"), validFrom: storedTime("valid_from"),
            validUntil: storedTime("valid_until"), observedBy: optionalText("observed_by"))
    }

    fileprivate func subscription() throws -> SubscribeCommand {
        let written = try text("secret_hash", default: "").utf8
        let digits = written.compactMap(ASCII.hexadecimalDigit)
        guard digits.count == written.count, digits.isEmpty || digits.count == 64 else {
            throw APIFailure.badRequest("secret_hash must be 64 hexadecimal digits")
        }
        var hash: [UInt8] = []
        for index in stride(from: 0, to: digits.count, by: 2) { hash.append(digits[index] << 4 | digits[index + 1]) }
        return try SubscribeCommand(
            id: requiredText("id"), url: requiredText("url"), events: requiredText("events"), secretHash: hash,
            namespaceFilter: optionalText("namespace_filter"), agentFilter: optionalText("agent_filter"),
            caller: requiredText("created_by"), agentRowID: "", at: requiredStoredTime("created_at"))
    }

    func alias() throws -> ImportedAlias {
        try ImportedAlias(
            entityID: requiredText("entity_id"), alias: requiredText("alias"),
            createdAt: requiredStoredTime("created_at"))
    }

    func standard(updatedAt: String) throws -> ImportedStandard {
        try ImportedStandard(
            namespace: requiredText("namespace"), memoryID: requiredText("standard_id"),
            parent: optionalText("parent_namespace"), updatedAt: updatedAt)
    }
}

private enum Shapes {
    static let similar: Shape = [
        "namespaces": .texts.described("Other spellings of the namespace that still have a text."),
        "spaces": .texts.described("The namespaces of records that may be of the same person."),
        "user_spaces?": Shape.userSpaces,
        "scopes": Shape.list(["root": .text, "scope": .text]).described("Pydantic AI conversations in a shared root."),
        "warning?": .text.described("Says that a list is cut."),
    ]

    static let link = Shape.linkKey.adding([
        "created_at": .time, "valid_from?": .time, "valid_until?": .time, "observed_by?": .text,
    ]).named("ExportedLink")

    /// The lists of an export. Those that clients only pass through are described as arbitrary objects.
    static let lists: Shape = [
        "memories": .list(.memory), "links?": .list(link), "format_version?": .count, "archived?": Shape.anyObjects,
        "archived_links?": Shape.anyObjects, "link_history?": Shape.anyObjects, "link_signatures?": Shape.anyObjects,
        "aliases?": Shape.anyObjects, "standards?": Shape.anyObjects,
        "set_lives?": Shape.anyObjects, "subscriptions?": Shape.anyObjects, "pending?": Shape.anyObjects,
        "signers?": Shape.anyObjects, "subtree_rules?": Shape.anyObjects,
        "records?": Shape.anyObjects.described("Records, in which `json` holds the text of the value."),
    ]

    static let export = lists.adding([
        "count?": .count, "exported_at?": .time, "warning?": .text,
        "replaces_rank?": .flag.described("In importRows: a row that wins may lower the priority and the confidence."),
        "restores?": .flag.described("The file is a backup of this store, so its subscriptions are imported too."),
    ]).named("Export")

    static let conflict: Shape = [
        "on_conflict?": Shape.choice(ConflictRule.allCases.map(\.name)).named("ConflictRule"),
        "skip_removed?": .flag.described("Leave out what was deleted or archived here, as with what was erased."),
        "all_records?": .flag.described("Also store the records that may have been erased here."),
    ]

    static let imported = Shape.object([
        "imported": .count, "links": .count, "errors": .texts,
        "merged": Shape.map(.text).described(
            "Maps the id of each merged row to the id of the memory with the same title."),
        "created?": .count, "replaced?": .count, "skipped?": .count, "unchanged?": .count, "notes?": .texts,
        "records?": ["created": .count, "replaced": .count, "skipped": .count, "unchanged": .count],
        "brought_back?": Shape.list([
            "id": .text, "namespace": .text, "title": .text, "was": .choice(["archived", "deleted"]),
        ]).described("The memories that had been removed here. With skip_removed, it is present and empty."),
        "warnings?": .texts.described("Where purged or erased data that the import cannot name may be back."),
    ]).named("ImportReport")
}
