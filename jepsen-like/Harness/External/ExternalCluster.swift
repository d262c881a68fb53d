import Client
import JSON

/// A cluster that the harness did not start, and knows only by its endpoints.
struct ExternalCluster: Database {
    let name = "mneme"
    /// These only name the nodes, and are never started.
    let nodes: [NodeProcess]
    let access: ClientAccess
    /// The names of the members that have no endpoint.
    let unlisted: [String]
    /// The distinct versions that the nodes report.
    let versions: [String]
    private let connections: [NodeConnection]

    var initialMemberCount: Int { nodes.count }
    var proxy: FaultProxy? { nil }

    /// Verifies, without writing, that the endpoints are distinct nodes of one cluster in which the workload can run.
    init(_ access: ClientAccess) async throws(HarnessError) {
        let connections = access.endpoints.indices.map(access.connection)
        var access = access
        access.agent = try await Self.agent(connections[0])
        var statuses: [JSONValue] = []
        for connection in connections {
            let status = try await Self.get("/cluster/v1/status", connection)
            for (other, seen) in zip(access.endpoints, statuses) {
                let pair = "\(other) and \(connection.endpoint)"
                guard ["cluster_id", "cluster_identity"].allSatisfy({ seen[$0] == status[$0] }) else {
                    throw HarnessError("\(pair) belong to different clusters")
                }
                guard seen["node_id"] != status["node_id"] else { throw HarnessError("\(pair) are the same node") }
            }
            statuses.append(status)
        }
        try await Self.requireUnused(access.namespace, connections[0])
        let names = statuses.map { "n\($0["node_id"]?.text ?? "")" }
        let members = try await Self.get("/cluster/v1/members", connections[0])["members"]?.arrayValue ?? []
        nodes = names.map { NodeProcess(name: $0, logPath: "") }
        unlisted = members.map { "n\($0["id"]?.text ?? "")" }.filter { !names.contains($0) }
        versions = Set(statuses.compactMap { $0["version"]?.stringValue }).sorted()
        self.access = access
        self.connections = connections
    }

    /// Returns the agent that the key or certificate acts as, or nil if requests can name any agent.
    private static func agent(_ connection: NodeConnection) async throws(HarnessError) -> String? {
        let key = try await get("/api/v2/whoami", connection)
        guard let agent = key["agent_id"]?.stringValue else { return nil }
        let grants = key["grants"]?.arrayValue ?? []
        guard grants.contains(where: { $0["in"] == "**" && $0["may"]?.arrayValue?.contains("admin") == true }) else {
            throw HarnessError("the key of '\(agent)' needs the role admin in **, to set policies and import proposals")
        }
        return agent
    }

    private static func requireUnused(_ namespace: String, _ connection: NodeConnection) async throws(HarnessError) {
        let memories = try await get("/api/v1/memories?limit=1&subtree=true&namespace=\(namespace)", connection)
        guard memories["memories"] == [] else { throw HarnessError("the namespace \(namespace) is in use") }
        let standard = try await get(PolicyChanges.target(namespace), connection)
        if let pattern = standard["subtree_policies"]?.arrayValue?.first?["namespace"]?.stringValue {
            throw HarnessError("the policy on \(pattern) covers every new namespace, so the results would be wrong")
        }
    }

    private static func get(_ target: String, _ connection: NodeConnection) async throws(HarnessError) -> JSONValue {
        switch await MnemeDatabase.exchange(ClientRequest(method: "GET", target: target), on: connection) {
        case .lost(let error):
            throw HarnessError("\(connection.endpoint) must respond when the run starts: \(error)")
        case .response(let response):
            let body = JSONValue(bytes: response.bodyBytes)
            if response.status == 200, let body { return body }
            let reason = body?["error"]?.stringValue ?? String(response.bodyText.prefix(200))
            let advice = response.status == 401 ? "; set \(ClientOptions.keyVariable) to an administrator's key" : ""
            throw HarnessError(
                "\(connection.endpoint) responded to \(target) with \(response.status): \(reason)\(advice)")
        }
    }

    func endpoint(of nodeIndex: Int) -> Endpoint { access.endpoints[nodeIndex] }

    func status(of nodeIndex: Int) async -> ReplicaStatus? {
        let request = ClientRequest(method: "GET", target: "/cluster/v1/status")
        let body = await connections[nodeIndex].json(request, within: .seconds(2))
        return body.map { ReplicaStatus(mneme: $0, node: name(of: nodeIndex)) }
    }

    func dataDirectory(of nodeIndex: Int) -> String { "" }

    func start(_ nodeIndex: Int) async throws(HarnessError) {
        throw HarnessError("the harness cannot start a node of an external cluster")
    }

    func perform(_ operation: StoreOperation, on connection: NodeConnection) async -> OperationResult {
        .failed("registers and sets lie outside the namespace of the run")
    }
}
