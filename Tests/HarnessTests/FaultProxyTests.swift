import Client
import Foundation
import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import Harness

/// Tests the fault proxy between nodes, using synthetic frames in the nodes' wire format.
@Suite(.timeLimit(.minutes(1))) struct FaultProxyTests {
    /// Builds a frame without a valid checksum, which the proxy does not verify.
    private static func frame(_ body: [UInt8]) -> ByteBuffer {
        var frame = ByteBuffer()
        frame.writeInteger(UInt32(body.count), endianness: .little)
        frame.writeInteger(UInt32(0))
        frame.writeBytes(body)
        return frame
    }
    /// Builds the handshake frame of a node that listens on `port`.
    private static func hello(port: Int) -> ByteBuffer {
        let address = Array("127.0.0.1:\(port)".utf8)
        var body = [UInt8](repeating: 0, count: 53)
        body[0] = 0xF0
        return frame(body + [UInt8(address.count), 0] + address)
    }

    /// The traffic that reached the node behind the proxy: the last byte of each message, and the number of closed
    /// connections.
    private final class Received: Sendable {
        let marks = Mutex<[UInt8]>([])
        let ends = Atomic<Int>(0)
        func until(_ count: Int) async -> [UInt8] {
            let deadline = ContinuousClock.now + .seconds(10)
            while marks.withLock({ $0.count }) < count, ContinuousClock.now < deadline { await pause(.milliseconds(5)) }
            return marks.withLock { $0 }
        }
    }
    private final class Node: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let received: Received
        private var bytes = ByteBuffer()
        init(_ received: Received) { self.received = received }
        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            var part = unwrapInboundIn(data)
            bytes.writeBuffer(&part)
            while let length = bytes.getInteger(at: bytes.readerIndex, endianness: .little, as: UInt32.self),
                let frame = bytes.readBytes(length: Int(length) + 8)
            {
                received.marks.withLock { $0.append(frame.last ?? 0) }
            }
        }
        func channelInactive(context: ChannelHandlerContext) {
            received.ends.wrappingAdd(1, ordering: .relaxed)
            context.fireChannelInactive()
        }
    }

    private static func node(_ received: Received) async throws -> any Channel {
        try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(Node(received)) }
            }
            .bind(host: "127.0.0.1", port: 0).get()
    }

    @Test func `the proxy forwards, drops, holds and duplicates messages on one directed link`() async throws {
        let group = MultiThreadedEventLoopGroup.singleton
        let received = Received()
        let node = try await Self.node(received)
        let target = Endpoint(host: "127.0.0.1", port: try #require(node.localAddress?.port))
        let proxy = FaultProxy(dialect: .mneme(nodesByPort: [7001: 0]), seed: 1)
        let port = try await Self.listen(proxy, target)
        let dialler = try await ClientBootstrap(group: group).connect(host: "127.0.0.1", port: port).get()
        func send(_ mark: UInt8) async throws { try await dialler.writeAndFlush(Self.frame([5, mark])) }

        try await dialler.writeAndFlush(Self.hello(port: 7001))
        try await send(1)
        #expect(await received.until(2).last == 1)

        await proxy.set([Link(0, 1): LinkRule(cut: .drop), Link(1, 0): .open])
        try await send(2)
        while await proxy.counters()[Link(0, 1)]?.dropped != 1 { await pause(.milliseconds(2)) }
        await proxy.set([Link(0, 1): LinkRule(cut: .hold)])
        try await send(3)
        while await proxy.counters()[Link(0, 1)]?.held != 1 { await pause(.milliseconds(2)) }
        #expect(received.marks.withLock { $0.count } == 2, "neither came through")

        // The held message arrives late, and the dropped one never arrives.
        await proxy.healAll()
        #expect(await received.until(3).suffix(2) == [1, 3])
        var doubling = LinkRule()
        doubling.duplicatesPerMille = 1_000
        await proxy.set([Link(0, 1): doubling])
        try await send(4)
        #expect(await received.until(5).suffix(2) == [4, 4])

        await proxy.set([Link(0, 1): LinkRule(cut: .reset)])
        try await dialler.closeFuture.get()
        await proxy.stop()
        try await node.close()
    }

    @Test func `a half-open connection delivers nothing, and the sender notices only after healing`()
        async throws
    {
        let group = MultiThreadedEventLoopGroup.singleton
        let received = Received()
        let node = try await Self.node(received)
        let target = Endpoint(host: "127.0.0.1", port: try #require(node.localAddress?.port))
        let proxy = FaultProxy(dialect: .mneme(nodesByPort: [7001: 0]), seed: 1)
        let port = try await Self.listen(proxy, target)
        let early = try await ClientBootstrap(group: group).connect(host: "127.0.0.1", port: port).get()
        try await early.writeAndFlush(Self.hello(port: 7001))
        #expect(await received.until(1).count == 1)

        await proxy.set([Link(0, 1): LinkRule(cut: .halfOpen)])
        while received.ends.load(ordering: .relaxed) == 0 { await pause(.milliseconds(2)) }
        try await early.writeAndFlush(Self.frame([5, 1]))
        // A connection opened during the fault is accepted, but its messages are dropped.
        let late = try await ClientBootstrap(group: group).connect(host: "127.0.0.1", port: port).get()
        try await late.writeAndFlush(Self.hello(port: 7001))
        while await proxy.counters()[Link(0, 1)]?.dropped != 2 { await pause(.milliseconds(2)) }
        #expect(await proxy.counters()[Link(0, 1)]?.halfOpened == 2)
        #expect(early.isActive && late.isActive, "the sender has not heard of it")
        #expect(received.marks.withLock { $0.count } == 1, "nothing came through")

        await proxy.healAll()
        try await early.closeFuture.get()
        try await late.closeFuture.get()
        await proxy.stop()
        try await node.close()
    }

    private static func listen(_ proxy: FaultProxy, _ target: Endpoint) async throws -> Int {
        // Retry with random ports, because another process may be using any of them.
        for _ in 0..<20 {
            let port = Int.random(in: 32_000...32_700)
            do {
                try await proxy.listen(for: 1, port: port, target: target)
                return port
            } catch {
                continue
            }
        }
        throw HarnessError("no free port")
    }
}
