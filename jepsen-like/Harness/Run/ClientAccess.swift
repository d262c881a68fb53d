import Client

/// Where the clients of a run connect, as whom, and where they may write.
struct ClientAccess: Sendable {
    /// One endpoint for each node. A proxy may stand in between.
    var endpoints: [Endpoint]
    var key: String?
    /// The agent of the key or client certificate, which is then the only name that a request may use.
    var agent: String?
    /// The root of the namespaces that `ChangesWorkload` writes.
    var namespace = "test"

    func connection(to nodeIndex: Int) -> NodeConnection { NodeConnection(endpoints[nodeIndex], key: key) }

    /// Returns the request as the given agent would send it, unless the key decides the agent.
    func request(_ request: ClientRequest, by name: String) -> ClientRequest {
        agent == nil ? request.by(name) : request
    }
}

extension ClientAccess {
    /// Connects to the nodes themselves, without a key.
    init(to database: any Database) { self.init(endpoints: database.nodes.indices.map(database.endpoint)) }
}
