import NIOCore
import NIOHTTP1

/// NIO's HTTP/1.1 client codec for one connection, with this module's limits and errors.
///
/// The decoder drops interim (1xx) responses. It expects no body after `HEAD`, 204 and 304, and ends a body that has
/// no length when the connection closes.
struct ClientCodec {
    private static let headBytesMax = 16 * 1024
    /// Callers that read only the head talk to third-party servers, which may send many cookies and policies.
    private static let thirdPartyHeadBytesMax = 256 * 1024

    /// Nil if only the head is read, which `LenientHeadDecoder` does.
    private let decoder: HTTPResponseDecoder?

    /// Set on a plain connection to a proxy, which forwards each request to the server.
    let forwarding: (proxy: HTTPProxy, server: Endpoint)?

    init(limits: HTTPConnection.Limits, forwarding: (proxy: HTTPProxy, server: Endpoint)?) {
        self.forwarding = forwarding
        var configuration = NIOHTTPDecoderLimitConfiguration()
        configuration.maxHeaderFieldSize = Self.headBytesMax
        configuration.maxHeaderListSize = Self.headBytesMax
        configuration.maxHeaderFieldCount = Self.headBytesMax / 4
        decoder =
            limits.readsBody
            ? HTTPResponseDecoder(
                leftOverBytesStrategy: .dropBytes, informationalResponseStrategy: .drop,
                limitConfiguration: configuration)
            : nil
    }

    func install(in pipeline: ChannelPipeline.SynchronousOperations) throws {
        var configuration = HTTPRequestEncoder.Configuration()
        configuration.automaticallySetFramingHeaders = false
        try pipeline.addHandler(HTTPRequestEncoder(configuration: configuration))
        if let decoder {
            try pipeline.addHandler(ByteToMessageHandler(decoder))
        } else {
            try pipeline.addHandler(ByteToMessageHandler(LenientHeadDecoder(bytesMax: Self.thirdPartyHeadBytesMax)))
        }
    }

    /// - Parameter context: The context of a handler that follows the codec in the pipeline.
    /// - Throws: `ExchangeError.invalidRequest`, in which case nothing was written.
    func write(_ request: HTTPRequest, context: ChannelHandlerContext) throws(ExchangeError) {
        let request = forwarding.map { $0.proxy.forwarding(request, to: $0.server) } ?? request
        if let head = request.head {
            try Self.validate(head)
            context.write(NIOAny(HTTPClientRequestPart.head(head)), promise: nil)
        } else {
            // The encoder passes the bytes through as a body, so the decoder needs a dummy request to expect a
            // response.
            decoder?.write(data: .head(HTTPRequestHead(version: .http1_1, method: .POST, uri: "/")))
        }
        if request.body.readableBytes > 0 {
            context.write(NIOAny(HTTPClientRequestPart.body(.byteBuffer(request.body))), promise: nil)
        }
        context.writeAndFlush(NIOAny(HTTPClientRequestPart.end(nil)), promise: nil)
    }

    /// Ensures that no field can break out of its line. NIO's validator would also reject `|` and `{` in a query, which
    /// browsers send and webhook URLs may contain.
    private static func validate(_ head: HTTPRequestHead) throws(ExchangeError) {
        func isWord(_ text: String) -> Bool { text.utf8.allSatisfy { $0 > 0x20 && $0 != 0x7f } }
        guard isWord(head.method.rawValue), isWord(head.uri) else {
            throw .invalidRequest("its method or path contains a space or a control character")
        }
        for (name, value) in head.headers
        where !isWord(name) || value.utf8.contains(where: { ($0 < 0x20 && $0 != 0x09) || $0 == 0x7f }) {
            throw .invalidRequest("a header contains a control character")
        }
    }

    /// Rejects a proxy's demand for a password, and a compressed transfer coding, which the decoder would pass on as
    /// the body.
    func check(_ head: HTTPResponseHead) throws(ExchangeError) {
        if let (proxy, server) = forwarding, head.status == .proxyAuthenticationRequired {
            throw proxy.refusal(status: head.status.code, for: server)
        }
        guard head.headers[canonicalForm: "transfer-encoding"].allSatisfy({ $0.lowercased() == "chunked" }) else {
            throw .malformed("unknown Transfer-Encoding")
        }
    }

    /// Translates an error of the decoder.
    /// - Returns: nil for any other error.
    static func failure(for error: any Error) -> ExchangeError? {
        if error is NIOHTTPDecoderError { return .malformed("a response without a request") }
        guard let error = error as? HTTPParserError else { return nil }
        switch error {
        case .invalidEOFState: return .closed(afterSending: true)
        case .headerOverflow: return .malformed("the headers are too large")
        case .invalidConstant, .invalidVersion, .invalidStatus: return .malformed("no HTTP/1.x status line")
        default: return .malformed("a header or chunk is malformed, or a line does not end with CRLF (\(error))")
        }
    }
}
