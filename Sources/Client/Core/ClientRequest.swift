import NIOCore

/// One HTTP/1.1 request, independent of the node that it goes to.
public struct ClientRequest: Hashable, Sendable {
    public struct Header: Hashable, Sendable {
        public var name: String
        public var value: String
        public init(_ name: String, _ value: String) {
            self.name = name
            self.value = value
        }
    }
    public var method: String
    /// Path and query, already percent-encoded.
    public var target: String
    public var headers: [Header]
    /// JSON; nil sends none and no content type.
    public var body: [UInt8]?
    /// Set on writes only: makes repeating the request safe.
    public var idempotencyKey: String?

    public init(
        method: String, target: String, headers: [Header] = [], body: [UInt8]? = nil, idempotencyKey: String? = nil
    ) {
        self.method = method
        self.target = target
        self.headers = headers
        self.body = body
        self.idempotencyKey = idempotencyKey
    }

    /// The request as bytes, for `HTTPConnection.exchange`.
    /// - Throws: `ClientError.invalidRequest` for a header value that is not visible ASCII.
    public func encoded(for endpoint: Endpoint) throws(ClientError) -> ByteBuffer {
        try prepared(for: endpoint).encoded
    }

    /// - Throws: `ClientError.invalidRequest` for a header value that is not visible ASCII.
    package func prepared(for endpoint: Endpoint) throws(ClientError) -> HTTPRequest {
        var fields = headers.map { ($0.name, $0.value) }
        if let idempotencyKey { fields.append(("Idempotency-Key", idempotencyKey)) }
        for (name, value) in fields where !value.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7f }) {
            throw .invalidRequest("the value of \(name) must be visible ASCII")
        }
        if body != nil { fields.append(("Content-Type", "application/json")) }
        return HTTPRequest(method: method, target: target, host: endpoint.authority, headers: fields, body: body)
    }
}

/// Builds a query string.
public struct QueryString: Sendable {
    public private(set) var text = ""
    public init() {}

    /// Adds `name=value`; nothing when the value is nil.
    public mutating func add(_ name: String, _ value: String?) {
        guard let value else { return }
        text += text.isEmpty ? "?" : "&"
        text += name
        text += "="
        text += QueryString.percentEncoded(value)
    }
    public mutating func add(_ name: String, _ value: Int?) {
        add(name, value.map { String($0) })
    }

    /// Everything but unreserved characters (RFC 3986 §2.3) as %XX; good for path segments and query values alike.
    public static func percentEncoded(_ value: String) -> String {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(value.utf8.count)
        for byte in value.utf8 {
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"),
                UInt8(ascii: "~"):
                bytes.append(byte)
            default:
                bytes.append(UInt8(ascii: "%"))
                bytes.append(hexDigit(byte >> 4))
                bytes.append(hexDigit(byte & 0x0f))
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private static func hexDigit(_ value: UInt8) -> UInt8 {
        value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "A") + value - 10
    }
}

/// Names one attempt to change something, so that repeating it returns the first outcome.
public enum IdempotencyKey {
    /// 128 random bits as 32 hex digits.
    public static func random() -> String {
        var generator = SystemRandomNumberGenerator()
        var text = ""
        for _ in 0..<2 {
            let digits = String(generator.next() as UInt64, radix: 16)
            text += String(repeating: "0", count: 16 - digits.count) + digits
        }
        return text
    }
}
