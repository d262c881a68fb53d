// A model of an ai-memory v0.6.3 node, written only from the description of its protocol.
//
// It is used to test the product, so it must share no code with it. It must also reproduce the bugs of v0.6.3: any data
// that v0.6.3 loses, the model loses too.

import JSON
import Synchronization

#if canImport(Glibc)
import Glibc
#elseif canImport(Darwin)
import Darwin
#endif

/// A model of an ai-memory v0.6.3 node that serves its HTTP API and federation protocol, with injectable faults.
public final class LegacyNode: Sendable {
    private struct State {
        var server: PeerServer?
        var fault: PeerFault?
        var calls: [ReceivedCall] = []
        var callBytes = 0
        var quorumPeers: [String] = []
        /// The pushes that a simulator has not taken yet. Nil if the node sends them itself.
        var outbox: [JSONValue]?
    }
    /// The limit on the total body size of the recorded calls. The oldest calls are dropped first.
    private static let callBytesMax = 64 * 1024 * 1024

    let options: LegacyNodeOptions
    /// The id that this node sends to its peers. It is never validated against the ids that they accept.
    let senderID: String
    let tasks = TaskTracker()
    private let state = Mutex(State())
    private let rows = Mutex(PeerStore())

    public init(_ options: LegacyNodeOptions = LegacyNodeOptions()) {
        self.options = options
        senderID = "host:" + (options.hostName ?? LegacyNode.machineName())
    }

    /// Creates a node without a listener or peers, for a simulator that delivers its requests and controls its clock.
    public convenience init(hostName: String? = nil, clockNanoseconds: @escaping @Sendable () -> Int64) {
        var options = LegacyNodeOptions()
        options.hostName = hostName
        self.init(options)
        rows.withLock { $0.machineClock = clockNanoseconds }
        state.withLock { $0.outbox = [] }
    }

    /// Returns the bodies of the pushes for the writes since the last call. A simulator discards them for a write through
    /// MCP or the command line, which v0.6.3 does not push.
    public func takePushes() -> [JSONValue] { state.withLock { exchange(&$0.outbox, with: []) ?? [] } }

    func addToOutbox(_ change: Broadcast) { state.withLock { $0.outbox?.append(change.body(from: senderID)) } }

    // MARK: lifecycle

    /// Loads the data file, starts listening, and starts the catch-up loop. A node can be started only once.
    public func start() async throws(LegacyNodeError) {
        let peers = try options.peers()
        state.withLock { $0.quorumPeers = peers }
        let offset = LegacyNode.nanoseconds(options.clockOffset)
        do {
            try rows.withLock { rows in
                rows.clockOffsetNanoseconds = offset
                if let file = options.file { try PeerFile.open(file, into: &rows) }
            }
            let server = try await PeerServer(host: options.host, port: options.port, tasks: tasks) {
                [weak self] request in
                await self?.respond(to: request) ?? .hangUp
            }
            state.withLock { $0.server = server }
        } catch {
            throw LegacyNodeError("cannot start: \(error)")
        }
        // The loop may start without peers, in which case a pass does nothing.
        if options.quorumWrites >= 1 && options.catchupInterval > .zero {
            tasks.start { await self.catchUpForever() }
        }
    }

    /// Stops the node as if its process had died. Work in progress, including deliveries to peers, is lost.
    public func stop() async {
        let server = state.withLock { state in
            defer { state.server = nil }
            return state.server
        }
        await server?.stop()
        await tasks.stop()
    }

    /// Waits until the listener closes. Intended for a process that only runs this node.
    public func waitUntilStopped() async { await state.withLock { $0.server }?.waitUntilClosed() }

    /// The listening port; 0 while the node is not listening.
    public var port: Int { state.withLock { $0.server?.port ?? 0 } }
    public var url: String { "http://\(options.host):\(port)" }

    // MARK: federation

    /// The peer URLs in their configured order, without trailing slashes.
    var quorumPeers: [String] { state.withLock { $0.quorumPeers } }
    var isFederated: Bool { options.quorumWrites >= 1 && !quorumPeers.isEmpty }

    /// Replaces the peer list, so that tests can start nodes on free ports and connect them afterwards. v0.6.3 needs a
    /// restart for this.
    public func setPeers(_ urls: [String]) throws(LegacyNodeError) {
        var options = options
        options.quorumPeers = urls
        let peers = try options.peers()
        state.withLock { $0.quorumPeers = peers }
    }

    // MARK: rows

    /// Runs `body` on the store and commits its changes. All store access holds one lock, as in v0.6.3.
    func store<Value, Failure: Error>(
        _ body: (inout PeerStore) throws(Failure) -> sending Value
    ) throws(Failure) -> Value {
        try rows.withLock { (rows) throws(Failure) in
            defer { rows.commit() }
            return try body(&rows)
        }
    }

    public var memories: [PeerMemory] { rows.withLock { $0.memories.rows } }
    public var archive: [PeerArchived] { rows.withLock { $0.archive.rows } }
    public var links: [PeerLink] { rows.withLock { $0.links.rows } }
    public var pendings: [PeerPending] { rows.withLock { $0.pendings.rows } }
    public var standards: [PeerStandard] { rows.withLock { $0.standards.rows } }
    public var clockRows: [PeerClockRow] { rows.withLock { $0.clock.rows } }

    /// Returns the live memory with this exact id.
    public func memory(_ id: String) -> PeerMemory? { rows.withLock { $0.memory(id) } }
    /// Returns the live memory that has this title in the namespace.
    public func memory(title: String, namespace: String = "global") -> PeerMemory? {
        rows.withLock { $0.memory(title: title, namespace: namespace) }
    }

    /// Shifts this node's wall clock by `offset` from the machine's clock.
    public func setClockOffset(_ offset: Duration) {
        rows.withLock { $0.clockOffsetNanoseconds = LegacyNode.nanoseconds(offset) }
    }
    /// This node's current time, in the format that it writes into rows.
    public var now: String { rows.withLock { $0.now } }

    // MARK: faults and recorded calls

    /// Replaces the active fault; nil clears it.
    public func inject(_ fault: PeerFault?) { state.withLock { $0.fault = fault } }

    var isCutOff: Bool { state.withLock { $0.fault?.kind == .cutOff } }
    var isGated: Bool { state.withLock { $0.fault?.kind == .gate } }

    /// Returns the fault to apply to the next request, and counts down a fault that has a limited number of uses.
    func nextFault() -> PeerFault.Kind? {
        state.withLock { state in
            guard let fault = state.fault else { return nil }
            if let times = fault.times {
                state.fault = times > 1 ? PeerFault(fault.kind, times: times - 1) : nil
                guard times > 0 else { return nil }
            }
            return fault.kind
        }
    }

    /// The sync requests received from other nodes, oldest first, whether or not they were applied.
    public var received: [ReceivedCall] { state.withLock { $0.calls } }
    public var receivedPushes: [ReceivedCall] { received.filter(\.isPush) }
    /// Clears the recorded sync requests.
    public func clearReceived() {
        state.withLock { state in
            state.calls = []
            state.callBytes = 0
        }
    }

    func record(_ request: PeerRequest) {
        let call = ReceivedCall(
            method: request.method, target: request.target, headers: request.headers, body: request.body)
        state.withLock { state in
            state.calls.append(call)
            state.callBytes += call.body.count
            while state.callBytes > LegacyNode.callBytesMax { state.callBytes -= state.calls.removeFirst().body.count }
        }
    }

    // MARK: helpers

    /// Sends a client request to this node over its socket.
    public func call(
        _ method: String, _ path: String, _ body: JSONValue? = nil, headers: [PeerHeader] = [],
        timeout: Duration = .seconds(30)
    ) async throws(PeerCallError) -> PeerReply {
        let type = body == nil ? [] : [PeerHeader("content-type", "application/json")]
        return try await PeerCall.send(
            method, url + path, headers: type + headers, body: body?.encoded(), timeout: timeout)
    }

    /// Handles a request without a socket.
    /// - Returns: nil if an injected fault withholds the reply.
    public func handle(_ method: String, _ target: String, body: [UInt8]) async -> PeerReply? {
        let headers = [PeerHeader("content-type", "application/json")]
        let request = PeerRequest(method: method, target: target, headers: headers, body: body, isTooLarge: false)
        guard case .reply(let reply) = await respond(to: request) else { return nil }
        return reply
    }

    private static func nanoseconds(_ duration: Duration) -> Int64 {
        duration.components.seconds * 1_000_000_000 + duration.components.attoseconds / 1_000_000_000
    }

    private static func machineName() -> String {
        var name = [CChar](repeating: 0, count: 256)
        guard gethostname(&name, name.count - 1) == 0 else { return "localhost" }
        return String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
