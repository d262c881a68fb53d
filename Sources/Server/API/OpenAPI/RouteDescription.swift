/// What the OpenAPI document says about a route.
struct RouteDescription: Sendable {
    /// The groups of operations, in display order.
    enum Tag: String, CaseIterable {
        case memories, recall, lifecycle, history, graph, namespaces, approvals, messages, watch, leases, records
        case transfer, keys, node, cluster, moves
    }

    /// A behaviour that several routes share. It changes only their description.
    enum Trait {
        case optionalBody
        /// A successful response has an `ETag` header.
        case versioned
        /// A fleet gathers the answer from several shards, so the route takes `partial`.
        case gathered
        /// The route changes a fleet's settings, and answers 202 if some shards have not confirmed that.
        case changesSettings
    }

    /// The operation id. Generated clients use it as a function name, so it must never change.
    var id: String
    var tag: Tag
    var summary: String
    var query: Shape
    var headers: Shape
    var body: Shape?
    /// The media type of the request body.
    var bodyType: String
    /// The response schemas by status code. Errors in the standard envelope are omitted.
    var responses: [Int: Shape]
    /// The media type of responses with a status below 300.
    var responseType: String
    var traits: [Trait]

    /// Returns the description with the parameters and responses that its traits imply.
    func expandingTraits() -> RouteDescription {
        var expanded = self
        if traits.contains(.gathered) { expanded.query = query.adding(["partial?": Self.partial]) }
        if traits.contains(.changesSettings) {
            let success: Shape = responses[202] ?? responses[201] ?? responses[200] ?? [:]
            let field = responses[202] == nil ? "pending_shards" : "pending_shards?"
            expanded.responses[202] = success.adding([field: Self.pending])
        }
        return expanded
    }

    private static let partial = Shape.flag.described(
        "In a fleet, true leaves out the shards that do not answer, and names them in the member `missing_shards`. "
            + "By default only a recall or session start in a namespace does so, for what that inherits.")
    private static let pending = Shape.texts.described("The shards of a fleet that have not confirmed the change yet.")
}
