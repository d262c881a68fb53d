import Client
import ClusterTools
import Foundation
import JSON
import MCP
import Posix

/// One MCP session on standard input and output. It opens no store: tools run on a node, so that any number of these
/// processes share one memory, and any of them can be killed.
public actor Relay {
    private static let pingWaitMax = Duration.seconds(3)

    private let offer: Offer
    private let destination: Destination
    private let options: ClientOptions
    private let formerDatabase: String?
    private let model: LanguageModel?
    private let streams = StandardStreams()
    private let link: NodeLink
    private let watches: Watches
    private var identity: AgentIdentity
    private var importing: Task<FormerImport.Outcome, Never>?

    /// - Parameter formerDatabase: a file of v0.6.3 that is imported before the first call, unless it was before.
    public init(
        offer: Offer, destination: Destination, options: ClientOptions, formerDatabase: String?, model: LanguageModel?
    ) {
        var offer = offer
        offer.hasSession = true
        self.offer = offer
        self.destination = destination
        self.options = options
        self.formerDatabase = formerDatabase
        self.model = model
        link = NodeLink(destination, options: options, offer: offer)
        watches = Watches(streams: streams) { [offer] in NodeLink(destination, options: options, offer: offer) }
        identity = AgentIdentity(named: options.agentID)
    }

    /// Returns when the input has ended and every request has its reply.
    public func run() async {
        if let formerDatabase {
            importing = Task.detached { [destination, options] in
                await FormerImport(path: formerDatabase, destination: destination, options: options).outcome()
            }
        }
        // The node starts while the client shakes hands, and this connection keeps it for the session.
        let keeper = NodeLink(destination, options: options, offer: offer)
        let greeting = Task {
            do { _ = try await keeper.ask("ping", [:]) } catch {
                if !Task.isCancelled { Console.error(block: "mneme: \(error)") }
            }
        }
        let backlog = Backlog()
        Thread.detachNewThread { [streams, link] in
            streams.readLines { self.add($0, to: backlog) }
            backlog.finish()
            Task { await link.inputEnded() }
        }
        await backlog.drain { await self.handle($0) }
        greeting.cancel()
        for (request, end) in await watches.endAll() { await streams.send(offer.reply(to: request, end)) }
        // Whoever runs the command only to import would otherwise get a part.
        _ = await importing?.value
        await keeper.close()
    }

    private nonisolated func add(_ line: LineCutter.Line, to backlog: Backlog) {
        do throws(RPCError) {
            guard case .whole(let bytes) = line else {
                throw RPCError(.parse, "parse error: the line exceeds \(StandardStreams.lineBytesMax) bytes")
            }
            let message = try RPCMessage(parsing: bytes)
            let number = backlog.add(.success(message), bytes: bytes)
            guard message.method == "ping" else { return }
            // A client ends a server whose ping stays unanswered behind a slow call.
            Task {
                try await Task.sleep(for: Self.pingWaitMax)
                if backlog.withdraw(number) {
                    await handle(.init(number: number, message: .success(message), bytes: bytes))
                }
            }
        } catch {
            backlog.add(.failure(error), bytes: [])
        }
    }

    private func handle(_ entry: Backlog.Entry) async {
        let message: RPCMessage
        do { message = try entry.message.get() } catch { return await streams.send(error.reply(to: nil)) }
        if let name = message.clientName { identity.introduce(client: name) }
        if let id = message.cancelledID { await watches.remove(.listen(id)) }
        guard message.id != nil else { return }
        let reply: [UInt8]?
        do {
            reply = try await self.reply(to: message, entry.bytes)
        } catch let error as RPCError {
            reply = error.reply(to: message.id)
        } catch {
            reply = offer.reply(to: message, failure: "\(error)")
        }
        if let reply, !Task.isCancelled { await streams.send(reply) }
    }

    /// nil for a listen, whose reply is its end.
    private func reply(to request: RPCMessage, _ bytes: [UInt8]) async throws -> [UInt8]? {
        if let result = try offer.result(of: request) { return offer.reply(to: request, result) }
        guard bytes.count <= MCPDoor.messageBytesMax else {
            let sizes = request.parameters["arguments"]?.objectValue?.members.map { ($0.value.encoded().count, $0.key) }
            let largest = sizes?.max { $0.0 < $1.0 }?.1.prefix(64) ?? "the message"
            throw CallFailure(
                "\(largest) exceeds max size: even a whole call is limited to \(MCPDoor.messageBytesMax) bytes")
        }
        switch request.method {
        case "subscriptions/listen":
            return try await watches.listen(request, asking: link).map { offer.reply(to: request, $0) }
        case "resources/subscribe": try await watches.subscribe(request, asking: link)
        case "resources/unsubscribe": await watches.remove(.resource(request.parameters["uri"] ?? .null))
        case "tools/call": return try await call(request, bytes)
        default: return try await link.send(request, bytes, as: identity.agentID)
        }
        return offer.reply(to: request, [:])
    }

    private func call(_ request: RPCMessage, _ bytes: [UInt8]) async throws -> [UInt8] {
        // Clients hide standard error, so the agent is told once that it lacks its earlier memories.
        let imported = await importing?.value
        importing = nil
        switch imported {
        case .failed(let failure):
            throw CallFailure("\(failure)\nTell the user. This call was not carried out; the next ones will be.")
        case .partial(let notice):
            let reply = try await JSONValue.parse(call(request, bytes))
            guard let result = reply["result"], let content = result["content"]?.arrayValue else {
                return reply.encoded()
            }
            let note: JSONValue = ["text": .string("Tell the user: " + notice), "type": "text"]
            return offer.reply(to: request, result.adding("content", .array(content + [note])))
        case .whole, nil: break
        }
        if let model, let result = try await ModelTools(model, link, agentID: identity.agentID).result(of: request) {
            return offer.reply(to: request, Offer.toolResult(result.pretty))
        }
        return try await link.send(request, bytes, as: identity.agentID)
    }
}

/// Who this process acts as, in the order of v0.6.3: as it was told, else after its client, else after its host.
struct AgentIdentity {
    private(set) var agentID: String?
    private let isNamed: Bool

    init(named: String?) {
        isNamed = named?.isEmpty == false
        do { agentID = try CallerIdentity.agentID(flag: named) } catch {
            // The node refuses the calls that need a name, and says why. This only has to fit into a header.
            let bytes = (named ?? "?").utf8.prefix(256).map { (0x21..<0x7f).contains($0) ? $0 : UInt8(ascii: "?") }
            agentID = String(decoding: bytes, as: UTF8.self)
        }
    }

    mutating func introduce(client: String) {
        guard !isNamed, !client.isEmpty else { return }
        let id = "ai:\(agentIDPart(client))@\(agentIDPart(SystemText.hostName())):pid-\(getpid())"
        if id.utf8.count <= 128 { agentID = id }
    }
}
