import NIOCore
import NIOHTTP1
import TextFormats

/// Encodes the status line, headers and chunk framing of one response (RFC 9112, sections 4 to 7).
///
/// A small response becomes one buffer and one system call. NIO's encoder would pass three parts through the pipeline.
struct ResponseFraming {
    static let continueResponse = ByteBuffer(staticString: "HTTP/1.1 100 Continue\r\n\r\n")
    private static let statusLinePrefix: StaticString = "HTTP/1.1 "

    /// Whether the request was HTTP/1.0, which has no chunked encoding and closes the connection by default.
    var isHTTP10 = false
    var hasBody = true
    /// Whether the connection is closed after this response.
    var closes = false
    private var isChunked = false
    private var hasBegun = false

    /// Returns the bytes that start every response, or nil if they were already sent.
    mutating func takeStatusLinePrefix() -> ByteBuffer? {
        defer { hasBegun = true }
        return hasBegun ? nil : ByteBuffer(staticString: Self.statusLinePrefix)
    }

    /// - Parameter date: The complete `Date` header line.
    mutating func head(of response: APIResponse, date: String, includesBody: Bool) -> ByteBuffer {
        var bytes = ByteBufferAllocator().buffer(capacity: 384 + (includesBody ? response.body.count : 0))
        if !hasBegun { bytes.writeStaticString(Self.statusLinePrefix) }
        hasBegun = true
        if response.status == 200 {
            bytes.writeStaticString("200 OK\r\n")
        } else {
            bytes.writeString("\(response.status) \(HTTPResponseStatus(statusCode: response.status).reasonPhrase)\r\n")
        }
        var hasLength = false
        var hasCacheControl = false
        for field in response.headers.fields {
            if ASCII.equalIgnoringCase(field.name, "content-length") { hasLength = true }
            if ASCII.equalIgnoringCase(field.name, "cache-control") { hasCacheControl = true }
            Self.write(field.name, field.value, to: &bytes)
        }
        // A shared cache does not treat `X-API-Key` as a credential, and would serve one caller's response to others.
        if !hasCacheControl { bytes.writeStaticString("Cache-Control: no-store\r\n") }
        if response.status == 204 || response.status == 304 {
            hasBody = false
        } else if !hasLength {
            writeLength(of: response, to: &bytes)
        }
        if closes || isHTTP10 { Self.write("Connection", closes ? "close" : "keep-alive", to: &bytes) }
        bytes.writeString(date)
        bytes.writeStaticString("\r\n")
        if includesBody, hasBody { bytes.writeBytes(response.body) }
        return bytes
    }

    private mutating func writeLength(of response: APIResponse, to bytes: inout ByteBuffer) {
        if response.stream == nil {
            Self.write("Content-Length", String(response.body.count), to: &bytes)
        } else if isHTTP10 {
            closes = true
        } else {
            isChunked = true
            Self.write("Transfer-Encoding", "chunked", to: &bytes)
        }
    }

    /// Writes one header field. Control characters become spaces, which prevents header injection.
    private static func write(_ name: String, _ value: String, to bytes: inout ByteBuffer) {
        var name = name
        var value = value
        bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: name.utf8.count + value.utf8.count + 4) { buffer in
            var count = 0
            func put(_ byte: UInt8) {
                buffer[count] = byte
                count += 1
            }
            name.withUTF8 { for byte in $0 { put(max(byte, 0x20)) } }
            put(UInt8(ascii: ":"))
            put(UInt8(ascii: " "))
            value.withUTF8 { for byte in $0 { put(max(byte, 0x20)) } }
            put(UInt8(ascii: "\r"))
            put(UInt8(ascii: "\n"))
            return count
        }
    }

    /// - Parameter chunk: Must not be empty, because an empty chunk ends the body.
    func framed(_ chunk: ArraySlice<UInt8>) -> ByteBuffer {
        var bytes = ByteBufferAllocator().buffer(capacity: chunk.count + 16)
        if isChunked { bytes.writeString(String(chunk.count, radix: 16) + "\r\n") }
        bytes.writeBytes(chunk)
        if isChunked { bytes.writeStaticString("\r\n") }
        return bytes
    }

    /// The bytes that follow the last chunk.
    var end: ByteBuffer { isChunked ? ByteBuffer(staticString: "0\r\n\r\n") : ByteBuffer() }
}
