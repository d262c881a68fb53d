// A node of ai-memory v0.6.3 as its peers and clients see it, written from the description of its protocol alone.
//
// It is used to judge the product, so it must share no code with it. Nor may it be better than the original: what
// v0.6.3 loses, it loses too.

import JSON
import Synchronization

#if canImport(Glibc)
import Glibc
#elseif canImport(Darwin)
import Darwin
#endif

public final class FormerPeer: Sendable {
    private struct State {
        var server: PeerServer?
        var fault: PeerFault?
        var calls: [ReceivedCall] = []
        var callBytes = 0
        var quorumPeers: [String] = []
    }
    /// Of the calls that are remembered; the oldest are forgotten first.
    private static let callBytesMax = 64 * 1024 * 1024

    let options: FormerPeerOptions
    /// How it names itself to others; never checked against what they accept.
    let senderID: String
    let errands = Errands()
    private let state = Mutex(State())
    private let rows = Mutex(PeerStore())

    public init(_ options: FormerPeerOptions = FormerPeerOptions()) {
        self.options = options
        senderID = "host:" + (options.hostName ?? FormerPeer.machineName())
    }

    /// A node that never listens and has no peers, for a simulator that carries its requests and owns its clock.
    public convenience init(clockNanoseconds: @escaping @Sendable () -> Int64) {
        self.init()
        rows.withLock { $0.machineClock = clockNanoseconds }
    }

    // MARK: life

    /// Reads its file, listens, and begins to catch up. A node starts once.
    public func start() async throws(FormerPeerError) {
        let peers = try options.peers()
        state.withLock { $0.quorumPeers = peers }
        let offset = FormerPeer.nanoseconds(options.clockOffset)
        do {
            try rows.withLock { rows in
                rows.clockOffsetNanoseconds = offset
                if let file = options.file { try PeerFile.open(file, into: &rows) }
            }
            let server = try await PeerServer(host: options.host, port: options.port, errands: errands) {
                [weak self] request in
                await self?.answer(request) ?? .hangUp
            }
            state.withLock { $0.server = server }
        } catch {
            throw FormerPeerError("cannot start: \(error)")
        }
        // Without peers a pass has nobody to ask.
        if options.quorumWrites >= 1 && options.catchupInterval > .zero {
            errands.start { await self.catchUpForever() }
        }
    }

    /// Like the end of a process: what was under way, deliveries to peers above all, is lost.
    public func stop() async {
        let server = state.withLock { state in
            defer { state.server = nil }
            return state.server
        }
        await server?.stop()
        await errands.stop()
    }

    /// For a process that has nothing else to do.
    public func waitUntilStopped() async { await state.withLock { $0.server }?.ended() }

    /// The one it listens on; 0 before it does.
    public var port: Int { state.withLock { $0.server?.port ?? 0 } }
    public var url: String { "http://\(options.host):\(port)" }

    // MARK: federation

    /// Without trailing slashes, in the order they were given.
    var quorumPeers: [String] { state.withLock { $0.quorumPeers } }
    var isFederated: Bool { options.quorumWrites >= 1 && !quorumPeers.isEmpty }

    /// Tests start nodes on free ports, and tell them about each other afterwards. v0.6.3 needs a restart for that.
    public func setPeers(_ urls: [String]) throws(FormerPeerError) {
        var options = options
        options.quorumPeers = urls
        let peers = try options.peers()
        state.withLock { $0.quorumPeers = peers }
    }

    // MARK: rows

    /// Everything happens under this lock, as in the original.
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

    public func memory(_ id: String) -> PeerMemory? { rows.withLock { $0.memory(id) } }
    public func memory(title: String, namespace: String = "global") -> PeerMemory? {
        rows.withLock { $0.memory(title: title, namespace: namespace) }
    }

    /// As if the machine's clock were off by so much.
    public func setClockOffset(_ offset: Duration) {
        rows.withLock { $0.clockOffsetNanoseconds = FormerPeer.nanoseconds(offset) }
    }
    /// This node's time as it would write it into a row.
    public var now: String { rows.withLock { $0.now } }

    // MARK: faults and evidence

    /// Replaces the fault that is there; nil heals.
    public func inject(_ fault: PeerFault?) { state.withLock { $0.fault = fault } }

    var isCutOff: Bool { state.withLock { $0.fault?.kind == .cutOff } }

    /// The fault that hits the next request; one with a number of times wears out.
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

    /// What other nodes sent, oldest first, whatever became of it.
    public var received: [ReceivedCall] { state.withLock { $0.calls } }
    public var receivedPushes: [ReceivedCall] { received.filter(\.isPush) }
    public func forgetReceived() {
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
            while state.callBytes > FormerPeer.callBytesMax { state.callBytes -= state.calls.removeFirst().body.count }
        }
    }

    // MARK: helpers

    /// Asks this node as a client would, over its socket.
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
        guard case .reply(let reply) = await answer(request) else { return nil }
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
