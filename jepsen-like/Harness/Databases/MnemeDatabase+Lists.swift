import Client
import JSON

/// Reads lists that may have several pages.
extension MnemeDatabase {
    /// The maximum number of times that a list is read to get two equal results in a row.
    private static let readingsMax = 20

    /// Reads all pages of a list into one array. The list must not change in the meantime.
    static func readAll(_ target: String, _ field: String, on connection: NodeConnection) async -> OperationResult {
        var rows: [JSONValue] = []
        var cursor = ""
        while true {
            let page = ClientRequest(method: "GET", target: "\(target)&cursor=\(QueryString.percentEncoded(cursor))")
            let result = await read(page, on: connection)
            guard case .ok(let body, _, let index) = result, let found = body[field]?.arrayValue else { return result }
            rows += found
            guard let next = body["next"]?.stringValue else { return .ok(.array(rows), version: nil, index: index) }
            cursor = next
        }
    }

    static func listMemories(below namespace: String, on connection: NodeConnection) async -> OperationResult {
        let target = "/api/v1/memories?versions=true&limit=1000&subtree=true&namespace=\(namespace)"
        return await untilUnchanged { await readAll(target, "memories", on: connection) }
    }

    /// Lists the pending and the decided requests of a subtree.
    static func listProposals(below namespace: String, on connection: NodeConnection) async -> OperationResult {
        await readAll("/api/v1/pending?limit=1000", "pending", on: connection).map { rows in
            let own = rows.arrayValue?.filter { $0["namespace"]?.stringValue?.hasPrefix(namespace + "/") == true }
            return own.map(JSONValue.array) ?? rows
        }
    }

    /// Reads until two results in a row are equal. A write that got no response may still take effect, and move a row
    /// to a page that has been read already.
    static func untilUnchanged(_ read: () async -> OperationResult) async -> OperationResult {
        var last: JSONValue?
        for _ in 0..<readingsMax {
            let result = await read()
            guard case .ok(let rows, _, _) = result, rows != last else { return result }
            last = rows
        }
        return .failed("the list changed while it was being read")
    }
}
