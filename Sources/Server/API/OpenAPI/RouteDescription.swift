import JSON

/// What the OpenAPI document says of a route beyond its row in the table.
///
/// A route without a description compiles and is listed with its path alone. `OpenAPITests` then names it.
struct RouteDescription: Sendable {
    /// As `Route.label` has it.
    var label: String
    /// The name of the function in a generated client. It never changes.
    var name: String
    var summary: String
    var query: Shape = [:]
    var headers: Shape = [:]
    var body: Shape?
    var needsBody = true
    /// By status. Errors in the usual envelope are left out.
    var answers: [Int: Shape]
    /// Of the body and of the answers with a status below 300.
    var mediaTypes = (body: "application/json", answer: "application/json")
    /// Whether a successful answer has an `ETag`.
    var isVersioned = false

    init(
        _ label: String, _ name: String, _ summary: String, query: Shape = [:], body: Shape? = nil,
        answers: [Int: Shape]
    ) {
        self.label = label
        self.name = name
        self.summary = summary
        self.query = query
        self.body = body
        self.answers = answers
    }

    func with<Value>(_ part: WritableKeyPath<RouteDescription, Value>, _ value: Value) -> RouteDescription {
        var description = self
        description[keyPath: part] = value
        return description
    }

    /// By their tags, in the order in which a reader should meet them.
    static let groups: KeyValuePairs<String, [RouteDescription]> = [
        "memories": MemoryDescriptions.memories, "recall": MemoryDescriptions.finding,
        "lifecycle": MemoryDescriptions.lifecycle, "graph": GraphDescriptions.all,
        "namespaces": AgentDescriptions.namespaces, "approvals": AgentDescriptions.approvals,
        "messages": AgentDescriptions.messages, "transfer": TransferDescriptions.all,
        "keys": KeyDescriptions.all, "node": NodeDescriptions.all, "cluster": ClusterDescriptions.all,
    ]
}
