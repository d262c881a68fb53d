import Forms
/// Export and import.
import HTTP
import JSON
import Operations

enum TransferRoutes {
    static let all = [
        Route("GET", "/api/v1/export", .read, export),
        Route("POST", "/api/v1/import", .write, importExported),
    ]
    /// `mneme import` sends the rows of a v0.6.3 database here, with everything that its JSON form leaves out.
    static let ofDatabases = [Route("POST", "/cluster/v1/import", .write, importDatabase)]

    private static func export(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.export(call.caller)
        let export = found.value
        return try await call.answer(
            ["count": .count(export.count), "exported_at": .string(export.at)],
            lists: ["links": ListMember(export.links) { $0.link($1) }, "memories": ListMember(export.memories)],
            at: found.stamp)
    }

    private static func importExported(_ call: RouteCall) async throws -> APIResponse {
        let fields = try body(call)
        let memories = try fields.elements("memories", isRequired: true)
        let links = try fields.elements("links", isRequired: false)
        if memories.count > ImportBatch.memoriesMax {
            throw APIFailure.bad("import limited to \(ImportBatch.memoriesMax) memories")
        }
        if links.count > ImportBatch.linksMax {
            throw APIFailure.bad("import limited to \(ImportBatch.linksMax) links")
        }
        var batch = ImportBatch(allowsAnySource: false)
        for (place, element) in memories.enumerated() {
            let row = try BodyFields(ImportedFields.plain(element), place: "memories[\(place)]")
            batch.add(try MemoryFields.memory(row, fillsIn: true))
        }
        for (place, element) in links.enumerated() {
            let row = try BodyFields(element, place: "links[\(place)]")
            batch.add(try ImportedLink(key: row.linkKey(), createdAt: row.requiredStoredTime("created_at")))
        }
        return try await take(batch, fields, call)
    }

    private static func importDatabase(_ call: RouteCall) async throws -> APIResponse {
        let fields = try body(call)
        var batch = ImportBatch(allowsAnySource: true)
        for row in try rows(fields, "memories", max: ImportBatch.memoriesMax) {
            // One row of the wrong shape holds up none of the others.
            do { batch.add(try MemoryFields.memory(row, fillsIn: true)) } catch {
                batch.errors.append(error.shapeReason)
            }
        }
        for row in try rows(fields, "archived", max: ImportBatch.memoriesMax) {
            try batch.add(
                MemoryFields.memory(row, fillsIn: true), archivedAt: row.requiredStoredTime("archived_at"),
                reason: row.requiredText("archive_reason"))
        }
        for row in try rows(fields, "links", max: ImportBatch.linksMax) {
            batch.add(
                try ImportedLink(
                    key: row.linkKey(), createdAt: row.storedTime("created_at"),
                    validFrom: row.storedTime("valid_from"),
                    validUntil: row.storedTime("valid_until"), observedBy: row.optionalText("observed_by")))
        }
        for row in try rows(fields, "aliases", max: ImportBatch.linksMax) { batch.add(try row.alias()) }
        for row in try rows(fields, "standards", max: ImportBatch.memoriesMax) {
            batch.add(try row.standard(updatedAt: row.requiredStoredTime("updated_at")))
        }
        return try await take(batch, fields, call)
    }

    private static func body(_ call: RouteCall) throws -> BodyFields {
        try BodyFields(JSONBody.json(call.request, hint: "`mneme import FILE` takes files of any size"))
    }

    private static func rows(_ fields: BodyFields, _ key: String, max: Int) throws -> [BodyFields] {
        let elements = try fields.elements(key, isRequired: false)
        if elements.count > max { throw APIFailure.bad("import limited to \(max) \(key) per request") }
        return try elements.enumerated().map { place, element in
            // A file comes in many requests, so its rows are known by their ids.
            let name = element["id"]?.stringValue.map(Validation.shortened) ?? "\(key)[\(place)]"
            return try BodyFields(ImportedFields.plain(element), place: name)
        }
    }

    private static func take(_ batch: ImportBatch, _ fields: BodyFields, _ call: RouteCall) async throws -> APIResponse
    {
        let name = try fields.optionalText("on_conflict") ?? call.query.text("on_conflict") ?? ConflictRule.newer.name
        guard let rule = ConflictRule(name: name) else {
            let known = ConflictRule.allCases.map(\.name).joined(separator: ", ")
            throw APIFailure.bad("on_conflict must be one of \(known) (got '\(Validation.shortened(name))')")
        }
        let result = try await call.operations.importRows(batch, rule: rule, call.caller)
        let done = result.value
        var body = JSONObject([
            ("errors", .strings(done.errors)), ("imported", .count(done.imported)), ("links", .count(done.links)),
        ])
        body["merged"] = .object(JSONObject(done.merged.map { ($0.id, .string($0.into)) }))
        if let report = done.details {
            body["created"] = .count(report.created)
            body["notes"] = .strings(report.notes)
            body["replaced"] = .count(report.replaced)
            body["skipped"] = .count(report.skipped)
            body["unchanged"] = .count(report.unchanged)
        }
        return result.answer(200, .object(body))
    }
}

extension BodyFields {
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
