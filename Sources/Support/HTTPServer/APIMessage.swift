import TextFormats

/// Header fields in the order they arrived; names are compared without regard to ASCII case.
public struct APIHeaders: Hashable, Sendable {
    /// One HTTP header field.
    public struct Field: Hashable, Sendable {
        public var name: String
        public var value: String
        public init(name: String, value: String) {
            self.name = name
            self.value = value
        }
    }
    public var fields: [Field]

    public init(_ fields: [Field] = []) { self.fields = fields }
    public init(_ pairs: [(String, String)]) { fields = pairs.map { Field(name: $0.0, value: $0.1) } }

    /// The first field with this name. Setting replaces all fields of the name; nil removes them.
    public subscript(name: String) -> String? {
        get { fields.first { ASCII.equalIgnoringCase($0.name, name) }?.value }
        set {
            fields.removeAll { ASCII.equalIgnoringCase($0.name, name) }
            if let newValue { fields.append(Field(name: name, value: newValue)) }
        }
    }

    /// How many fields have this name.
    public func count(_ name: String) -> Int { fields.count { ASCII.equalIgnoringCase($0.name, name) } }
}

/// An HTTP request as handlers see it, independent of any HTTP library.
public struct APIRequest: Sendable {
    /// The maximum body size, as in ai-memory v0.6.3.
    public static let bodyBytesMax = 2_097_152
    /// The maximum body size on the routes that accept large bodies.
    public static let largeBodyBytesMax = 24 << 20

    public var method: String
    /// The path as received: percent-encoded, without the query.
    public var path: String
    /// The query without the question mark, or nil if there was none.
    public var rawQuery: String?
    public var headers: APIHeaders
    public var body: [UInt8]
    /// The limit that applies to this request's body.
    public var bodyBytesMax = Self.bodyBytesMax
    /// Whether the body exceeded `bodyBytesMax` and was discarded, leaving `body` empty. The handler reports the error,
    /// because a wrong path or content type takes precedence.
    public var bodyExceedsLimit: Bool
    /// The client's connection, or nil for a request that did not arrive over one.
    public var client: ClientPresence?
    public var source = RequestSource()

    public init(
        method: String, path: String, rawQuery: String? = nil, headers: APIHeaders = APIHeaders(), body: [UInt8] = [],
        bodyExceedsLimit: Bool = false
    ) {
        self.method = method
        self.path = path
        self.rawQuery = rawQuery
        self.headers = headers
        self.body = body
        self.bodyExceedsLimit = bodyExceedsLimit
    }
}

/// An HTTP response as handlers return it, independent of any HTTP library.
public struct APIResponse: Sendable {
    /// HTTP status code.
    public var status: Int
    public var headers: APIHeaders
    public var body: [UInt8]
    /// Streams further bytes after `body`, as fast as the client reads. Its task is cancelled when the client
    /// disconnects. If it throws, the connection is closed without completing the response.
    public var stream: (@Sendable (BodyWriter) async throws -> Void)?

    public init(status: Int, headers: APIHeaders = APIHeaders(), body: [UInt8] = []) {
        self.status = status
        self.headers = headers
        self.body = body
    }

    /// Returns a response whose body is already encoded as JSON.
    public static func json(_ status: Int, _ body: [UInt8]) -> APIResponse {
        var response = APIResponse(status: status, body: body)
        // Nearly every response gets a few more header fields.
        response.headers.fields.reserveCapacity(5)
        response.headers.fields.append(.init(name: "content-type", value: "application/json"))
        return response
    }
    /// Returns the start of a stream of server-sent events, which proxies are asked not to buffer.
    public static func eventStream(startingWith body: [UInt8]) -> APIResponse {
        let headers = [("content-type", "text/event-stream"), ("x-accel-buffering", "no")]
        return APIResponse(status: 200, headers: APIHeaders(headers), body: body)
    }
    /// Returns a response with a UTF-8 plain-text body.
    public static func text(_ status: Int, _ text: String) -> APIResponse {
        APIResponse(
            status: status, headers: APIHeaders([.init(name: "content-type", value: "text/plain; charset=utf-8")]),
            body: Array(text.utf8))
    }
}
