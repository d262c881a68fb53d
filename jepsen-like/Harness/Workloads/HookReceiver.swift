import HistoryCheckers
import JSON
import NIOCore
import NIOHTTP1
import NIOPosix

/// An HTTP server that records every webhook delivery in the history, and only then responds with 200.
final class HookReceiver: Sendable {
    let url: String
    private let channel: any Channel

    /// - Parameter process: The receiver's process number in the history. It must be below the nemesis's, so that no
    ///   client has it.
    init(name: String, process: Int, recorder: Recorder) async throws(HarnessError) {
        do {
            channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .childChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                        try channel.pipeline.syncOperations.addHandler(
                            HookHandler(name: name, process: process, recorder: recorder))
                    }
                }
                .bind(host: "127.0.0.1", port: 0).get()
        } catch {
            throw HarnessError("cannot bind a port for the webhook receiver: \(error)")
        }
        url = "http://127.0.0.1:\(channel.localAddress?.port ?? 0)/\(name)"
    }

    func stop() async {
        // An error only means that the channel is already closed.
        try? await channel.close()
    }
}

private final class HookHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let name: String
    private let process: Int
    private let recorder: Recorder
    private var delivery: String?
    private var body = ByteBuffer()

    init(name: String, process: Int, recorder: Recorder) {
        self.name = name
        self.process = process
        self.recorder = recorder
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            delivery = head.headers.first(name: "x-mneme-delivery")
            body = ByteBuffer()
        case .body(var part): body.writeBuffer(&part)
        case .end:
            recordDelivery()
            let headers = HTTPHeaders([("content-length", "0")])
            context.write(wrapOutboundOut(.head(.init(version: .http1_1, status: .ok, headers: headers))), promise: nil)
            context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
        }
    }

    private func recordDelivery() {
        // A body that is not JSON is recorded as an event without a memory, which the checker then reports.
        let memory = JSONValue(bytes: Array(body.readableBytesView))?["memory_id"] ?? .null
        let value: JSONValue = [
            "watcher": .string(name), "memory": memory, "delivery": delivery.map { .string($0) } ?? .null,
        ]
        recorder.record(arrival: Event(process: process, nanoseconds: 0, kind: .ok, function: "event", value: value))
    }
}
