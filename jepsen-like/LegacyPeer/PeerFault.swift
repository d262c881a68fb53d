import JSON

/// What can go wrong with a node's peers, on demand.
///
/// These faults are injected by tests; they are not part of the behaviour of v0.6.3.
///
/// Applies to `/api/v1/sync/…`, that is to what other nodes ask; clients are served as ever.
public struct PeerFault: Hashable, Sendable {
    public enum Kind: Hashable, Sendable {
        /// 500, and nothing is applied.
        case error
        /// 401, as from a node with an API key; nothing is applied.
        case unauthorized
        /// 413 for a push, as from a proxy with a small body limit; nothing is applied. Rows can still be fetched.
        case rejection
        /// 200 with an `ids` array that lacks the pushed id; nothing is applied.
        case wrongIDs
        /// The request is read and forgotten; no answer, ever.
        case hang
        /// Applied at once, answered after the delay.
        case slowAnswer(Duration)
        /// Lies on the way for so long, then is applied and answered, even if the sender has given up.
        case hold(Duration)
        /// Applied, and then the connection ends without an answer.
        case lostAnswer
        /// As `hang`, and this node's own requests to its peers go nowhere either.
        case cutOff
    }
    public var kind: Kind
    /// How many requests it hits before it is over; nil: until it is taken back.
    public var times: Int?

    public init(_ kind: Kind, times: Int? = nil) {
        self.kind = kind
        self.times = times
    }

    /// From the body of `POST /_test/fault`, such as `{"fault":"hold","milliseconds":300,"times":1}`.
    /// - Returns: nil for `none`.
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

/// One request that another node sent, as it arrived.
public struct ReceivedCall: Hashable, Sendable {
    public var method: String
    /// Path and query, undecoded.
    public var target: String
    public var headers: [PeerHeader]
    public var body: [UInt8]

    public func header(_ name: String) -> String? { headers.first { $0.name.lowercased() == name.lowercased() }?.value }
    /// JSON null when it is none.
    public var json: JSONValue {
        // A body that is no JSON is part of what tests send.
        (try? JSONValue.parse(body)) ?? .null
    }
    public var isPush: Bool { target == "/api/v1/sync/push" }
}
