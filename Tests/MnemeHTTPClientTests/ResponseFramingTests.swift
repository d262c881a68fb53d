import NIOCore
import NIOEmbedded
import NIOPosix
import RaftCore
import Testing

@testable import MnemeHTTPClient
@testable import TestSupport

/// The codec and the exchange handler together, on an in-memory channel.
@Suite struct ResponseFramingTests {
    private typealias Outcome = Result<HTTPResponse, ExchangeError>
    private static let get = HTTPRequest(method: "GET", target: "/", host: "h")
    private static let ok = "HTTP/1.1 200 OK\r\n"

    /// Sends the requests, receives each of `responses` in chunks of `size` bytes, and closes.
    private func run(
        _ responses: [[UInt8]], size: Int = 4096, requests: [HTTPRequest] = [Self.get],
        limits: HTTPConnection.Limits = .init()
    ) throws -> (outcomes: [Outcome], sent: String) {
        let channel = EmbeddedChannel()
        let handler = ExchangeHandler(limits: limits)
        try handler.codec.install(in: channel.pipeline.syncOperations)
        try channel.pipeline.syncOperations.addHandler(handler)
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        var outcomes: [Outcome] = []
        for request in requests { handler.exchange(request, timeout: nil) { outcomes.append($0) } }
        for bytes in responses {
            for start in stride(from: 0, to: bytes.count, by: size) where channel.isActive {
                channel.pipeline.fireChannelRead(ByteBuffer(bytes: bytes[start...].prefix(size)))
            }
        }
        var sent = ""
        while let bytes = try channel.readOutbound(as: ByteBuffer.self) { sent += String(buffer: bytes) }
        channel.close(promise: nil)
        channel.embeddedEventLoop.run()
        return (outcomes, sent)
    }

    @Test(arguments: [1, 3, 64, 4096])
    func `every framing is decoded however the bytes are split`(size: Int) throws {
        let wire = [
            "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 201 Created\r\nETag:  \"7\" \r\nContent-LENGTH: 5\r\n\r\nhello",
            Self.ok + "Transfer-Encoding: Chunked\r\n\r\n2;a=b\r\nab\r\nA\r\n0123456789\r\n0\r\nX: y\r\n\r\n",
            "HTTP/1.1 204 N\r\nContent-Length: 5\r\n\r\n", Self.ok + "Content-Length: 999999999\r\n\r\n",
            "HTTP/1.0 200 OK\r\n\r\nall of it",
        ]
        let head = HTTPRequest(method: "HEAD", target: "/", host: "h")
        let requests = [Self.get, HTTPRequest(encoded: Self.get.encoded), Self.get, head, Self.get]
        let responses = try run(wire.map { Array($0.utf8) }, size: size, requests: requests).outcomes.map {
            try $0.get()
        }
        #expect(responses.map(\.status) == [201, 200, 204, 200, 200])
        #expect(responses.map(\.bodyText) == ["hello", "ab0123456789", "", "", "all of it"])
        #expect(responses.first?.header("etag") == "\"7\"" && responses.first?.header("x-absent") == nil)
    }

    @Test func `the codec and pre-encoding produce the same bytes`() throws {
        let request = HTTPRequest(method: "POST", target: "/a?b={|}", host: "h:1", headers: [("K", "é")], body: [0x31])
        let expected = "POST /a?b={|} HTTP/1.1\r\nHost: h:1\r\nK: é\r\nContent-Length: 1\r\n\r\n1"
        #expect(try run([], requests: [request]).sent == expected)
        #expect(try run([], requests: [HTTPRequest(encoded: request.encoded)]).sent == expected)
    }

    @Test(arguments: [("/a b", "K", "v"), ("/\r\n", "K", "v"), ("/", "K\n", "v"), ("/", "K", "v\r\nX: y")])
    func `a target or header that would corrupt its line is never sent`(
        target: String, name: String, value: String
    ) throws {
        let request = HTTPRequest(method: "GET", target: target, host: "h", headers: [(name, value)])
        let (outcomes, sent) = try run([], requests: [request])
        let error = #expect(throws: ExchangeError.self) { try outcomes.first?.get() }
        #expect(sent.isEmpty && error?.mayHaveTakenEffect == false)
    }

    @Test(arguments: [
        "SSH-2.0-OpenSSH_9.2\r\n", "HTTP/2 200\r\n\r\n", "HTTP/1.1 2x0 OK\r\n\r\n", ok + "Content-Length: -1\r\n\r\n",
        ok + "Content-Length: 1\r\nContent-Length: 2\r\n\r\n", ok + "Content-Length: 99999999999999999999\r\n\r\n",
        ok + "Transfer-Encoding: gzip\r\n\r\n", ok + "Transfer-Encoding: chunked\r\n\r\nxyz\r\n",
        ok + "Transfer-Encoding: chunked\r\n\r\n2\r\nabcd\r\n", ok + "X: " + String(repeating: "x", count: 20_000),
    ])
    func `an invalid response is malformed`(wire: String) throws {
        let outcomes = try run([Array(wire.utf8)]).outcomes
        guard case .failure(.malformed)? = outcomes.first else {
            Issue.record("\(outcomes)")
            return
        }
    }

    @Test(arguments: [
        "Content-Length: 11\r\n\r\n0", "\r\n01234567890",
        "Transfer-Encoding: chunked\r\n\r\n6\r\n012345\r\n5\r\n01234\r\n0\r\n\r\n",
    ])
    func `bodies are bounded in every framing`(rest: String) throws {
        let outcomes = try run([Array((Self.ok + rest).utf8)], size: 4, limits: .init(responseBytesMax: 10)).outcomes
        #expect(throws: ExchangeError.bodyTooLarge(bytesMax: 10)) { try outcomes.first?.get() }
    }

    @Test(arguments: [
        "Transfer-Encoding: gzip, chunked", "Content-Length: 9", "X: " + String(repeating: "x", count: 70_000),
    ])
    func `reading only the head returns the status and closes the connection`(field: String) throws {
        var limits = HTTPConnection.Limits(responseBytesMax: 0)
        limits.readsBody = false
        let (outcomes, sent) = try run(
            [Array("\r\n\(Self.ok)\(field)\r\n\r\n".utf8)], requests: [Self.get, Self.get], limits: limits)
        #expect(outcomes.contains { if case .success(let response) = $0 { response.status == 200 } else { false } })
        #expect(sent == String(buffer: Self.get.encoded))
    }

    @Test(
        arguments: [
            "HTTP/1.1 200 OK\nRetry-After: 7\n\n",
            "HTTP/1.0 100 Continue\r\n\r\nHTTP/1.0 200\r\nretry-after:7\n\r\nbody",
            Self.ok + "X A : b\r\n folded\r\nno colon\r\nÄ: \u{1}\r\nContent-Length: 1\t\r\nRetry-After: 7\r\n\r\n",
        ], [1, 4096])
    func `reading only the head accepts the sloppy responses of simple webhook receivers`(
        wire: String, size: Int
    ) throws {
        var limits = HTTPConnection.Limits(responseBytesMax: 0)
        limits.readsBody = false
        let response = try #require(try run([Array(wire.utf8)], size: size, limits: limits).outcomes.first).get()
        #expect(response.status == 200 && response.header("retry-after") == "7")
    }

    @Test(arguments: [
        "SSH-2.0\r\n\r\n", "HTTP/1.1 099 X\r\n\r\n", Self.ok,
        Self.ok + String(repeating: "x", count: 300_000) + "\r\n\r\n",
    ])
    func `reading only the head fails without a complete HTTP head of bounded size`(wire: String) throws {
        var limits = HTTPConnection.Limits(responseBytesMax: 0)
        limits.readsBody = false
        let outcome = try #require(try run([Array(wire.utf8)], limits: limits).outcomes.first)
        #expect(throws: ExchangeError.self) { try outcome.get() }
    }

    @Test func `a damaged response completes each request exactly once`() throws {
        let valid = Array(
            (Self.ok + "A:\r\nTransfer-Encoding: chunked\r\n\r\n2;a\r\nab\r\n0\r\nX:\r\nY: z\r\n\r\n").utf8)
        var random = SplitMix64(seed: 2)
        for _ in 0..<1_000 {
            var wire = valid
            for _ in 0...random.next(below: 3) {
                wire[random.next(below: wire.count)] = valid[random.next(below: valid.count)]
            }
            let outcomes = try run([wire, valid], size: 1 + random.next(below: 40), requests: [Self.get, Self.get])
                .outcomes
            #expect(outcomes.count == 2)
        }
    }

    @Test(arguments: [
        ("Content-Length: 4\r\n\r\nabcd", true), ("\r\nabcd", true), ("Content-Length: 5\r\n\r\nabcd", false),
        ("Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n3\r\nbcd\r\n0\r\n\r\n", true),
        ("Transfer-Encoding: chunked\r\n\r\n9\r\nabcd", false),
    ])
    func `a stream delivers all bytes before it reports its end`(rest: String, isWhole: Bool) async throws {
        let node = try ScriptedNode { _ in .rawThenClose(Self.ok + rest) }
        defer { node.stop() }
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let connection = try await HTTPConnection.connect(to: node.endpoint, on: loop).get()
        defer { connection.close() }
        let stream = try await StreamedResponse(Self.get, on: connection)
        var body = ""
        var isLast = false
        do {
            while !isLast {
                let chunk = try await stream.next(within: .seconds(20))
                body += chunk.response?.bodyText ?? ""
                isLast = chunk.isLast
            }
        } catch {
            #expect(error as? ExchangeError == .closed(afterSending: true))
        }
        #expect(body == "abcd" && isLast == isWhole)
    }
}
