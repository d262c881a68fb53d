import APICodec
import HTTPServer
import JSON
import Operations

/// The member `warning` of responses.
extension RouteCall {
    private static let ignoredNamesMax = 10

    /// Calls a handler, and adds the warnings of its operation to the response.
    func reportingWarnings(_ handler: Route.Handler) async throws -> APIResponse {
        let warnings = RequestWarnings()
        var caller = caller
        caller.warnings = warnings
        var response = try await handler(made(by: caller))
        guard !warnings.isEmpty, response.stream == nil else { return response }
        response.body = warnings.added(to: try JSONValue.parse(response.body)).encoded()
        return response
    }

    /// Returns a warning that names the fields which a route of version 1 ignores. Clients of v0.6.3 rely on its success.
    /// - Parameters:
    ///   - bodies: The objects that have the route's fields, unless these are in the query.
    ///   - inQuery: The query fields that a route with a body also reads.
    func ignoredFields(
        besides known: Shape, or others: [String] = [], in bodies: [BodyFields]? = nil, inQuery: [String] = []
    ) -> JSONValue? {
        func isUnknown(_ key: String) -> Bool { !known.members.contains { $0.name == key } && !others.contains(key) }
        var names = query.keys.filter { bodies == nil ? isUnknown($0) : !inQuery.contains($0) }
        for body in bodies ?? [] { names += body.keys.filter { isUnknown($0) && body.present($0) != nil } }
        names.removeAll { $0.isEmpty || $0 == "partial" || Self.alwaysAllowed.contains($0) }
        guard !names.isEmpty else { return nil }
        let distinct = Set(names).sorted()
        let shown = distinct.prefix(Self.ignoredNamesMax).map { "'\(Validation.shortened($0))'" }
        return .string(
            "ignored \(shown.joined(separator: ", "))\(distinct.count > shown.count ? " and others" : ""); valid fields "
                + "of the \(bodies == nil ? "query" : "body"): \(known.names.joined(separator: ", "))")
    }
}

extension Shape {
    static let warning: Shape = [
        "warning?": .text.described("Names ignored fields, or memories that have become current or outdated.")
    ]
}
