import Client
import ClusterTools
import Foundation
import JSON
import MCP
import MnemeThreads
import PersonalNode
import Posix
import Projects
import StoreAccess

/// Serves one MCP session on standard input and output.
///
/// The relay opens no store. Tools run on a node, so any number of relay processes can share the same memories, and any
/// of them can be killed safely.
public actor Relay {
    private static let pingWaitMax = Duration.seconds(3)

    private let capabilities: ServerCapabilities
    private let destination: Destination
    private let options: ClientOptions
    private let legacyDatabase: String?
    private let model: LanguageModel?
    private let changeOfStore: @Sendable () throws -> String?
    private let streams = StandardStreams()
    private let link: NodeLink
    private let resolver: ProjectResolver
    private let patientResolver: ProjectResolver
    private let subscriptions: SubscriptionManager
    private let roots = ClientRoots()
    private let namedDirectory = Checkout.namedDirectory(ProcessInfo.processInfo.environment)
    private let workingDirectory = FileManager.default.currentDirectoryPath
    /// The project of the last tool call.
    private var last: (directory: String, checkout: Checkout, namespace: String)?
    private var findsProject: Bool { capabilities.profile == .agent && capabilities.project == nil }
    private var identity: AgentIdentity
    private var importing: Task<LegacyImport.Outcome, Never>?

    /// - Parameters:
    ///   - legacyDatabase: A v0.6.3 database to import before the first tool call, unless it was already imported.
    ///   - changeOfStore: Returns a notice if the user has chosen another store. Writes are then refused, because a
    ///     client can keep a relay across conversations, and the text may be meant for either store.
    public init(
        capabilities: ServerCapabilities, destination: Destination, options: ClientOptions, legacyDatabase: String?,
        model: LanguageModel?, store: StoreConnection = StoreConnection(),
        changeOfStore: @escaping @Sendable () throws -> String? = { nil }
    ) {
        var capabilities = capabilities
        capabilities.hasSession = true
        self.capabilities = capabilities
        self.destination = destination
        self.options = options
        self.legacyDatabase = legacyDatabase
        self.model = model
        self.changeOfStore = changeOfStore
        link = NodeLink(destination, options: options, capabilities: capabilities)
        var brief = options
        brief.callTimeoutMilliseconds = min(3_000, options.callTimeoutMilliseconds)
        resolver = ProjectResolver(destination, options: brief, store: store)
        patientResolver = ProjectResolver(destination, options: options, store: store)
        subscriptions = SubscriptionManager(streams: streams) { [capabilities] in
            NodeLink(destination, options: options, capabilities: capabilities)
        }
        identity = AgentIdentity(named: options.agentID)
    }

    /// Serves the session until the input has ended and every request has been replied to.
    public func run() async throws(ThreadStartError) {
        try streams.exitWhenClosed()
        let backlog = Backlog()
        try SystemThread.start("mneme-input") { [streams, link] in
            streams.readLines { self.add($0, to: backlog) }
            backlog.finish()
            Task { await link.inputEnded() }
        }
        if let path = legacyDatabase {
            importing = Task.detached { [destination, options] in
                await LegacyImport(path: path, destination: destination, options: options).outcome()
            }
        }
        // Start the node during the client's handshake. This connection then keeps it running for the whole session.
        let keepAlive = NodeLink(destination, options: options, capabilities: capabilities)
        let firstPing = Task {
            do { _ = try await keepAlive.call("ping", [:]) } catch {
                if !Task.isCancelled { Console.error(block: "mneme: \(error)") }
            }
        }
        await backlog.drain { await self.handle($0) }
        firstPing.cancel()
        for (request, end) in await subscriptions.endAll() { await streams.send(capabilities.reply(to: request, end)) }
        // Wait for the import. Otherwise a user who runs the command only to import would get a partial import.
        _ = await importing?.value
        await keepAlive.close()
    }

    private nonisolated func add(_ line: LineSplitter.Line, to backlog: Backlog) {
        guard case .complete(let bytes) = line else {
            let failure = RPCError(.parse, "parse error: the line exceeds \(StandardStreams.lineBytesMax) bytes")
            backlog.add(.failure(failure), bytes: [])
            return
        }
        do throws(RPCError) {
            let message = try RPCMessage(parsing: bytes)
            let number = backlog.add(.success(message), bytes: bytes)
            guard message.method == "ping" else { return }
            // Clients terminate a server that does not reply to pings, so a ping stuck behind a slow call skips the
            // queue.
            Task {
                try await Task.sleep(for: Self.pingWaitMax)
                if backlog.withdraw(number) {
                    await handle(.init(number: number, message: .success(message), bytes: bytes))
                }
            }
        } catch {
            if !roots.accept(bytes) { backlog.add(.failure(error), bytes: bytes) }
        }
    }

    private func handle(_ entry: Backlog.Entry) async {
        let reply: [UInt8]?
        switch entry.message {
        case .success(let message): reply = await handle(message, entry.bytes)
        case .failure(let error):
            guard let batch = RPCBatch(parsing: entry.bytes) else { return await streams.send(error.reply(to: nil)) }
            reply = await batch.reply { await self.handle($0, $1) }
        }
        if let reply, !Task.isCancelled { await streams.send(reply) }
    }

    private func handle(_ message: RPCMessage, _ bytes: [UInt8]) async -> [UInt8]? {
        if let name = message.clientName { identity.update(clientName: name) }
        if let id = message.cancelledID { await subscriptions.remove(.listen(id)) }
        if findsProject, namedDirectory == nil, let request = roots.request(after: message) {
            await streams.send(request)
        }
        guard message.id != nil else { return nil }
        do {
            return try await reply(to: message, bytes)
        } catch let error as RPCError {
            return error.reply(to: message.id)
        } catch {
            return capabilities.reply(to: message, failure: "\(error)")
        }
    }

    /// Returns the encoded reply, or nil for a `subscriptions/listen` request, which gets its reply only when it ends.
    private func reply(to request: RPCMessage, _ bytes: [UInt8]) async throws -> [UInt8]? {
        if let result = try capabilities.result(of: request) { return capabilities.reply(to: request, result) }
        guard bytes.count <= MCPHandler.messageBytesMax else {
            let sizes = request.parameters["arguments"]?.objectValue?.members.map { ($0.value.encoded().count, $0.key) }
            let largest = sizes?.max { $0.0 < $1.0 }?.1.prefix(64) ?? "the message"
            throw CallFailure(
                "\(largest) exceeds max size: the entire call is limited to \(MCPHandler.messageBytesMax) bytes")
        }
        switch request.method {
        case "subscriptions/listen":
            return try await subscriptions.listen(request, via: link).map { capabilities.reply(to: request, $0) }
        case "resources/subscribe": try await subscriptions.subscribe(request, via: link)
        case "resources/unsubscribe": await subscriptions.remove(.resource(request.parameters["uri"] ?? .null))
        case "tools/call":
            let change = try changeOfStore()
            if let change, ServerCapabilities.writes(request) {
                throw CallFailure("Nothing was written. Tell the user: " + change)
            }
            let reply = try await findsProject ? callInProject(request, bytes) : call(request, bytes)
            return try adding(change, to: reply, of: request)
        default: return try await link.send(request, bytes, as: identity.agentID)
        }
        return capabilities.reply(to: request, [:])
    }

    /// The first attempt is brief. After that, the link waits for a node that restarts, or says why there is none.
    private func project(of checkout: Checkout, to intent: ProjectResolver.Intent) async throws -> Project {
        let start = ContinuousClock.now
        do { return try await resolver.project(of: checkout, to: intent) } catch is ClientError {
            do { _ = try await link.call("ping", [:], since: start) } catch {
                throw CallFailure("\(error)" + (intent == .read ? "" : "\nNothing was written."))
            }
            return try await patientResolver.project(of: checkout, to: intent)
        }
    }

    /// Finds the project for each call, because remotes and roots change during a session, and hooks see that at once.
    private func callInProject(_ request: RPCMessage, _ bytes: [UInt8]) async throws -> [UInt8] {
        let given = request.parameters["inputResponses"]
        let root = try await roots.directory() ?? given?["roots"].flatMap(ClientRoots.directory)
        let directory = namedDirectory ?? root ?? workingDirectory
        let removed = last?.directory == directory && access(directory, F_OK) != 0 ? last?.checkout : nil
        let checkout = removed ?? Checkout(directory)
        if request.isStateless, request.offersRoots, given == nil, namedDirectory == nil, checkout.gitDirectory == nil {
            return capabilities.reply(to: request, ClientRoots.inputRequest)
        }
        // The imported memories can decide the project.
        _ = await importing?.value
        let project = try await project(of: checkout, to: ServerCapabilities.writes(request) ? .write : .read)
        let isSame = last?.namespace == project.namespace && last?.checkout.identity == checkout.identity
        let notice = isSame ? nil : try await resolver.notice(for: checkout, project)
        last = (directory, checkout, project.namespace)
        await link.use(project: checkout.identity == nil ? nil : project.namespace)
        return try await adding(notice, to: call(request, bytes), of: request)
    }

    private func adding(_ notice: String?, to reply: [UInt8], of request: RPCMessage) throws -> [UInt8] {
        guard let notice, let result = try JSONValue.parse(reply)["result"], let content = result["content"]?.arrayValue
        else { return reply }
        let note: JSONValue = ["text": .string("Tell the user: " + notice), "type": "text"]
        return capabilities.reply(to: request, result.adding("content", .array(content + [note])))
    }

    private func call(_ request: RPCMessage, _ bytes: [UInt8]) async throws -> [UInt8] {
        // Clients hide standard error, so report a failed or partial import to the agent, once, in the tool result.
        let imported = await importing?.value
        importing = nil
        switch imported {
        case .failed(let failure):
            throw CallFailure("\(failure)\nTell the user. This call was not executed; later calls will be.")
        case .partial(let notice): return try await adding(notice, to: call(request, bytes), of: request)
        case .complete, nil: break
        }
        if let model, let result = try await ModelTools(model, link, agentID: identity.agentID).result(of: request) {
            return capabilities.reply(to: request, ServerCapabilities.toolResult(result.pretty))
        }
        return try await link.send(request, bytes, as: identity.agentID)
    }
}

/// The agent ID that this process uses. As in v0.6.3, an explicit ID takes precedence, then one derived from the
/// client's name, then one derived from the host.
struct AgentIdentity {
    private(set) var agentID: String?
    private let isNamed: Bool

    init(named: String?) {
        isNamed = named?.isEmpty == false
        do { agentID = try CallerIdentity.agentID(flag: named) } catch {
            // The node rejects calls that need a valid ID and explains why. Here the ID only has to be a valid header
            // value.
            let bytes = (named ?? "?").utf8.prefix(256).map { (0x21..<0x7f).contains($0) ? $0 : UInt8(ascii: "?") }
            agentID = String(decoding: bytes, as: UTF8.self)
        }
    }

    mutating func update(clientName: String) {
        guard !isNamed, !clientName.isEmpty else { return }
        let id = "ai:\(agentIDPart(clientName))@\(agentIDPart(SystemText.hostName())):pid-\(getpid())"
        if id.utf8.count <= 128 { agentID = id }
    }
}
