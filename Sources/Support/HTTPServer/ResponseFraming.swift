import NIOCore
import NIOHTTP1
import TextFormats

/// The bytes around one answer (RFC 9112, sections 4 to 7).
///
/// A small answer becomes one buffer and one system call. NIO's encoder would pass three parts through the pipeline.
struct ResponseFraming {
    static let permission = ByteBuffer(staticString: "HTTP/1.1 100 Continue\r\n\r\n")
    private static let beginning: StaticString = "HTTP/1.1 "

    /// The request was of HTTP/1.0, which knows no chunks and closes unless it is told otherwise.
    var isOldVersion = false
    var hasBody = true
    /// The connection ends with this answer.
    var closes = false
    private var isChunked = false
    private var hasBegun = false

    /// The bytes with which every answer begins; nil when they were given out already.
    mutating func takeBeginning() -> ByteBuffer? {
        defer { hasBegun = true }
        return hasBegun ? nil : ByteBuffer(staticString: Self.beginning)
    }

    /// - Parameter date: the whole line of the `Date` header.
    mutating func head(of response: APIResponse, date: String, includesBody: Bool) -> ByteBuffer {
        var bytes = ByteBufferAllocator().buffer(capacity: 384 + (includesBody ? response.body.count : 0))
        if !hasBegun { bytes.writeStaticString(Self.beginning) }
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
        if closes || isOldVersion { Self.write("Connection", closes ? "close" : "keep-alive", to: &bytes) }
        bytes.writeString(date)
        bytes.writeStaticString("\r\n")
        if includesBody, hasBody { bytes.writeBytes(response.body) }
        return bytes
    }

    private mutating func writeLength(of response: APIResponse, to bytes: inout ByteBuffer) {
        if response.stream == nil {
            Self.write("Content-Length", String(response.body.count), to: &bytes)
        } else if isOldVersion {
            closes = true
        } else {
            isChunked = true
            Self.write("Transfer-Encoding", "chunked", to: &bytes)
        }
    }

    /// Control characters become blanks, so that no text in a field can end it and begin another.
    private static func write(_ name: String, _ value: String, to bytes: inout ByteBuffer) {
        var (name, value) = (name, value)
        bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: name.utf8.count + value.utf8.count + 4) { room in
            var count = 0
            func put(_ byte: UInt8) {
                room[count] = byte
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

    /// - Parameter piece: must not be empty, because an empty chunk ends the body.
    func framed(_ piece: ArraySlice<UInt8>) -> ByteBuffer {
        var bytes = ByteBufferAllocator().buffer(capacity: piece.count + 16)
        if isChunked { bytes.writeString(String(piece.count, radix: 16) + "\r\n") }
        bytes.writeBytes(piece)
        if isChunked { bytes.writeStaticString("\r\n") }
        return bytes
    }

    /// What follows the last piece.
    var end: ByteBuffer { isChunked ? ByteBuffer(staticString: "0\r\n\r\n") : ByteBuffer() }
}
