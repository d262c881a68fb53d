import Logging
import NIOCore
import Raft
import Synchronization
import TextFormats

/// Sends Raft messages over TCP, with one connection per peer and direction, all on the core's event loop.
///
/// A node sends on connections that it dials and receives on connections that it accepts. Delivery is at most once: a
/// message that cannot be sent immediately is dropped and counted, because Raft retries with newer content.
///
/// This class is the thread-safe front end of `TransportCore`, which a loop-bound box confines to one event loop. The
/// transport never blocks or buffers without limit, and delivers a message only if its sender matches the connection.
public final class TCPTransport: Transport {
    /// Messages sent from other threads that are waiting to be passed to the event loop.
    private struct CrossThreadBatch {
        var messages: [RaftMessage] = []
        var bytes = 0
        var dropped: [NodeID: UInt64] = [:]
        var isScheduled = false
    }

    public let nodeID: NodeID
    private let eventLoop: any EventLoop
    private let options: TCPOptions
    private let core: NIOLoopBoundBox<TransportCore>
    private let crossing = Mutex(CrossThreadBatch())

    /// Creates a transport. Call `start` to listen and connect.
    ///
    /// - Parameters:
    ///   - nodeID: this node.
    ///   - clusterID: 16 bytes, equal on all nodes of the cluster; connections of other clusters are refused.
    ///   - incarnation: identifies this node's data directory. Zero if it has none.
    ///   - advertised: the address announced to nodes that do not know this one yet, or nil to announce none. Port 0
    ///     means the listening port.
    ///   - committed: the newest committed configuration at startup, which determines the peers to reject.
    ///   - joinedIdentity: the cluster identity received when joining, or zero for an initial member.
    ///   - initialMembers: the members with which this node was first started, or none if it joined.
    ///   - addressBook: decides where the other nodes are dialled.
    ///   - runs: the histories of process starts that detect older copies of data directories, or nil for no check.
    ///   - security: the TLS settings, or nil for plaintext.
    ///   - eventLoop: the event loop of the Raft core. All channels use it, and messages are delivered on it.
    public init(
        nodeID: NodeID, clusterID: [UInt8], incarnation: UInt64 = 0, advertised: PeerAddress? = nil,
        committed: Configuration = .none, joinedIdentity: UInt64 = 0, initialMembers: [NodeID] = [],
        addressBook: AddressBook, runs: PeerRuns? = nil, security: PeerSecurity? = nil, eventLoop: any EventLoop,
        options: TCPOptions = TCPOptions(), logger: Logger
    ) {
        self.nodeID = nodeID
        self.eventLoop = eventLoop
        self.options = options
        core = NIOLoopBoundBox.makeBoxSendingValue(
            TransportCore(
                admission: PeerAdmission(
                    nodeID: nodeID, clusterID: clusterID, incarnation: incarnation, configuration: committed,
                    joinedIdentity: joinedIdentity, initialMembers: initialMembers),
                advertised: advertised, addressBook: addressBook, runs: runs, security: security,
                eventLoop: eventLoop, options: options, logger: logger),
            eventLoop: eventLoop)
    }

    /// Listens for peers and begins to dial them.
    ///
    /// - Parameters:
    ///   - host: name or address of this machine to listen on.
    ///   - port: 0 lets the system choose.
    ///   - observe: called on the event loop when a connection opens or closes.
    /// - Returns: the port that is listened on.
    /// - Throws: `TransportError`.
    public func start(
        listen host: String, port: Int, observe: @escaping @Sendable (ConnectionEvent) -> Void = { _ in },
        receive: @escaping @Sendable ([RaftMessage]) -> Void
    ) async throws -> Int {
        let address = PeerAddress(host: host, port: port)
        return try await eventLoop.flatSubmit { [core] in
            core.value.start(listen: address, observe: observe, receive: receive)
        }.get()
    }

    /// Sends to `message.to`, or drops the message when that peer is not connected or its queue is full.
    ///
    /// On the event loop, the message is queued immediately. Messages from other threads are passed to the loop in
    /// batches. All messages sent to a peer in one turn of the loop share one write.
    public func send(_ message: RaftMessage) {
        if eventLoop.inEventLoop {
            core.value.send(message)
            return
        }
        let cost = MessageCodec.encodedBytes(message)
        let limit = options.writeBufferBytesMax
        let mustSchedule = crossing.withLock { crossing in
            guard crossing.bytes == 0 || crossing.bytes + cost <= limit else {
                crossing.dropped[message.to, default: 0] += 1
                return false
            }
            crossing.messages.append(message)
            crossing.bytes += cost
            guard !crossing.isScheduled else { return false }
            crossing.isScheduled = true
            return true
        }
        if mustSchedule { eventLoop.execute { self.drainCrossThreadBatch() } }
    }

    private func drainCrossThreadBatch() {
        let taken = crossing.withLock { crossing in
            let taken = crossing
            crossing = CrossThreadBatch()
            return taken
        }
        let core = core.value
        for message in taken.messages { core.send(message) }
        for (node, count) in taken.dropped { core.countDropped(count, to: node) }
    }

    /// Writes the buffered messages. Call it only on the event loop. It is optional, because each turn ends with a
    /// flush.
    public func flush() { core.value.flush() }

    /// Read it only on the event loop.
    public var disconnectedPeers: [NodeID] { core.value.disconnectedPeers }

    /// Replaces the peers that no configuration lists: new ones are dialled, links to unchanged addresses stay, and
    /// those left out are disconnected after `TCPOptions.leavingMilliseconds`.
    public func updatePeers(_ peers: [NodeID: PeerAddress]) {
        eventLoop.execute { [core] in core.value.updatePeers(peers) }
    }

    /// Connects to the members of the active configuration from now on.
    public func updatePeers(following configuration: Configuration) {
        eventLoop.execute { [core] in core.value.updatePeers(following: configuration) }
    }

    /// Checks connections against this committed configuration from now on, and closes those that it does not allow.
    public func updateAdmission(committed configuration: Configuration) {
        eventLoop.execute { [core] in core.value.updateAdmission(configuration) }
    }

    /// One element per peer, by ascending node id.
    public var statistics: [PeerStatistics] {
        get async throws { try await eventLoop.submit { [core] in core.value.statistics() }.get() }
    }

    /// Returns the addresses that this node should propose, given its connections. See `AddressBook.relocations`.
    public func relocations(
        in configuration: Configuration, isSettledLeader: Bool
    ) async throws -> [MembershipChange.Location] {
        try await eventLoop.submit { [core] in
            core.value.addressBook.relocations(
                in: configuration, reached: core.value.reachedAddresses, isSettledLeader: isSettledLeader)
        }.get()
    }

    /// Closes every connection and the listening socket; returns when all are closed. Later sends are dropped.
    public func stop() async {
        do {
            try await eventLoop.flatSubmit { [core] in core.value.stop() }.get()
        } catch {
            // This fails only if the event loop has shut down, which has already closed every channel.
        }
    }
}
