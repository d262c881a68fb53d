import NIOCore
import NIOHTTP1

/// Decodes only the head of a response, without validating its headers.
///
/// Webhook receivers are often short scripts that end lines with a bare LF or send malformed headers. NIO's decoder
/// rejects such a response, and a delivered event would then be sent again indefinitely. Leniency is safe here, because
/// no body is read and the connection is not reused.
struct LenientHeadDecoder: ByteToMessageDecoder {
    typealias InboundOut = HTTPClientResponsePart

    private var remainingBytes: Int
    /// Nil until the status line has arrived.
    private var head: HTTPResponseHead?

    init(bytesMax: Int) { remainingBytes = bytesMax }

    mutating func decode(context: ChannelHandlerContext, buffer: inout ByteBuffer) throws -> DecodingState {
        let length = buffer.readableBytesView.firstIndex(of: UInt8(ascii: "\n")).map { $0 - buffer.readerIndex + 1 }
        guard length ?? buffer.readableBytes <= remainingBytes else { throw HTTPParserError.headerOverflow }
        guard let length, var line = buffer.readBytes(length: length)?.dropLast() else { return .needMoreData }
        remainingBytes -= length
        if line.last == UInt8(ascii: "\r") { line.removeLast() }
        if head == nil {
            if !line.isEmpty { head = try Self.head(statusLine: line) }
        } else if let colon = line.firstIndex(of: UInt8(ascii: ":")) {
            let name = line[..<colon]
            guard name.allSatisfy({ $0 < 0x80 }) else { return .continue }
            head?.headers.add(
                name: String(decoding: name, as: UTF8.self),
                value: String(decoding: line[(colon + 1)...], as: UTF8.self))
        } else if line.isEmpty, let head = head.take(), head.status.code >= 200 || head.status == .switchingProtocols {
            // Other 1xx responses are interim, and the final response follows them.
            context.fireChannelRead(wrapInboundOut(.head(head)))
            buffer.moveReaderIndex(to: buffer.writerIndex)
        }
        return .continue
    }

    private static func head(statusLine line: ArraySlice<UInt8>) throws(HTTPParserError) -> HTTPResponseHead {
        guard line.starts(with: "HTTP/1.".utf8), line.dropFirst(8).first == UInt8(ascii: " "),
            let status = Int(String(decoding: line.dropFirst(9).prefix(3), as: UTF8.self)), status >= 100
        else { throw .invalidStatus }
        return HTTPResponseHead(version: .http1_1, status: HTTPResponseStatus(statusCode: status))
    }
}
