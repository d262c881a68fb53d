import APICodec
import HTTPServer
import JSON
import Operations
import Version

/// The OpenAPI 3.1 document of this build. It is generated from the route table, so it always matches the router.
enum OpenAPIDocument {
    static let routes: [Route] = [
        Route(
            "GET", "/api/v2/openapi.json", .open, { _ in .json(200, bytes) }, id: "getOpenAPI", tag: .node,
            summary: "Read this document", responses: [200: .anyObject])
    ]

    /// The encoded document, built on first use.
    static let bytes: [UInt8] = json(of: Route.all + Route.mcp { _ in APIResponse(status: 501) }).encoded()

    static func json(of routes: [Route]) -> JSONValue {
        var paths = JSONObject()
        var shapes = [failure]
        for route in routes {
            let description = route.describe()
            shapes += [description.query, description.body ?? .anything] + description.responses.values
            paths[route.pattern] = (paths[route.pattern] ?? [:]).adding(
                route.method.lowercased(), operation(route, description))
        }
        let schemas = shapes.reduce(into: [String: JSONValue]()) { $0.merge($1.definitions) { first, _ in first } }
        let shared = commonHeaders.members.map { ($0.name, parameter($0, in: "header")) }
        let tags: [JSONValue] = RouteDescription.Tag.allCases.map { ["name": .string($0.rawValue)] }
        let components: JSONValue = [
            "parameters": .object(
                JSONObject(shared + commonQuery.members.map { ($0.name, parameter($0, in: "query")) })),
            "headers": responseHeaders, "responses": ["Failure": failureResponse],
            "schemas": .object(JSONObject(schemas.map { ($0.key, $0.value) })), "securitySchemes": securitySchemes,
        ]
        return [
            "components": components,
            "info": ["description": .string(introduction), "title": "Mneme", "version": .string(productVersion)],
            "openapi": "3.1.0", "paths": .object(paths), "security": [["bearer": []], ["apiKey": []], [:]],
            "servers": [["url": "/"]], "tags": .array(tags),
        ]
    }

    private static func operation(_ route: Route, _ description: RouteDescription) -> JSONValue {
        var object = JSONObject()
        object["operationId"] = .string(description.id)
        object["tags"] = .strings([description.tag.rawValue])
        object["summary"] = .string(description.summary)
        object["x-mneme-roles"] = .strings(route.access.names)
        object["parameters"] = .array(parameters(route, description))
        if let body = description.body {
            object["requestBody"] = [
                "content": content(body, as: description.bodyType),
                "required": .bool(!description.traits.contains(.optionalBody)),
            ]
        }
        var responses = JSONObject([("default", reference("responses/Failure"))])
        for (status, shape) in description.responses {
            var headers: JSONValue = ["X-Mneme-Applied-Index": reference("headers/AppliedIndex")]
            if route.optionHeaders == .consistency {
                headers = headers.adding("X-Mneme-Position", reference("headers/Position"))
            }
            if description.traits.contains(.versioned), status != 202 {
                headers = headers.adding("ETag", reference("headers/ETag"))
            }
            responses[String(status)] = [
                "content": content(shape, as: status < 300 ? description.responseType : "application/json"),
                "description": .string(statusDescriptions[status] ?? "OK"), "headers": headers,
            ]
        }
        object["responses"] = .object(responses)
        return .object(object)
    }

    private static func parameters(_ route: Route, _ description: RouteDescription) -> [JSONValue] {
        let inPath = route.pattern.split(separator: "/").filter { $0.hasPrefix("{") }.map { segment in
            parameter((String(segment.dropFirst().dropLast()), true, .text), in: "path")
        }
        var shared: [String] =
            switch route.optionHeaders {
            case .consistency: ["X-Consistency", "X-Max-Staleness-Ms"]
            case .idempotency: ["Idempotency-Key"]
            case .ignored: []
            }
        if route.honorsLease { shared.append("If-Lease") }
        if !route.access.isDisjoint(with: [.read, .write, .approve, .notify]) { shared += ["X-Agent-Id", "as_agent"] }
        return inPath + description.query.members.map { parameter($0, in: "query") }
            + description.headers.members.map { parameter($0, in: "header") }
            + shared.map { reference("parameters/\($0)") }
    }

    private static func parameter(
        _ member: (name: String, isRequired: Bool, shape: Shape), in location: String
    ) -> JSONValue {
        var schema = member.shape.json.objectValue ?? JSONObject()
        let description = schema["description"]
        schema["description"] = nil
        let parameter: JSONValue = ["in": .string(location), "name": .string(member.name), "schema": .object(schema)]
        return parameter.adding("description", description).adding("required", member.isRequired ? .bool(true) : nil)
    }

    private static func content(_ shape: Shape, as mediaType: String) -> JSONValue {
        [mediaType: ["schema": shape.json]]
    }

    private static func reference(_ path: String) -> JSONValue { ["$ref": .string("#/components/\(path)")] }

    // MARK: Shared components

    private static let introduction = """
        A replicated memory store for AI agents. Any node can serve any request. `/api/v1` is the API of ai-memory \
        v0.6.3, and follows the rules of `/api/v2` with the header `X-Mneme-Rules: v2`. \
        `x-mneme-roles` names the role that a key needs for an operation. Every request may carry the W3C \
        headers `traceparent` and `tracestate`. In a fleet, `X-Mneme-Shard` confines a request to one shard, and \
        names the shard that served a response. Future versions may add fields to responses.
        """

    private static let statusDescriptions = [
        200: "OK", 201: "Created", 202: "Accepted, but not finished yet", 404: "Not found", 409: "Conflict",
        410: "Gone", 503: "Service unavailable",
    ]

    private static let commonHeaders: Shape = [
        "Idempotency-Key?": .text.described(
            "1 to 128 visible ASCII characters. A retry with the same key returns the original outcome."),
        "If-Lease?": .text.described(
            "`NAME/TOKEN`, or several joined by `, `. The write gets 409 unless all are held."),
        "X-Agent-Id?": .text.described("The calling agent. With a key, it must be the key's agent."),
        "X-Consistency?": Shape.choice(["linearizable", "lease", "stale"]).described("The default is linearizable."),
        "X-Max-Staleness-Ms?": .count.described("With `stale`: the response includes every write older than this."),
    ]

    private static let commonQuery: Shape = ["as_agent?": .viewingNamespace]

    private static let responseHeaders: JSONValue = [
        "AppliedIndex": [
            "description": "The log index of the write, or of the last entry that the read saw.",
            "schema": Shape.count.json,
        ],
        "Position": [
            "description": "The position from which a watch returns the changes that this read did not see.",
            "schema": Shape.text.json,
        ],
        "ETag": ["description": "The version, in quotes, for If-Match.", "schema": Shape.text.json],
    ]

    private static let failure = Shape.failureMembers.named("Failure")

    private static let failureResponse: JSONValue = [
        "content": content(failure, as: "application/json").adding("text/plain", ["schema": Shape.text.json]),
        "description": """
        400, 413, 415, 422: the request is invalid; if it cannot be decoded, the response is plain text. 401: the key \
        is missing or invalid. 403: permission denied. 404: not found. 409: conflict. 429: a rate limit was exceeded. \
        503 with `outcome`: the outcome is unknown, so retry with the same Idempotency-Key. 503 with `committed`: the \
        write is committed, but too few federated stores have it. Any other 503: nothing was written.
        """,
        "headers": ["Retry-After": ["description": "Seconds to wait before retrying.", "schema": Shape.count.json]],
    ]

    private static let securitySchemes: JSONValue = [
        "apiKey": ["in": "header", "name": "X-API-Key", "type": "apiKey"],
        "bearer": ["scheme": "bearer", "type": "http"],
    ]
}
