import Foundation
import NIOCore
import NIOHTTP1

/// An HTTP proxy. It tunnels TLS connections (RFC 9110 §9.3.6) and forwards plain requests (RFC 9112 §3.2.2).
package struct HTTPProxy: Hashable, Sendable, CustomStringConvertible {
    private static let headBytesMax = 16 * 1024

    package let endpoint: Endpoint
    /// The environment variable that names the proxy.
    private let variable: String
    /// The value of `Proxy-Authorization`.
    private let authorization: String?

    /// Omits the password, so that it appears in no message or log.
    package var description: String { "the proxy \(endpoint.authority) from \(variable)" }

    /// Parses `[scheme://][user:password@]host[:port]`.
    package init(_ text: String, variable: String) throws(ExchangeError) {
        let schemeEnd = text.range(of: "://")?.upperBound
        let scheme = schemeEnd.map { String(text[..<$0]) } ?? "http://"
        var rest = text[(schemeEnd ?? text.startIndex)...]
        var credentials: String?
        if let at = rest.lastIndex(of: "@") {
            let written = String(rest[..<at])
            credentials = (written.removingPercentEncoding ?? written) + (written.contains(":") ? "" : ":")
            rest = rest[at...].dropFirst()
        }
        do { endpoint = try Endpoint(parsing: scheme + rest) } catch {
            throw .connectFailed(
                "\(variable) must be an http or https URL such as http://proxy:3128; correct it, or list the host in "
                    + "NO_PROXY")
        }
        self.variable = variable
        authorization = credentials.map { "Basic " + Data($0.utf8).base64EncodedString() }
    }

    private var headers: [(String, String)] { authorization.map { [("Proxy-Authorization", $0)] } ?? [] }

    /// Rewrites a plain request, so that the proxy forwards it to `server`.
    func forwarding(_ request: HTTPRequest, to server: Endpoint) -> HTTPRequest {
        request.prefixingTarget(with: "http://" + server.hostHeader, adding: headers)
    }

    /// Explains a status with which the proxy refused to pass a request on.
    func refusal(status: UInt, for server: Endpoint) -> ExchangeError {
        let remedy =
            status == 407
            ? "set \(variable) to http://USER:PASSWORD@\(endpoint.authority)"
            : "list the host in NO_PROXY to connect directly"
        return .connectFailed("\(self) returned status \(status) for \(server.authority); \(remedy)")
    }

    /// Turns a connection to the proxy into a tunnel to `server`. Must be called on the channel's event loop.
    /// - Returns: A future that fails with `ExchangeError`, after which the caller must close the channel.
    func openTunnel(to server: Endpoint, on channel: any Channel, within time: TimeAmount) -> EventLoopFuture<Void> {
        let status = channel.eventLoop.makePromise(of: UInt.self)
        let deadline = channel.eventLoop.scheduleTask(in: time) {
            status.fail(ChannelError.connectTimeout(time))
        }
        let pipeline = channel.pipeline.syncOperations
        let decoder = ByteToMessageHandler(LenientHeadDecoder(bytesMax: Self.headBytesMax))
        let reader = StatusReader(status)
        do {
            try pipeline.addHandlers(decoder, reader)
            let fields = HTTPHeaders([("Host", server.authority)] + headers)
            let request = ByteBuffer(startLine: "CONNECT \(server.authority) HTTP/1.1", headers: fields)
            channel.writeAndFlush(request, promise: nil)
        } catch {
            status.fail(error)
        }
        return status.futureResult.always { _ in deadline.cancel() }.assumeIsolated().flatMap { code in
            guard (200..<300).contains(code) else {
                return channel.eventLoop.makeFailedFuture(refusal(status: code, for: server))
            }
            return .andAllSucceed(
                [pipeline.removeHandler(reader), pipeline.removeHandler(decoder)], on: channel.eventLoop)
        }.nonisolated()
    }
}

/// Reports the status of the proxy's response to `CONNECT`.
private final class StatusReader: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPClientResponsePart

    private let status: EventLoopPromise<UInt>

    init(_ status: EventLoopPromise<UInt>) { self.status = status }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if case .head(let head) = unwrapInboundIn(data) { status.succeed(head.status.code) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { status.fail(error) }

    func channelInactive(context: ChannelHandlerContext) { status.fail(ChannelError.eof) }
}
