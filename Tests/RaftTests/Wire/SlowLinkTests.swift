import Raft
import Testing

/// One direction of a connection that carries 4 MiB a second, between a real `SendQueue` and `MessageAssembler`.
private struct SlowLink {
    private static let bytesPerTick = (4 << 20) / 100

    var queue = SendQueue()
    /// What the kernel and any proxy accept ahead of the link.
    let bufferBytes: Int
    private var assembler = MessageAssembler()
    private var buffered: [[UInt8]] = []
    /// How much of the first buffered frame has been carried.
    private var progress = 0
    private var acceptedBytes = 0
    private(set) var carriedBytes = 0

    init(bufferBytes: Int) {
        self.bufferBytes = bufferBytes
    }

    /// Returns the messages that arrive within the next tick.
    mutating func tick() throws -> [RaftMessage] {
        while acceptedBytes - carriedBytes - progress < bufferBytes, let frame = queue.nextFrame() {
            buffered.append(frame)
            acceptedBytes += frame.count
        }
        progress += min(acceptedBytes - carriedBytes - progress, Self.bytesPerTick)
        var arrived: [RaftMessage] = []
        while let frame = buffered.first, frame.count <= progress {
            buffered.removeFirst()
            progress -= frame.count
            carriedBytes += frame.count
            if let message = try assembler.message(frame: frame) { arrived.append(message) }
        }
        return arrived
    }
}

extension SendQueue {
    fileprivate mutating func nextFrame() -> [UInt8]? {
        next().map { outgoing in
            [UInt8](unsafeUninitializedCapacity: outgoing.frameBytes) { memory, count in
                count = outgoing.frameBytes
                outgoing.encode(into: UnsafeMutableRawBufferPointer(start: memory.baseAddress, count: count))
            }
        }
    }
}

extension MessageAssembler {
    fileprivate mutating func message(frame: [UInt8]) throws -> RaftMessage? {
        try frame.withUnsafeBytes {
            try message(endingWith: UnsafeRawBufferPointer(rebasing: $0[Frame.headerBytes...]))
        }
    }
}

/// Three cores with a server's default timeouts, connected by slow links. Time is counted in ticks.
private struct SlowCluster {
    private var cores: [RaftCore]
    /// The link from node `a` to node `b` is at `3 * a + b`, counting nodes from 0.
    private(set) var links: [SlowLink]
    private(set) var leader: Int?
    private(set) var roleChanges = 0
    private(set) var appliedCommands = [0, 0, 0]
    private(set) var servedReads = 0
    /// How long a node takes to write entries, and to apply them.
    var (writeTicks, applyTicks) = (0, 0)
    private var now = 0
    private var completions: [(tick: Int, node: Int, input: Input)] = []

    /// Returns once a leader is established.
    init(bufferBytes: Int = 256 << 10) throws {
        let ids = (1...3).map { NodeID(UInt64($0)) }
        cores = ids.map {
            RaftCore(
                options: CoreOptions(heartbeatTicks: 5, electionTimeoutTicks: 50), nodeID: $0,
                configuration: Configuration(voters: ids), seed: $0.rawValue, recovered: RecoveredState())
        }
        links = Array(repeating: SlowLink(bufferBytes: bufferBytes), count: 9)
        try run(ticks: 200)
        roleChanges = 0
    }

    mutating func propose(bytes: Int, at node: Int) throws {
        let id = ProposalID(origin: cores[node].nodeID, nonce: 1)
        try step(node, .propose([Proposal(id: id, payload: [UInt8](repeating: 7, count: bytes))]))
    }

    mutating func run(ticks: Int) throws {
        for _ in 0..<ticks {
            now += 1
            let due = completions.filter { $0.tick <= now }
            completions.removeAll { $0.tick <= now }
            for completion in due { try step(completion.node, completion.input) }
            for node in cores.indices { try step(node, .tick) }
            for link in links.indices {
                for message in try links[link].tick() { try step(link % 3, .message(message)) }
            }
        }
    }

    mutating func step(_ node: Int, _ input: Input) throws {
        var effects: [Effect] = []
        cores[node].step(input, into: &effects)
        for effect in effects {
            switch effect {
            case .send(let message): _ = try links[3 * node + Int(message.to.rawValue) - 1].queue.add(message)
            case .persist(let request):
                completions.append((now + writeTicks, node, .persisted(sequence: request.sequence)))
            case .apply(let entries):
                appliedCommands[node] += entries.count { $0.kind == .command }
                if let last = entries.last { completions.append((now + applyTicks, node, .applied(last.index))) }
            case .readReady(let reads, _): servedReads += reads.count
            case .stateChanged(let role, _, _):
                roleChanges += 1
                if role == .leader { leader = node }
            default: break
            }
        }
    }
}

/// Entries of 8 MiB on links that need four election timeouts to carry one.
@Suite struct SlowLinkTests {
    private static let entryBytes = 8 << 20

    @Test(arguments: [256 << 10, 32 << 20])
    func `large entries cause no election and are sent once, whatever the network buffers`(bufferBytes: Int) throws {
        var cluster = try SlowCluster(bufferBytes: bufferBytes)
        let leader = try #require(cluster.leader)
        for node in 0..<3 { try cluster.propose(bytes: Self.entryBytes, at: node) }
        try cluster.run(ticks: 700)
        #expect(cluster.roleChanges == 0)
        #expect(cluster.appliedCommands == [3, 3, 3])
        #expect(cluster.links[3 * leader + (leader + 1) % 3].carriedBytes < 3 * Self.entryBytes + (1 << 20))
    }

    @Test func `a leader stays in office while it writes and applies a large entry slowly`() throws {
        var cluster = try SlowCluster()
        (cluster.writeTicks, cluster.applyTicks) = (100, 400)
        try cluster.propose(bytes: Self.entryBytes, at: try #require(cluster.leader))
        try cluster.run(ticks: 800)
        #expect(cluster.roleChanges == 0 && cluster.appliedCommands == [1, 1, 1])
    }

    @Test func `reads are served while a large entry is under way`() throws {
        var cluster = try SlowCluster()
        for node in 0..<3 { try cluster.propose(bytes: Self.entryBytes, at: node) }
        try cluster.run(ticks: 50)
        for node in 0..<3 { try cluster.step(node, .read(ReadID(1))) }
        try cluster.run(ticks: 40)
        #expect(cluster.servedReads == 3 && cluster.appliedCommands == [0, 0, 0])
    }

    private static func forward(term: UInt64 = 1, filledWith byte: UInt8) -> RaftMessage {
        let proposal = Proposal(id: .none, payload: [UInt8](repeating: byte, count: 200 << 10))
        return RaftMessage(
            from: NodeID(1), to: NodeID(2), term: Term(term), body: .forward(ForwardRequest(proposals: [proposal])))
    }

    @Test func `a message that overtakes those of an earlier term replaces them`() throws {
        var queue = SendQueue()
        var assembler = MessageAssembler()
        for term: UInt64 in [0, 0, 1] { #expect(try queue.add(Self.forward(term: term, filledWith: 1)) == 0) }
        let begun = queue.nextFrame()
        #expect(try assembler.message(frame: try #require(begun)) == nil)
        let heartbeat = WireNode.heartbeat(1, 2, 1)
        #expect(try queue.add(heartbeat) == 2)
        var arrived: [RaftMessage] = []
        while let frame = queue.nextFrame() {
            if let message = try assembler.message(frame: frame) { arrived.append(message) }
        }
        #expect(arrived.first == heartbeat && arrived.filter { $0 != heartbeat } == [Self.forward(filledWith: 1)])
    }

    @Test func `lost and repeated fragments never yield a message that was not sent`() throws {
        let sent = (1...3).map { Self.forward(filledWith: $0) }
        var queue = SendQueue()
        for message in sent { _ = try queue.add(message) }
        var frames: [[UInt8]] = []
        while let frame = queue.nextFrame() { frames.append(frame) }
        var random = SplitMix64(seed: 1)
        var arrivals = 0
        for _ in 0..<200 {
            var assembler = MessageAssembler()
            var next = 0
            while next < frames.count {
                if let message = try assembler.message(frame: frames[next]) {
                    #expect(sent.contains(message))
                    arrivals += 1
                }
                // Five ahead is the fragment of the next message that has the expected offset.
                next += [0, 1, 1, 1, 1, 2, 5][random.next(below: 7)]
            }
        }
        #expect(arrivals > 20)
        var small = MessageAssembler(messageBytesMax: 100 << 10)
        #expect(throws: WireError.self) { try small.message(frame: frames[0]) }
    }
}
