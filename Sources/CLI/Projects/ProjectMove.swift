import Client
import JSON
import Posix
import TextFormats

/// Moves memories to another namespace with ordinary updates, so that ids, links, history and policies all hold.
public struct ProjectMove {
    /// One memory to move.
    public struct Step: Sendable {
        public let id: String
        public let title: String
        public let target: String
        let updatedAt: String
        /// The current memory, if the link towards it leads through an archived one, which does not move.
        var distantSuccessor: String?
    }

    /// The start of the key of each record that capture keeps about a memory.
    public static let ledgerKeyPrefix = "captured/"

    private let client: MemoryClient

    public init(_ client: MemoryClient) { self.client = client }

    /// Lists the memories in and below `source`. The oldest is first, so that the updates keep their order.
    /// - Parameter prefixes: The ids to move, or their prefixes. Empty means all.
    public func plan(from source: String, to target: String, prefixes: [String]) async throws -> [Step] {
        let all = try await list(from: source, to: target)
        let chosen = try prefixes.map { prefix in
            let ids = all.map(\.id).filter { $0.hasPrefix(prefix) }
            if ids.contains(prefix) { return prefix }
            guard ids.count == 1 else {
                throw ToolError("\(ids.count) memories in \(source) match the id '\(prefix)'; nothing was moved")
            }
            return ids[0]
        }
        return try await chains(of: prefixes.isEmpty ? all.map(\.id) : chosen, among: all)
    }

    private func list(from source: String, to target: String) async throws -> [Step] {
        var steps = [Step]()
        var cursor = ""
        let path = "/api/v1/memories?subtree=true&limit=200&namespace=\(QueryString.percentEncoded(source))&cursor="
        repeat {
            let page = try await client.document("GET", path + QueryString.percentEncoded(cursor))
            for memory in page["memories"]?.arrayValue?.compactMap(MemoryRecord.init) ?? [] {
                let rest = memory.namespace.trimmingPrefix(source)
                let hasArrived =
                    target.isBelow(namespace: source) && (memory.namespace + "/").isBelow(namespace: target)
                // `SOURCE/@…` is a project of its own.
                guard !hasArrived, !rest.hasPrefix("/@") else { continue }
                steps.append(
                    Step(id: memory.id, title: memory.title, target: target + rest, updatedAt: memory.updatedAt))
            }
            cursor = page["next"]?.stringValue ?? ""
        } while !cursor.isEmpty
        return steps.sorted { $0.updatedAt < $1.updatedAt }
    }

    /// Returns some memories with their whole chains of corrections, because a chain holds only within one namespace.
    private func chains(of ids: [String], among all: [Step]) async throws -> [Step] {
        guard !ids.isEmpty else { return [] }
        var all = all
        var neighbors: [String: [String]] = [:]
        for (index, step) in all.enumerated() {
            let found = try await client.corrections(of: step.id)
            guard let next = found.successors.first else { continue }
            if !found.linked.contains(next) { all[index].distantSuccessor = found.successors.last }
            for other in [next] + found.linked {
                neighbors[step.id, default: []].append(other)
                neighbors[other, default: []].append(step.id)
            }
        }
        var pending = ids
        var chosen = Set<String>()
        while let id = pending.popLast() {
            if chosen.insert(id).inserted { pending += neighbors[id] ?? [] }
        }
        return all.filter { chosen.contains($0.id) }
    }

    /// Lists the memories and conversations of a project that were written after a time, with their chains.
    /// - Parameter limit: Stops once this many are found.
    func plan(from source: String, to target: String, after time: String, limit: Int = .max) async throws -> [Step] {
        let all = try await list(from: source, to: target)
            .filter { [target, target + "/conversations"].contains($0.target) }
        var pending: [String] = []
        for step in all where pending.count < limit && Timestamp.isLater(step.updatedAt, than: time) {
            if try await hasChanged(step.id, after: time) { pending.append(step.id) }
        }
        return try await chains(of: pending, among: all)
    }

    /// Compares versions, because a recall that promotes a memory also sets `updated_at`.
    private func hasChanged(_ id: String, after time: String) async throws -> Bool {
        let history = try await client.document("GET", "/api/v2/memories/\(QueryString.percentEncoded(id))/history")
        let versions = history["versions"]?.arrayValue ?? []
        guard let old = versions.first(where: { Timestamp.isLater(time, than: $0["updated_at"]?.stringValue ?? time) })
        else { return true }
        return ["namespace", "title", "content", "tags", "metadata"].contains { versions[0][$0] != old[$0] }
    }

    /// Returns the projects whose capture records count for a project: `shop` too for `shop/@acme.5d01c7`.
    public static func ledgerSources(of project: String) -> [String] {
        let labels = project.split(separator: "/")
        return labels.count == 2 && labels[1].hasPrefix("@") ? [String(labels[0]), project] : [project]
    }

    /// Returns whether an exported record is one that Mneme keeps about a project or its conversations.
    public static func isProjectRecord(_ record: JSONValue) -> Bool {
        record["key"] == ProjectRegistry.key
            || (record["space"]?.arrayValue?.last == "conversations"
                && record["key"]?.stringValue?.hasPrefix(ledgerKeyPrefix) == true)
    }

    /// Returns the URL path that lists removed conversation memories without a ledger entry.
    public static func removedCapturesPath(of project: String) -> String {
        "/api/v1/memories?limit=0&removed_captures=true&namespace=\(QueryString.percentEncoded(project))/conversations"
    }

    /// Copies the records by which capture knows what was removed, so that it stays out of the target too.
    public func copyCaptureLedger(from source: String, to target: String) async throws {
        for project in Self.ledgerSources(of: source) where project != target {
            try await copyLedgerRecords(from: project, to: target)
        }
    }

    private func copyLedgerRecords(from source: String, to target: String) async throws {
        let space = { (project: String) in
            JSONValue.strings(project.split(separator: "/").map(String.init) + ["conversations"])
        }
        let read: JSONValue = ["space": space(source), "key_prefix": .string(Self.ledgerKeyPrefix), "limit": 1_000]
        var cursor: JSONValue?
        repeat {
            let reads: JSONValue = ["reads": [read.adding("cursor", cursor)]]
            let page = try await client.document("POST", "/api/v2/read", body: reads.objectValue)["results"]?
                .arrayValue?.first
            let steps = (page?["records"]?.arrayValue ?? []).map { record -> JSONValue in
                ["op": "put", "space": space(target), "key": record["key"] ?? "", "value": record["value"] ?? .null]
            }
            let writes: JSONValue = ["steps": .array(steps)]
            if !steps.isEmpty { _ = try await client.document("POST", "/api/v2/write", body: writes.objectValue) }
            cursor = page?["cursor"]
        } while cursor?.stringValue != nil
        let removed = try await client.document("GET", Self.removedCapturesPath(of: source))
        for entry in try Self.removedCaptures(in: removed).members {
            let key = JSONValue.string(Self.ledgerKeyPrefix + entry.key)
            let write: JSONValue = ["steps": [["op": "put", "space": space(target), "key": key, "value": entry.value]]]
            _ = try await client.document("POST", "/api/v2/write", body: write.objectValue)
        }
    }

    /// Returns the entries in a response from `removedCapturesPath`. Without them, erased text could be stored again.
    package static func removedCaptures(in response: JSONValue) throws(ToolError) -> JSONObject {
        guard let entries = response["removed_captures"]?.objectValue else {
            throw ToolError("the node did not list the removed parts of conversations; upgrade it")
        }
        return entries
    }

    /// Moves one memory. If its title is in use at the target, its id is appended.
    /// - Returns: Why the memory has not moved, or nil if it has.
    public func perform(_ step: Step) async throws -> String? {
        var conflict: String?
        for title in [nil, "\(step.title) (\(step.id))"] {
            do {
                if let successor = step.distantSuccessor {
                    let link: JSONValue = [
                        "source_id": .string(successor), "target_id": .string(step.id), "relation": "supersedes",
                    ]
                    _ = try await client.document("POST", "/api/v1/links", body: link.objectValue)
                }
                let result = try await client.update(id: step.id, UpdateRequest(title: title, namespace: step.target))
                return result == .notFound ? "it no longer exists" : nil
            } catch {
                guard case .refused(_, let status, let message) = error, status < 500 else { throw error }
                guard status == 409 else { return message }
                conflict = message
            }
        }
        return conflict
    }
}
