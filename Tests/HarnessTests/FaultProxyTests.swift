import Client
import Foundation
import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import Harness

/// The proxy between nodes, with bytes that look like those of nodes.
@Suite(.timeLimit(.minutes(1))) struct FaultProxyTests {
    /// A frame without a valid checksum: the proxy does not look at it.
    private static func frame(_ body: [UInt8]) -> ByteBuffer {
        var frame = ByteBuffer()
        frame.writeInteger(UInt32(body.count), endianness: .little)
        frame.writeInteger(UInt32(0))
        frame.writeBytes(body)
        return frame
    }
    /// The beginning of a connection of a node that is reached at `port`.
    private static func hello(port: Int) -> ByteBuffer {
        let address = Array("127.0.0.1:\(port)".utf8)
        var body = [UInt8](repeating: 0, count: 53)
        body[0] = 0xF0
        return frame(body + [UInt8(address.count), 0] + address)
    }

    /// What the node behind the proxy got: the last byte of each message, and how many connections ended.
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

    @Test func `messages pass, vanish, wait and double as they are told to, in one direction of one pair`() async throws
    {
        let group = MultiThreadedEventLoopGroup.singleton
        let received = Received()
        let node = try await Self.node(received)
        let target = Endpoint(host: "127.0.0.1", port: try #require(node.localAddress?.port))
        let proxy = FaultProxy(dialect: .mneme(places: [7001: 0]), seed: 1)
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

        // What waited comes late; what was dropped never does.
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

    @Test func `of a half-open connection the receiver knows nothing, and the sender only when the link is back`()
        async throws
    {
        let group = MultiThreadedEventLoopGroup.singleton
        let received = Received()
        let node = try await Self.node(received)
        let target = Endpoint(host: "127.0.0.1", port: try #require(node.localAddress?.port))
        let proxy = FaultProxy(dialect: .mneme(places: [7001: 0]), seed: 1)
        let port = try await Self.listen(proxy, target)
        let early = try await ClientBootstrap(group: group).connect(host: "127.0.0.1", port: port).get()
        try await early.writeAndFlush(Self.hello(port: 7001))
        #expect(await received.until(1).count == 1)

        await proxy.set([Link(0, 1): LinkRule(cut: .halfOpen)])
        while received.ends.load(ordering: .relaxed) == 0 { await pause(.milliseconds(2)) }
        try await early.writeAndFlush(Self.frame([5, 1]))
        // One that is dialled meanwhile is taken, and answered by nobody.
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
        // Another process may take a port between the question and the use.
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
