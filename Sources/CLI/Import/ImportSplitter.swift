import Client
import JSON
import Posix
import TextFormats

/// Divides the rows of an import among the shards of a fleet, because a node takes a batch for only one of them.
struct ImportSplitter {
    /// The fields that refer to a memory by id.
    static let references = ["source_id", "target_id", "entity_id", "standard_id", "memory_id"]

    private let client: MemoryClient
    private var isFleet = true
    /// The namespace of each memory so far. The rows that refer to one go where it went.
    private var namespaces: [[UInt8]: String] = [:]

    init(_ client: MemoryClient) { self.client = client }

    /// Groups rows by shard. Those without one are left to the node: all rows outside a fleet, signers and rules.
    mutating func split(
        _ rows: [JSONValue], of table: ImportTable, _ report: inout Importer.Report
    ) async throws(ToolError) -> [(shard: String?, rows: [JSONValue])] {
        guard isFleet, table != .signers, table != .subtreeRules else { return [(nil, rows)] }
        let homes = rows.map { self.homes(of: $0, in: table) }
        let names = Array(Set(homes.joined()))
        guard let found = try await owners(of: names) else {
            isFleet = false
            return [(nil, rows)]
        }
        let owners = Dictionary(uniqueKeysWithValues: zip(names, found))
        var groups: [String?: [JSONValue]] = [:]
        for (row, names) in zip(rows, homes) {
            let shards = Set(names.compactMap { owners[$0]?.stringValue }).sorted()
            guard shards.count <= 1 else {
                let ids = Self.references.compactMap { row[$0]?.stringValue }.joined(separator: ", ")
                report.add(
                    error: "a row of \(table.rawValue) (\(ids)) was left out, because it joins the shards "
                        + "\(shards.joined(separator: " and ")); place \(names.joined(separator: " and ")) together")
                continue
            }
            groups[shards.first, default: []].append(row)
            if table == .memories || table == .archived, let id = row["id"]?.stringValue {
                namespaces[Array(id.utf8)] = names.first
            }
            if table == .subscriptions, row["namespace_filter"]?.stringValue == nil, let shard = shards.first {
                let id = row["id"]?.stringValue ?? ""
                report.warnings.append("subscription \(id) has no namespace, and hears only of the shard \(shard)")
            }
        }
        return groups.map { ($0.key, $0.value) }.sorted { $0.shard ?? "" < $1.shard ?? "" }
    }

    /// Notes that the rows which refer to a memory will use the id that it was merged into.
    mutating func note(_ id: String, mergedInto other: String) {
        namespaces[Array(other.utf8)] = namespaces[Array(id.utf8)]
    }

    private func homes(of row: JSONValue, in table: ImportTable) -> [String] {
        switch table {
        case .memories, .archived: return [row["namespace"]?.stringValue ?? "global"]
        case .subscriptions: return [row["namespace_filter"]?.stringValue ?? "*"]
        case .records:
            let labels = row["space"]?.arrayValue?.compactMap(\.stringValue) ?? []
            return [labels.map { $0.replacing(scalar: "/", with: "\\") }.joined(separator: "/")]
        default:
            let referred = Self.references.compactMap { row[$0]?.stringValue }.compactMap { namespaces[Array($0.utf8)] }
            return [row["namespace"]?.stringValue].compactMap { $0 } + referred
        }
    }

    /// Returns nil outside a fleet. If the node refuses, it does the same with the rows, and says why.
    private func owners(of namespaces: [String]) async throws(ToolError) -> [JSONValue]? {
        do throws(ClientError) {
            let body = JSONObject([("namespaces", .strings(namespaces))])
            return try await client.document("POST", "/api/v2/owners", body: body)["owners"]?.arrayValue
        } catch {
            if case .refused = error { return nil }
            throw ToolError("the import stopped: \(error); run it again to continue")
        }
    }
}
