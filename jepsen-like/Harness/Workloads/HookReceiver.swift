import HistoryCheckers
/// A listener for webhooks that notes every delivery in the history and answers 200.
///
/// It answers only after the event is recorded.
import JSON
import NIOCore
import NIOHTTP1
import NIOPosix

final class HookReceiver: Sendable {
    let url: String
    private let channel: any Channel

    /// - Parameters:
    ///   - process: its number in the history; below that of the fault injector, so that no client has it.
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
            throw HarnessError("no port for a receiver of webhooks: \(error)")
        }
        url = "http://127.0.0.1:\(channel.localAddress?.port ?? 0)/\(name)"
    }

    func stop() async {
        // It may be closed already; then there is nothing to do.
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
            note()
            let headers = HTTPHeaders([("content-length", "0")])
            context.write(wrapOutboundOut(.head(.init(version: .http1_1, status: .ok, headers: headers))), promise: nil)
            context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
        }
    }

    private func note() {
        // A body that is no JSON is an event without a memory, which the judge will not like.
        let memory = JSONValue(bytes: Array(body.readableBytesView))?["memory_id"] ?? .null
        let value: JSONValue = [
            "watcher": .string(name), "memory": memory, "delivery": delivery.map { .string($0) } ?? .null,
        ]
        recorder.note(arrival: Event(process: process, nanoseconds: 0, kind: .ok, function: "event", value: value))
    }
}
