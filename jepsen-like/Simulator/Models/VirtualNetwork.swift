import Raft

/// The network between simulated nodes. It delays, drops, duplicates and reorders messages, and can clog links or cut
/// them in one or both directions.
///
/// It never delivers a message over a cut link or to a node that is down.
public final class VirtualNetwork: @unchecked Sendable {
    // Sendable: only used on the simulation thread.

    /// The highest node ID, which lets IDs serve as bit positions in a 64-bit mask.
    public static let nodeIDMax: UInt64 = 63

    private struct Link {
        var isCut = false
        var clogEndsNanoseconds: UInt64 = 0
        var cloggedMessages = 0
        var lastDeliveryNanoseconds: UInt64 = 0
        var cutAtNanoseconds: UInt64 = 0
        /// The rate for entries and snapshots, or nil for no limit, and when the last of those has been sent.
        var bytesPerSecond: Int?
        var busyUntilNanoseconds: UInt64 = 0
    }

    /// A real node reports a link after four pings without an answer.
    private static let detectionNanoseconds: UInt64 = 4_000_000_000

    private let time: VirtualTime
    private var random: SplitMix64
    public var model: NetworkModel
    private var links: [Link]
    private var receivers: [(@Sendable (RaftMessage) -> Void)?]
    /// The nodes that have a receiver, in ascending order.
    private var attached: [NodeID] = []
    private struct InFlightMessage {
        var message: RaftMessage
        var generation: Int
        /// The start count of the sender's process when it sent the message.
        var start: UInt64
    }
    private var inFlight = Slots<InFlightMessage>()
    /// For each receiver, how often the messages in flight to it were dropped.
    private var generations: [Int]
    /// Called for every sent message, before the network decides whether to deliver it.
    var onSend: (RaftMessage) -> Void = { _ in }
    /// Returns whether the receiver accepts a message from the given start of the sender's process. Real nodes decide
    /// this in the connection handshake.
    var isAccepted: (RaftMessage, UInt64) -> Bool = { _, _ in true }
    /// Called with a message and its arrival time, or with nil if the message is dropped when sent.
    var onTransmit: ((RaftMessage, UInt64?) -> Void)?
    public private(set) var sentCount = 0
    public private(set) var deliveredCount = 0
    public private(set) var droppedCount = 0

    public init(time: VirtualTime, model: NetworkModel = NetworkModel(), random: SplitMix64) {
        self.time = time
        self.model = model
        self.random = random
        let nodeCount = Int(Self.nodeIDMax) + 1
        links = [Link](repeating: Link(), count: nodeCount * nodeCount)
        receivers = Array(repeating: nil, count: nodeCount)
        generations = Array(repeating: 0, count: nodeCount)
        time.deliver = { [unowned self] in arrive($0) }
    }

    private func linkIndex(_ from: NodeID, _ to: NodeID) -> Int {
        Int(from.rawValue) * (Int(Self.nodeIDMax) + 1) + Int(to.rawValue)
    }

    func attach(_ node: NodeID, _ receive: @escaping @Sendable (RaftMessage) -> Void) {
        precondition(node.rawValue <= Self.nodeIDMax, "\(node) has no place in the network")
        receivers[Int(node.rawValue)] = receive
        attached = Set(attached + [node]).sorted()
    }
    func detach(_ node: NodeID) {
        receivers[Int(node.rawValue)] = nil
        attached.removeAll { $0 == node }
    }

    // MARK: Faults

    public func cut(from: NodeID, to: NodeID) {
        guard !isCut(from: from, to: to) else { return }
        links[linkIndex(from, to)].isCut = true
        links[linkIndex(from, to)].cutAtNanoseconds = time.nowNanoseconds
    }
    /// Limits the rate of a link, which is idle from now on. Short messages overtake the others, as in a `SendQueue`.
    func limit(from: NodeID, to: NodeID, bytesPerSecond: Int) {
        links[linkIndex(from, to)].bytesPerSecond = bytesPerSecond
        links[linkIndex(from, to)].busyUntilNanoseconds = 0
    }
    /// The running nodes whose link with `node` has been cut for long enough to be noticed.
    func disconnectedPeers(of node: NodeID) -> [NodeID] {
        attached.filter { peer in
            [links[linkIndex(node, peer)], links[linkIndex(peer, node)]].contains {
                $0.isCut && time.nowNanoseconds - $0.cutAtNanoseconds >= Self.detectionNanoseconds
            }
        }
    }
    public func reconnect(from: NodeID, to: NodeID) { links[linkIndex(from, to)].isCut = false }
    public func isCut(from: NodeID, to: NodeID) -> Bool { links[linkIndex(from, to)].isCut }
    /// Cuts the links between `node` and each of `others` in both directions.
    public func isolate(_ node: NodeID, from others: [NodeID]) {
        for other in others where other != node {
            cut(from: node, to: other)
            cut(from: other, to: node)
        }
    }
    public func clog(from: NodeID, to: NodeID, forNanoseconds: UInt64) {
        links[linkIndex(from, to)].clogEndsNanoseconds = time.nowNanoseconds &+ forNanoseconds
    }
    public func reconnectAll() {
        for index in links.indices {
            links[index].isCut = false
            links[index].clogEndsNanoseconds = 0
            links[index].cloggedMessages = 0
        }
    }
    /// Drops all in-flight messages, because a node cannot tell a heartbeat that is a minute late from a fresh one.
    public func dropInFlightMessages() {
        for index in generations.indices { generations[index] += 1 }
    }
    func dropInFlightMessages(to node: NodeID) { generations[Int(node.rawValue)] += 1 }
    /// Reconnects all links and restores the default fast, lossless model.
    public func healAll() {
        reconnectAll()
        let encodes = model.encodesMessages
        model = NetworkModel()
        model.encodesMessages = encodes
    }

    // MARK: Delivery

    func send(_ message: RaftMessage, start: UInt64) {
        sentCount += 1
        onSend(message)
        guard message.to.rawValue <= Self.nodeIDMax else { return }
        let link = linkIndex(message.from, message.to)
        if links[link].isCut || isLost(message) {
            onTransmit?(message, nil)
            droppedCount += 1
            return
        }
        if let rate = links[link].bytesPerSecond { return send(message, over: link, at: rate, start: start) }
        var delivery = time.nowNanoseconds &+ delay()
        if links[link].clogEndsNanoseconds > time.nowNanoseconds {
            links[link].cloggedMessages += 1
            if links[link].cloggedMessages > model.clogMessagesMax, random.chance(perThousand: 500) {
                droppedCount += 1
                return
            }
            delivery = delivery &+ (links[link].clogEndsNanoseconds - time.nowNanoseconds)
        } else {
            links[link].cloggedMessages = 0
        }
        if model.isOrdered {
            delivery = max(delivery, links[link].lastDeliveryNanoseconds)
            if let rate = model.bytesPerSecond {
                delivery += UInt64(MessageCodec.encodedBytes(message) * 1_000_000_000 / rate)
            }
            links[link].lastDeliveryNanoseconds = delivery
        }
        let carried = throughWireFormat(message)
        push(carried, start: start, at: delivery)
        guard model.duplicatePerThousand > 0, random.chance(perThousand: model.duplicatePerThousand) else { return }
        let isLate = model.lateDuplicateNanosecondsMax > 0 && random.chance(perThousand: 100)
        push(
            carried, start: start,
            at: delivery &+ (isLate ? random.between(1, model.lateDuplicateNanosecondsMax) : delay()))
    }

    private func send(_ message: RaftMessage, over link: Int, at bytesPerSecond: Int, start: UInt64) {
        var message = message
        var departure = time.nowNanoseconds
        switch message.body {
        case .append, .forward, .snapshotChunk, .timeoutNow:
            departure = max(departure, links[link].busyUntilNanoseconds)
            departure += UInt64(MessageCodec.encodedBytes(message) * 1_000_000_000 / bytesPerSecond)
            links[link].busyUntilNanoseconds = departure
        case .heartbeat(var heartbeat) where links[link].busyUntilNanoseconds >= departure:
            heartbeat.sent = .zero
            message.body = .heartbeat(heartbeat)
        default: break
        }
        push(throughWireFormat(message), start: start, at: departure + model.delayNanosecondsMin)
    }

    private func isLost(_ message: RaftMessage) -> Bool {
        guard model.lossPerThousand > 0 else { return false }
        if let kind = model.lossyKind, kind != MessageKind(message.body) { return false }
        return random.chance(perThousand: model.lossPerThousand)
    }

    private func delay() -> UInt64 {
        let delay = model.delayNanosecondsMin &+ random.exponential(mean: model.delayNanosecondsMean)
        return model.hasSlowTail && random.chance(perThousand: 1) ? delay &* 50 : delay
    }

    private func push(_ message: RaftMessage, start: UInt64, at delivery: UInt64) {
        onTransmit?(message, delivery)
        let generation = generations[Int(message.to.rawValue)]
        let slot = inFlight.put(InFlightMessage(message: message, generation: generation, start: start))
        time.push(at: delivery, kind: .delivery, node: UInt16(truncatingIfNeeded: message.to.rawValue), slot: slot)
    }

    private func throughWireFormat(_ message: RaftMessage) -> RaftMessage {
        guard model.encodesMessages else { return message }
        do throws(WireError) {
            let carried = try MessageCodec.decode(try MessageCodec.encode(message))
            precondition(carried == message, "a message changes on its way through the wire format: \(message)")
            return carried
        } catch {
            preconditionFailure("a node sends what the wire format refuses: \(error)")
        }
    }

    private func arrive(_ slot: UInt32) {
        let carried = inFlight.take(slot)
        let message = carried.message
        let receiver = Int(message.to.rawValue)
        // A link that was cut after the send drops its in-flight messages, as a connection reset does.
        guard carried.generation == generations[receiver], let receive = receivers[receiver],
            !links[linkIndex(message.from, message.to)].isCut, isAccepted(message, carried.start)
        else {
            droppedCount += 1
            return
        }
        deliveredCount += 1
        receive(message)
    }
}

/// The `Transport` through which one process sends to the virtual network.
final class VirtualTransport: Transport, @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    private let network: VirtualNetwork
    private let node: NodeID
    private let start: UInt64
    private var isAlive = true
    init(network: VirtualNetwork, node: NodeID, start: UInt64) {
        self.network = network
        self.node = node
        self.start = start
    }
    func send(_ message: RaftMessage) {
        if isAlive { network.send(message, start: start) }
    }
    var disconnectedPeers: [NodeID] { network.disconnectedPeers(of: node) }
    func flush() {}
    func end() { isAlive = false }
}
