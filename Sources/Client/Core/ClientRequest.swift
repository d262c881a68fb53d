import NIOCore

/// One HTTP/1.1 request, independent of the node that it goes to.
public struct ClientRequest: Hashable, Sendable {
    /// The name and value of an HTTP header.
    public struct Header: Hashable, Sendable {
        public var name: String
        public var value: String
        public init(_ name: String, _ value: String) {
            self.name = name
            self.value = value
        }
    }
    /// The HTTP method in upper case, such as `GET`.
    public var method: String
    /// Path and query, already percent-encoded.
    public var target: String
    public var headers: [Header]
    /// The JSON body. If nil, neither a body nor a content type is sent.
    public var body: [UInt8]?
    /// The key that makes a write safe to retry. Leave it nil for reads.
    public var idempotencyKey: String?
    /// The extra time of each attempt, for a request that scans the store. A retry would only begin that scan again. No
    /// attempt starts after the call's timeout.
    var scanMilliseconds: Int64 = 0
    /// Whether a node that refuses for lack of disk space is not asked again.
    package var givesUpOnFullDisk = false

    public init(
        method: String, target: String, headers: [Header] = [], body: [UInt8]? = nil, idempotencyKey: String? = nil
    ) {
        self.method = method
        self.target = target
        self.headers = headers
        self.body = body
        self.idempotencyKey = idempotencyKey
    }

    /// Encodes the request for `HTTPConnection.exchange`.
    /// - Throws: `ClientError.invalidRequest` if a header value is not printable ASCII.
    public func encoded(for endpoint: Endpoint) throws(ClientError) -> ByteBuffer {
        try prepared(for: endpoint).encoded
    }

    /// Converts the request to an `HTTPRequest` for this endpoint.
    /// - Throws: `ClientError.invalidRequest` if a header value is not printable ASCII.
    package func prepared(for endpoint: Endpoint) throws(ClientError) -> HTTPRequest {
        var fields = headers.map { ($0.name, $0.value) }
        if let idempotencyKey { fields.append(("Idempotency-Key", idempotencyKey)) }
        for (name, value) in fields where !value.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7f }) {
            throw .invalidRequest("the value of \(name) must be visible ASCII")
        }
        if body != nil { fields.append(("Content-Type", "application/json")) }
        return HTTPRequest(
            method: method, target: endpoint.pathPrefix + target, host: endpoint.hostHeader, headers: fields, body: body
        )
    }
}

/// Builds a query string.
public struct QueryString: Sendable {
    /// The encoded query, including the leading `?`. It is empty if no parameter was added.
    public private(set) var text = ""
    public init() {}

    /// Appends `name=value` with the value percent-encoded. Does nothing if the value is nil.
    public mutating func add(_ name: String, _ value: String?) {
        guard let value else { return }
        text += text.isEmpty ? "?" : "&"
        text += name
        text += "="
        text += QueryString.percentEncoded(value)
    }
    /// Appends an integer parameter. Does nothing if the value is nil.
    public mutating func add(_ name: String, _ value: Int?) {
        add(name, value.map { String($0) })
    }

    /// Percent-encodes all but the unreserved characters (RFC 3986 §2.3). The result is valid as a path segment or a
    /// query value.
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

/// Generates idempotency keys. A write that is repeated with the same key takes effect once and returns its first
/// outcome.
public enum IdempotencyKey {
    /// Returns a new key of 128 random bits, as 32 hexadecimal digits.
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

extension ClientRequest.Header {
    /// Gives a request to `/api/v1` the rules of `/api/v2`, and not those of ai-memory v0.6.3.
    package static let v2Rules = Self("X-Mneme-Rules", "v2")
}
