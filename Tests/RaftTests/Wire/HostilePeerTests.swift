import NIOCore
import NIOPosix
import Raft
import RaftTCP
import Testing

/// A raw connection or listener whose bytes are controlled by the test.
final class ScriptedPeer: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer
    let received = WireRecorder<UInt8>()
    let closed = WireRecorder<Bool>()
    /// Sent when the first bytes arrive. Nothing is read afterwards.
    let response: [UInt8]?

    init(response: [UInt8]? = nil) { self.response = response }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        received.record(Array(unwrapInboundIn(data).readableBytesView))
        guard let response else { return }
        context.channel.setOption(.autoRead, value: false).assumeIsolated().whenComplete { _ in
            context.writeAndFlush(NIOAny(ByteBuffer(bytes: response)), promise: nil)
        }
    }

    func channelInactive(context: ChannelHandlerContext) { closed.record(true) }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func dial(port: Int) async throws -> any Channel {
        try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .channelInitializer { $0.pipeline.addHandler(self) }
            .connect(host: "127.0.0.1", port: port).get()
    }

    func listen() async throws -> any Channel {
        try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelOption(.autoRead, value: true)
            .childChannelInitializer { $0.pipeline.addHandler(self) }
            .bind(host: "127.0.0.1", port: 0).get()
    }

    static func hello(from: UInt64, to: UInt64) throws -> [UInt8] {
        try Frame.encode(
            ControlFrame.hello(Hello(clusterID: WireNode.cluster, from: NodeID(from), to: NodeID(to))).encode())
    }
}

/// Tests the transport against misbehaving peers that do not read, do not send, claim a false identity or send garbage.
@Suite("Hostile peers")
struct HostilePeerTests {
    private func send(_ bytes: [UInt8], on channel: any Channel) {
        channel.writeAndFlush(ByteBuffer(bytes: bytes), promise: nil)
    }

    @Test("messages for a peer that does not read are dropped at the buffer limit and counted")
    func boundedQueue() async throws {
        var options = WireNode.quickOptions
        options.writeBufferBytesMax = 256 << 10
        let scripted = ScriptedPeer(response: try Frame.encode(ControlFrame.welcome(Welcome(from: NodeID(2))).encode()))
        let listener = try await scripted.listen()
        let node = try await WireNode(1, peers: [2: try #require(listener.localAddress?.port)], options: options)
        try await node.event(.connected(NodeID(2)))
        let payload = SplitMix64.pattern(64 << 10)
        let message = RaftMessage(
            from: NodeID(1), to: NodeID(2), term: Term(1),
            body: .forward(ForwardRequest(proposals: [Proposal(id: .none, payload: payload)])))
        var statistics = try #require(try await node.transport.statistics.first)
        // The kernel's socket buffers absorb a few megabytes first.
        var offered: UInt64 = 0
        while statistics.messagesDropped == 0, offered < 4_000 {
            for _ in 0..<4 { node.transport.send(message) }
            offered += 4
            statistics = try #require(try await node.transport.statistics.first)
            #expect(statistics.bytesQueued <= options.writeBufferBytesMax + (200 << 10), "the queue and one write")
        }
        // Read again, because the last reading may have been taken before a queued message was processed.
        statistics = try #require(try await node.transport.statistics.first)
        #expect(statistics.messagesDropped > 0 && statistics.isConnected)
        let waiting = offered - statistics.messagesSent - statistics.messagesDropped
        #expect(waiting <= 4, "the queue holds at most four such messages")
        await node.transport.stop()
        try await listener.close()
    }

    @Test("a silent connection is closed after the handshake timeout")
    func silence() async throws {
        var options = WireNode.quickOptions
        options.handshakeTimeoutMilliseconds = 50
        let node = try await WireNode(1, peers: [:], options: options)
        let scripted = ScriptedPeer()
        _ = try await scripted.dial(port: node.port)
        try await scripted.closed.wait(for: "end of the connection") { !$0.isEmpty }
        await node.transport.stop()
    }

    @Test("a listener that never responds to the hello is dialled again")
    func unansweredHello() async throws {
        var options = WireNode.quickOptions
        options.handshakeTimeoutMilliseconds = 50
        let scripted = ScriptedPeer()
        let listener = try await scripted.listen()
        let node = try await WireNode(1, peers: [2: try #require(listener.localAddress?.port)], options: options)
        let size = try ScriptedPeer.hello(from: 1, to: 2).count
        let bytes = try await scripted.received.wait(for: "two hellos") { $0.count >= 2 * size }
        let hello = try ScriptedPeer.hello(from: 1, to: 2)
        #expect(Array(bytes[..<(2 * size)]) == hello + hello)
        await node.transport.stop()
        try await listener.close()
    }

    @Test("unidentified connections beyond the limit are closed immediately, and the node keeps working")
    func tooManyUnidentifiedConnections() async throws {
        var options = WireNode.quickOptions
        options.unidentifiedConnectionsMax = 2
        let node = try await WireNode(1, peers: [:], options: options)
        let strangers = [ScriptedPeer(), ScriptedPeer()]
        var channels: [any Channel] = []
        for stranger in strangers { channels.append(try await stranger.dial(port: node.port)) }
        let third = ScriptedPeer()
        _ = try await third.dial(port: node.port)
        try await third.closed.wait(for: "end of the third connection") { !$0.isEmpty }
        #expect(strangers.allSatisfy { $0.closed.elements.isEmpty })
        for channel in channels { try await channel.close() }
        let peer = try await WireNode(2, peers: [1: node.port])
        node.transport.updatePeers(WireNode.addresses([2: peer.port]))
        try await peer.event(.connected(NodeID(1)))
        await peer.transport.stop()
        await node.transport.stop()
    }

    @Test(
        "garbage and oversized frames before the handshake close the connection",
        arguments: [
            Array("GET / HTTP/1.1\r\nHost: x\r\n\r\n".utf8), [UInt8](repeating: 0, count: 64),
            [UInt8](repeating: 0xFF, count: 64),
        ])
    func noise(bytes: [UInt8]) async throws {
        let node = try await WireNode(1, peers: [2: 1])
        let scripted = ScriptedPeer()
        send(bytes, on: try await scripted.dial(port: node.port))
        try await scripted.closed.wait(for: "end of the connection") { !$0.isEmpty }
        #expect(scripted.received.elements.isEmpty && node.messages.elements.isEmpty)
        await node.transport.stop()
    }

    @Test(
        "a dialer without version 9 gets the short refusal, which every version reads",
        arguments: [2...3, 3...8, 10...11])
    func otherVersion(versions: ClosedRange<UInt16>) async throws {
        let node = try await WireNode(1, peers: [2: 1])
        let hello = Hello(clusterID: WireNode.cluster, from: NodeID(2), to: NodeID(1), versions: versions)
        let scripted = ScriptedPeer()
        send(try Frame.encode(ControlFrame.hello(hello).encode()), on: try await scripted.dial(port: node.port))
        try await scripted.closed.wait(for: "end of the connection") { !$0.isEmpty }
        #expect(scripted.received.elements == (try Frame.encode([0xF2, 3, 9, 0] + WireSamples.words(1))))
        await node.transport.stop()
    }

    @Test("a dialer that also has other versions is welcomed with version 9", arguments: [3...9, 9...10])
    func commonVersion(versions: ClosedRange<UInt16>) async throws {
        let node = try await WireNode(1, peers: [2: 1])
        let hello = Hello(clusterID: WireNode.cluster, from: NodeID(2), to: NodeID(1), versions: versions)
        let scripted = ScriptedPeer()
        send(try Frame.encode(ControlFrame.hello(hello).encode()), on: try await scripted.dial(port: node.port))
        let welcome = try Frame.encode(ControlFrame.welcome(Welcome(from: NodeID(1), protocolVersion: 9)).encode())
        #expect(try await scripted.received.wait(for: "the welcome") { $0.count >= welcome.count } == welcome)
        await node.transport.stop()
    }

    @Test("the short refusal of an older listener is reported with both versions")
    func olderListener() async throws {
        let scripted = ScriptedPeer(response: try Frame.encode([0xF2, 3, 8, 0] + WireSamples.words(2)))
        let listener = try await scripted.listen()
        let node = try await WireNode(1, peers: [2: try #require(listener.localAddress?.port)])
        let refusal = HandshakeRefusal(reason: .otherVersion, from: NodeID(2), protocolVersion: 8)
        try await node.event(.refused(NodeID(2), refusal))
        #expect("\(refusal)".contains("speaks protocol version 8, but this node speaks 9"))
        await node.transport.stop()
        try await listener.close()
    }

    @Test("a message with a false sender or recipient closes the connection, but earlier ones are delivered")
    func falseSender() async throws {
        for (from, to) in [(UInt64(3), UInt64(1)), (2, 4)] {
            let node = try await WireNode(1, peers: [2: 1, 3: 1])
            let scripted = ScriptedPeer()
            let channel = try await scripted.dial(port: node.port)
            send(try ScriptedPeer.hello(from: 2, to: 1), on: channel)
            try await node.event(.inboundConnected(NodeID(2)))
            let good = WireNode.heartbeat(2, 1, 1)
            send(try MessageCodec.frame(good) + MessageCodec.frame(WireNode.heartbeat(from, to, 2)), on: channel)
            try await scripted.closed.wait(for: "end of the connection") { !$0.isEmpty }
            try await node.event(.inboundDisconnected(NodeID(2)))
            #expect(node.messages.elements == [good])
            await node.transport.stop()
        }
    }

    @Test("a corrupt frame closes the connection and is not delivered")
    func damagedFrame() async throws {
        let node = try await WireNode(1, peers: [2: 1])
        let scripted = ScriptedPeer()
        let channel = try await scripted.dial(port: node.port)
        send(try ScriptedPeer.hello(from: 2, to: 1), on: channel)
        try await node.event(.inboundConnected(NodeID(2)))
        var frame = try MessageCodec.frame(WireNode.heartbeat(2, 1, 1))
        frame[frame.count - 1] ^= 0x10
        send(frame, on: channel)
        try await node.event(.inboundDisconnected(NodeID(2)))
        #expect(node.messages.elements.isEmpty)
        await node.transport.stop()
    }
}
