// Who sees the text of an approval request.
//
// A request is listed where it waits, so that its approvers can find it. Its text belongs both to the place of its
// memory and to the place that an update would give that memory.

import JSON

extension QueryParts {
    /// Adds the condition that the text of a row of `pending` is visible, given that the row is.
    mutating func requireVisibleRequestText(from visibility: VisibilityScope) {
        func ofMemory(_ column: KeyPath<ScopeColumns, String>) -> String {
            """
            (SELECT \(ScopeColumns.memories[keyPath: column]) FROM memories WHERE \(Self.hasID("pending.memory_id"))),
            (SELECT \(ScopeColumns.archive[keyPath: column]) FROM archive WHERE archive.id = pending.memory_id)
            """
        }
        let present = (scope: ofMemory(\.scope), namespace: ofMemory(\.namespace))
        let requested = (
            scope: "member_text(pending.payload, '$.metadata.scope')",
            namespace: "member_text(pending.payload, '$.namespace')"
        )
        let caller = VisibilityScope(viewingNamespace: visibility.viewingNamespace, namespaces: visibility.namespaces)
        for (place, fallback) in [(present, requested), (requested, present)] {
            let columns = ScopeColumns(
                scope: "coalesce(\(place.scope), \(fallback.scope), 'private')",
                namespace: "coalesce(\(place.namespace), \(fallback.namespace), pending.namespace)")
            requireVisible(from: caller, in: columns)
        }
    }
}

extension StoreReader {
    /// Returns a request's payload, with a placeholder for each text if this reader may not see it.
    func visiblePayload(of row: PendingRow) throws(StoreError) -> String {
        guard visibilityScope.isRestricted else { return row.payload }
        var parts = QueryParts()
        parts.require("number = ?", .integer(row.number))
        parts.requireVisibleRequestText(from: visibilityScope)
        let sql = "SELECT number FROM pending \(parts.whereClause)"
        guard try rows(sql, parts.arguments).isEmpty else { return row.payload }
        var payload = MetadataFields.object(row.payload) ?? JSONObject()
        let hidden: JSONValue = "(hidden)"
        for key in ["title", "content"] where payload[key] != nil { payload[key] = hidden }
        if payload["tags"] != nil { payload["tags"] = .array([hidden]) }
        if payload["metadata"] != nil { payload["metadata"] = ["hidden": true] }
        payload["signature"] = nil
        return payload.text
    }
}
