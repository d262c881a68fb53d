import JSON
import Operations

/// Lists, reads and polls MCP resources, and completes namespace names. A resource has the same content as the result
/// of the corresponding tool.
struct ResourceReader: Sendable {
    private static let pageMax = 500
    /// The maximum number of completions that MCP allows.
    private static let completionsMax = 100

    let operations: MemoryOperations
    let caller: Caller

    /// Lists a resource for each namespace and for each standard (the memory that holds a namespace's rules).
    /// Individual memories are too numerous, and are reached through URI templates.
    /// - Parameter cursor: The last URI of the previous page.
    func list(after cursor: String?) async throws -> JSONValue {
        var rest: [(uri: String, name: String)] = []
        var lastNamespace = String?.some("")
        var lastStandard = ""
        switch cursor.flatMap({ Resource(uri: $0, isCursor: true) }) {
        case nil, .memory: rest.append((Resource.namespaces.uri, "namespaces"))
        case .namespaces: break
        case .namespace(let name): lastNamespace = name
        case .standard(let name):
            lastNamespace = nil
            lastStandard = name
        }
        // One row more than a page shows whether another page follows.
        let limit = Self.pageMax + 1
        if let lastNamespace {
            let names = try await operations.namespaceNames(after: lastNamespace, limit: limit, caller).value
            for name in names { rest.append((Resource.namespace(name).uri, name)) }
        }
        if rest.count < limit {
            let names = try await operations.namespacesWithStandard(after: lastStandard, limit: limit, caller).value
            for name in names { rest.append((Resource.standard(namespace: name).uri, "standard of \(name)")) }
        }
        let rows = rest.prefix(Self.pageMax).map { row -> JSONValue in
            ["mimeType": "application/json", "name": .string(row.name), "uri": .string(row.uri)]
        }
        let page: JSONValue = ["resources": .array(rows)]
        return page.adding("nextCursor", rest.count > rows.count ? rows.last?["uri"] : nil)
    }

    func read(_ request: RPCMessage) async throws -> JSONValue {
        guard let uri = request.parameters["uri"]?.stringValue, let resource = Resource(uri: uri),
            let value = try await value(of: resource)
        else { throw Self.unknownResource(request) }
        let content: JSONValue = ["mimeType": "application/json", "text": .string(value.pretty), "uri": .string(uri)]
        return ["contents": [content]]
    }

    static func unknownResource(_ request: RPCMessage) -> RPCError {
        RPCError(
            request.isStateless ? .invalidParameters : .unknownResource, "resource not found",
            data: ["uri": request.parameters["uri"] ?? .null])
    }

    private func value(of resource: Resource) async throws -> JSONValue? {
        switch resource {
        case .memory(let id):
            do { return try await MemoryTools.withLinks(id, operations, caller) } catch {
                guard case .notFound = error.reason else { throw error }
                return nil
            }
        case .namespaces:
            let all = try await operations.namespaces(caller).value
            let rows = JSONValue.leading(all) { $0.json }
            let result: JSONValue = ["namespaces": .array(rows)]
            return result.markingCut(to: rows.count, of: all.count, as: "total_namespaces")
        case .namespace(let name):
            let arguments = JSONObject([("namespace", .string(name)), ("format", "json"), ("limit", 50)])
            let call = ToolCall(arguments: arguments, caller: caller, operations: operations)
            return try await SearchTools.list.handler(call)
        case .standard(let name):
            let (own, subtrees) = try await operations.standard(of: name, caller).value
            return own?.json.adding(subtreePolicies: subtrees)
        }
    }

    func complete(_ parameters: JSONValue) async throws -> JSONValue {
        var names: [String] = []
        if parameters["argument"]?["name"] == "namespace" {
            let typed = parameters["argument"]?["value"]?.stringValue?.lowercased() ?? ""
            names = try await operations.namespaces(caller).value.map(\.namespace)
                .filter { $0.lowercased().hasPrefix(typed) }.sorted()
        }
        let completion: JSONValue = [
            "hasMore": .bool(names.count > Self.completionsMax), "total": .count(names.count),
            "values": .strings(Array(names.prefix(Self.completionsMax))),
        ]
        return ["completion": completion]
    }

    /// Returns the URIs that may have changed after a position in the store's change stream, and the latest position.
    /// With nil, only the latest position is returned.
    func updated(_ uris: [String], after position: JSONValue?) async throws -> (updated: [String], last: JSONValue) {
        let (changed, last) = try await changes(of: uris, after: position)
        var updated: [String] = []
        for uri in uris where !changed.isEmpty {
            guard let resource = Resource(uri: uri), try await isAffected(resource, by: changed) else { continue }
            updated.append(uri)
        }
        return (updated, last)
    }

    /// A position is a number, or in a fleet an object with a number for each shard.
    private func changes(of uris: [String], after position: JSONValue?) async throws -> (ChangeSummary, last: JSONValue)
    {
        guard operations.fleetView.isInFleet else {
            let changed = try await operations.changed(after: position?.integerValue.map { Int64($0) }, caller).value
            return (changed, .integer(changed.last))
        }
        var known: [String: Int64]? = position?.isNull == false ? [:] : nil
        for member in position?.objectValue?.members ?? [] {
            known?[member.key] = member.value.integerValue.map { Int64($0) }
        }
        let reach = ShardReach.union(uris.compactMap { Resource(uri: $0)?.reach })
        let (changed, last) = try await operations.changed(afterEach: known, within: reach, caller)
        return (changed, .object(JSONObject(last.map { ($0.key, .integer($0.value)) })))
    }

    private func isAffected(_ resource: Resource, by changed: ChangeSummary) async throws -> Bool {
        if changed.isIncomplete { return true }
        switch resource {
        case .memory(let id): return changed.memoryIDs.contains { $0.utf8.starts(with: id.utf8) }
        case .namespaces: return !changed.namespaces.isEmpty
        case .namespace(let name): return changed.namespaces.contains(name)
        case .standard(let name):
            if changed.standards.contains(name) { return true }
            // Removing a memory that is a namespace's standard also clears the standard, without a separate change
            // record.
            guard let standard = try await operations.standard(of: name, caller.afterBarrier).value.own else {
                return changed.hasRemovals
            }
            return changed.memoryIDs.contains(standard.memoryID)
        }
    }
}

extension Resource {
    /// The namespaces in which a change can affect this resource.
    fileprivate var reach: ShardReach {
        switch self {
        case .memory, .namespaces: .subtree(nil)
        case .namespace(let name), .standard(let name): .namespaces([name])
        }
    }
}
