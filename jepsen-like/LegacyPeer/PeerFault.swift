import JSON

/// A fault that a test injects into a node's federation traffic. It is not part of the behaviour of v0.6.3.
///
/// It applies to requests from other nodes, under `/api/v1/sync/…`. Client requests are served normally.
public struct PeerFault: Hashable, Sendable {
    /// The effect of a fault on a sync request.
    public enum Kind: Hashable, Sendable {
        /// Responds with 500 and applies nothing.
        case error
        /// Responds with 401, like a node that requires an API key, and applies nothing.
        case unauthorized
        /// Responds to a push with 413, like a proxy with a small body limit, and applies nothing. Rows can still be
        /// fetched.
        case rejection
        /// Responds with 200 and an `ids` array that lacks the pushed id, and applies nothing.
        case wrongIDs
        /// Reads and discards the request, and never responds.
        case hang
        /// Applies the request immediately and responds after the delay.
        case slowAnswer(Duration)
        /// Delays the request, then applies it and responds, even if the sender has timed out.
        case hold(Duration)
        /// Like `hold`, but until this fault is cleared or replaced. Use it without `times`.
        case gate
        /// Applies the request, then closes the connection without a response.
        case lostAnswer
        /// Like `hang`, but the node's own requests to its peers are dropped too.
        case cutOff
    }
    public var kind: Kind
    /// The number of requests that the fault affects; nil means until it is cleared.
    public var times: Int?

    public init(_ kind: Kind, times: Int? = nil) {
        self.kind = kind
        self.times = times
    }

    /// Parses the body of `POST /_test/fault`, such as `{"fault":"hold","milliseconds":300,"times":1}`.
    /// - Returns: nil for the fault `none`.
    static func read(_ value: JSONValue) throws(ShapeError) -> PeerFault? {
        let fields = try Fields(value, at: "")
        let delay = Duration.milliseconds(try fields.optional("milliseconds", Read.integer) ?? 1000)
        let kind: Kind
        switch try fields.required("fault", Read.string) {
        case "none": return nil
        case "error": kind = .error
        case "unauthorized": kind = .unauthorized
        case "rejection": kind = .rejection
        case "hang": kind = .hang
        case "slow-answer": kind = .slowAnswer(delay)
        case "hold": kind = .hold(delay)
        case "lost-answer": kind = .lostAnswer
        case "cut-off": kind = .cutOff
        case let name:
            throw ShapeError(
                path: "fault",
                reason: "`\(name)` is none of none, error, unauthorized, rejection, hang, slow-answer, hold, "
                    + "lost-answer, cut-off")
        }
        return PeerFault(kind, times: try fields.optional("times", Read.integer))
    }
}

/// A sync request from another node, recorded exactly as it arrived.
public struct ReceivedCall: Hashable, Sendable {
    public var method: String
    /// Path and query, undecoded.
    public var target: String
    public var headers: [PeerHeader]
    public var body: [UInt8]

    /// Returns the first header with this name, ignoring case.
    public func header(_ name: String) -> String? { headers.first { $0.name.lowercased() == name.lowercased() }?.value }
    /// The parsed body, or JSON null if it is not valid JSON.
    public var json: JSONValue {
        // Tests send invalid JSON on purpose, so a parse failure is expected.
        (try? JSONValue.parse(body)) ?? .null
    }
    public var isPush: Bool { target == "/api/v1/sync/push" }
}
