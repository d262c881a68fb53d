import JSON

/// The OpenAPI details of a route that are not in the route table: its operation id, parameters and schemas.
///
/// A route without a description still compiles and is listed with only its path, but `OpenAPITests` fails and names
/// it.
struct RouteDescription: Sendable {
    /// The method and path, which must equal `Route.label`.
    var label: String
    /// The operation id. Generated clients use it as a function name, so it must never change.
    var name: String
    var summary: String
    var query: Shape = [:]
    var headers: Shape = [:]
    var body: Shape?
    var needsBody = true
    /// The response schemas by status code. Errors in the standard envelope are omitted.
    var responses: [Int: Shape]
    /// The media types of the request body and of responses with a status below 300.
    var mediaTypes = (body: "application/json", response: "application/json")
    /// Whether a successful response has an `ETag` header.
    var isVersioned = false

    init(
        _ label: String, _ name: String, _ summary: String, query: Shape = [:], body: Shape? = nil,
        responses: [Int: Shape]
    ) {
        self.label = label
        self.name = name
        self.summary = summary
        self.query = query
        self.body = body
        self.responses = responses
    }

    func with<Value>(_ part: WritableKeyPath<RouteDescription, Value>, _ value: Value) -> RouteDescription {
        var description = self
        description[keyPath: part] = value
        return description
    }

    /// All descriptions, grouped by OpenAPI tag in display order.
    static let groups: KeyValuePairs<String, [RouteDescription]> = [
        "memories": MemoryDescriptions.memories, "recall": MemoryDescriptions.search,
        "lifecycle": MemoryDescriptions.lifecycle + ErasureDescriptions.all, "history": HistoryDescriptions.all,
        "graph": GraphDescriptions.all,
        "namespaces": AgentDescriptions.namespaces, "approvals": AgentDescriptions.approvals,
        "messages": AgentDescriptions.messages, "watch": WatchDescriptions.all, "leases": LeaseDescriptions.all,
        "records": RecordDescriptions.all, "transfer": TransferDescriptions.all + FeedDescriptions.all,
        "keys": KeyDescriptions.all, "node": NodeDescriptions.all + ShardDescriptions.all,
        "cluster": ClusterDescriptions.all + FleetDescriptions.all,
        "moves": MoveDescriptions.all,
    ]
}
