import NIOCore
import NIOHTTP1

/// The status, headers and body of a response.
public struct HTTPResponse: Sendable {
    /// The HTTP status code.
    public var status: Int
    /// The body, with any chunked transfer encoding removed.
    public var body: ByteBuffer
    private var headers = HTTPHeaders()

    /// Creates a response. The headers are parsed from `head`, which has the format described for that property.
    public init(status: Int, head: ByteBuffer, body: ByteBuffer) {
        self.status = status
        self.body = body
        self.head = head
    }

    init(_ head: HTTPResponseHead) {
        status = Int(head.status.code)
        headers = head.headers
        body = ByteBuffer()
    }

    /// The status line and the header lines, each with its CRLF, and the empty line.
    public var head: ByteBuffer {
        get {
            let reason = HTTPResponseStatus(statusCode: status).reasonPhrase
            return ByteBuffer(startLine: "HTTP/1.1 \(status) \(reason)", headers: headers)
        }
        set {
            let lines = String(buffer: newValue).split(whereSeparator: \.isNewline)
            let fields = lines.map { $0.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false) }
            headers = HTTPHeaders(fields.filter { $0.count == 2 }.map { (String($0[0]), Self.trimmed($0[1])) })
        }
    }

    /// A copy of the body as an array.
    public var bodyBytes: [UInt8] { Array(body.readableBytesView) }
    /// The body decoded as UTF-8. Invalid bytes become replacement characters.
    public var bodyText: String { String(decoding: body.readableBytesView, as: UTF8.self) }

    /// The value of the first header with this name, ignoring ASCII case.
    public func header(_ name: String) -> String? { headers.first(name: name).map { Self.trimmed($0[...]) } }

    /// The delay that `Retry-After` requests. Nil also for the rare form that names a date.
    package var retryAfterSeconds: Int64? { header("retry-after").flatMap { Int64($0) } }

    /// The 4xx statuses that indicate a temporary condition.
    package static let transientClientErrors: Set<Int> = [408, 425, 429]

    /// All headers, in the order in which they arrived.
    package var fields: [(name: String, value: String)] { headers.map { ($0.name, $0.value) } }

    /// The values of all headers with this name.
    package func headers(named name: String) -> [String] { headers[name] }

    private static func trimmed(_ value: Substring) -> String {
        var value = value.drop { $0 == " " || $0 == "\t" }
        while value.last == " " || value.last == "\t" { value.removeLast() }
        return String(value)
    }
}
