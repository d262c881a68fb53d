import Dispatch
import MnemeHTTPClient
import MnemeStore
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import TLS
import TestFiles
import Testing

@testable import TestSupport
@testable import Webhooks

/// A single delivery attempt over a socket: responses, timeouts, name resolution and the overall deadline.
@Suite struct WebhookSenderTests {
    private static let message = WebhookMessage(.example(), secretHash: [], nowNanoseconds: TestClock.start)

    /// A fake resolver. Lookups of names that start with `stuck` block until `free()` is called.
    private final class FakeResolver: Sendable {
        private let release = DispatchSemaphore(value: 0)
        let asked = Mutex<[String]>([])
        let bell = EventSignal()
        private let addresses: [[UInt8]]

        init(_ addresses: [[UInt8]] = [[127, 0, 0, 1]]) { self.addresses = addresses }

        func look(up host: String) throws -> [[UInt8]] {
            asked.withLock { $0.append(host) }
            bell.notify()
            if host.hasPrefix("stuck") {
                release.wait()
                release.signal()
            }
            return addresses
        }
        func free() { release.signal() }
    }

    private static func withSender(
        _ names: FakeResolver = FakeResolver(), timeout: TimeAmount = .seconds(20), trusting: TLSContext? = nil,
        _ body: (WebhookSender, NameResolver) async throws -> Void
    ) async throws {
        let resolver = NameResolver {
            try names.look(up: $0).map { try SocketAddress(packedIPAddress: ByteBuffer(bytes: $0), port: 0) }
        }
        defer { names.free() }
        let loops = MultiThreadedEventLoopGroup.singleton
        try await body(WebhookSender(loops: loops, resolver: resolver, timeout: timeout, trusting: trusting), resolver)
    }

    private static func withServer(
        tls: TLSContext? = nil, isProxy: Bool = false, _ body: (Int, @Sendable () -> [String]) async throws -> Void
    ) async throws {
        let seen = Mutex<[String]>([])
        let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if isProxy {
                        try channel.pipeline.syncOperations.addHandler(
                            Tunnel { line in seen.withLock { $0.append(line) } })
                    }
                    if let tls { try channel.pipeline.syncOperations.addHandler(TLSHandler(server: tls)) }
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                    try channel.pipeline.syncOperations.addHandler(Hook { line in seen.withLock { $0.append(line) } })
                }
            }.bind(host: "127.0.0.1", port: 0).get()
        let port = try #require(server.localAddress?.port)
        try await body(port) { seen.withLock { $0 } }
        try await server.close()
    }

    @Test("only 2xx counts as delivered, not other statuses, redirects, disconnects or timeouts")
    func responses() async throws {
        try await Self.withSender { sender, _ in
            try await Self.withServer { port, seen in
                #expect(await sender.send(Self.message, to: "http://127.0.0.1:\(port)/204").problem == nil)
                #expect(await sender.send(Self.message, to: "http://localhost:\(port)/500").problem == "answered 500")
                #expect(await sender.send(Self.message, to: "http://127.0.0.1:\(port)/302").problem == "answered 302")
                let closed = await sender.send(Self.message, to: "http://127.0.0.1:\(port)/close").problem
                #expect(closed == "the connection was closed without a response")
                #expect(
                    await sender.send(Self.message, to: "https://127.0.0.1:\(port)/204").problem != nil, "no TLS there")
                #expect(await sender.send(Self.message, to: "http://10.0.0.1/").problem != nil)
                #expect(seen().first == "POST /204 \(String(decoding: Self.message.body, as: UTF8.self))")
            }
        }
        try await Self.withSender(timeout: .milliseconds(500)) { sender, _ in
            try await Self.withServer { port, _ in
                let silent = await sender.send(Self.message, to: "http://127.0.0.1:\(port)/silent").problem
                #expect(silent == "no response within 500 ms")
            }
        }
    }

    @Test("a TLS delivery succeeds only if the server's certificate is trusted and valid")
    func overTLS() async throws {
        let made = try await TestCertificates.made()
        let client = try TLSContext.client(authorityFile: made.authority, certificateFile: nil, keyFile: nil)
        let cases = [(made.server, nil), (made.selfSigned, TLSError.selfSigned), (made.expired, .expired)]
        for (pair, reason) in cases {
            let server = try TLSContext.server(
                certificateFile: pair.certificate, keyFile: pair.key, allowlist: nil)
            try await Self.withSender(trusting: client) { sender, _ in
                try await Self.withServer(tls: server) { port, seen in
                    for host in reason == nil ? ["localhost", "127.0.0.1"] : ["localhost"] {
                        let problem = await sender.send(Self.message, to: "https://\(host):\(port)/204").problem
                        #expect(problem == reason?.description, "\(host)")
                    }
                    #expect(seen().count == (reason == nil ? 2 : 0))
                }
            }
        }
        // The system trust store does not contain this CA.
        let server = try TLSContext.server(
            certificateFile: made.server.certificate, keyFile: made.server.key, allowlist: nil)
        try await Self.withSender { sender, _ in
            try await Self.withServer(tls: server) { port, _ in
                let problem = await sender.send(Self.message, to: "https://localhost:\(port)/204").problem
                #expect(problem == TLSError.unknownAuthority.description)
            }
        }
    }

    /// Accepts `CONNECT`, and passes everything after it to the handlers that play the subscriber.
    private final class Tunnel: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private var record: ((String) -> Void)?

        init(_ record: @escaping (String) -> Void) { self.record = record }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard let record = record.take() else { return context.fireChannelRead(data) }
            record(String(String(buffer: unwrapInboundIn(data)).prefix { !$0.isNewline }))
            context.writeAndFlush(NIOAny(ByteBuffer(string: "HTTP/1.0 200 Established\r\n\r\n")), promise: nil)
        }
    }

    @Test func `a proxy gets only a validated address, and TLS verifies the subscriber through it`() async throws {
        let made = try await TestCertificates.made()
        let client = try TLSContext.client(authorityFile: made.authority, certificateFile: nil, keyFile: nil)
        for (pair, reason) in [(made.server, nil), (made.selfSigned, TLSError.selfSigned)] {
            let server = try TLSContext.server(certificateFile: pair.certificate, keyFile: pair.key, allowlist: nil)
            try await Self.withSender { _, pool in
                try await Self.withServer(tls: server, isProxy: true) { port, seen in
                    let proxy = try HTTPProxy("127.0.0.1:\(port)", variable: "HTTPS_PROXY")
                    let sender = WebhookSender(
                        loops: MultiThreadedEventLoopGroup.singleton, resolver: pool, trusting: client,
                        proxy: { _, _ in proxy })
                    let refusal = await sender.send(Self.message, to: "https://hooks.test:\(port)/204").problem
                    #expect(refusal == "'hooks.test' resolves to a loopback address" && seen().isEmpty)
                    let problem = await sender.send(Self.message, to: "https://localhost:\(port)/204").problem
                    #expect(problem == reason?.description)
                    #expect(seen().first == "CONNECT 127.0.0.1:\(port) HTTP/1.1")
                    #expect(seen().count == (reason == nil ? 2 : 1))
                }
            }
        }
    }

    @Test("a subscriber that listens only on its second address is reached on the first attempt")
    func eachAddress() async throws {
        let both = FakeResolver([[UInt8](repeating: 0, count: 15) + [1], [127, 0, 0, 1]])
        try await Self.withSender(both) { sender, _ in
            try await Self.withServer { port, seen in
                #expect(await sender.send(Self.message, to: "http://localhost:\(port)/204").problem == nil)
                #expect(seen().count == 1)
            }
        }
    }

    @Test("a refused connection and a host name that resolves to loopback both fail")
    func refused() async throws {
        try await Self.withSender { sender, _ in
            var free = 0
            try await Self.withServer { port, _ in free = port }
            #expect(await sender.send(Self.message, to: "http://127.0.0.1:\(free)/204").problem != nil)
            let inside = await sender.send(Self.message, to: "https://inside.example.com/").problem
            #expect(inside == "'inside.example.com' resolves to a loopback address")
        }
    }

    @Test("the deadline includes the name lookup, and a late result is ignored")
    func lateName() async throws {
        let names = FakeResolver()
        try await Self.withServer { port, seen in
            try await Self.withSender(names) { patient, resolver in
                let sender = WebhookSender(
                    loops: MultiThreadedEventLoopGroup.singleton, resolver: resolver, timeout: .milliseconds(500))
                let stuck = await sender.send(Self.message, to: "https://stuck.example.com/").problem
                #expect(stuck == "the host name was not resolved within 500 ms")
                #expect(await patient.send(Self.message, to: "http://localhost:\(port)/204").problem == nil)
            }
            #expect(seen().count == 1)
        }
    }

    @Test("the names of subscribers cannot take all of the resolver's threads")
    func bounds() async throws {
        try await Self.withSender { sender, resolver in
            let loop = MultiThreadedEventLoopGroup.singleton.any()
            for number in 0..<WebhookSender.lookupsMax {
                _ = resolver.addresses(of: "stuck\(number).example.com", on: loop, within: .zero)
            }
            let refused = await sender.send(Self.message, to: "https://example.com/").problem
            #expect(refused == "cannot look up 'example.com' while the lookups of 64 other names hang")
            let others = try await resolver.addresses(of: "peer", on: loop, within: .hours(1)).get()
            #expect(others.count == 1)
        }
    }

    @Test("a send stuck in a lookup ends at once when it is cancelled")
    func cancelled() async throws {
        let names = FakeResolver()
        try await Self.withSender(names) { sender, _ in
            let sending = Task { await sender.send(Self.message, to: "https://stuck.example.com/").problem }
            try await names.bell.wait(for: "the lookup") { names.asked.withLock { $0.count } == 1 }
            sending.cancel()
            #expect(await sending.value == "this node is stopping")
        }
    }

    /// Responds with the status code given in the request path.
    private final class Hook: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart
        typealias OutboundOut = HTTPServerResponsePart
        private let record: (String) -> Void
        private var head: HTTPRequestHead?
        private var body = ""

        init(_ record: @escaping (String) -> Void) { self.record = record }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            switch unwrapInboundIn(data) {
            case .head(let head): self.head = head
            case .body(let buffer): body += String(buffer: buffer)
            case .end:
                let path = String(head?.uri.dropFirst() ?? "")
                record("\(head?.method.rawValue ?? "") /\(path) \(body)")
                if path == "silent" { return }
                guard let status = Int(path) else { return context.close(promise: nil) }
                var headers = HTTPHeaders([("content-length", "0")])
                if status == 302 { headers.add(name: "location", value: "/204") }
                context.write(
                    wrapOutboundOut(
                        .head(.init(version: .http1_1, status: .init(statusCode: status), headers: headers))),
                    promise: nil)
                context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
            }
        }
    }
}
