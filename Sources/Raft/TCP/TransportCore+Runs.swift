// Checks the histories of runs (process starts) during the handshake, so that a node restored from an older copy cannot
// participate.
//
// The accepting node lists the runs of the dialer that it knows. If one is missing from the dialer's history, the
// dialer stops communicating permanently, because it has lost votes and acknowledgements that others rely on. A node
// sends only on connections that it dialed, so no message precedes this check. The dialer then lists the runs it knows
// of other nodes, so a joining node learns as much as the leader that adds it.
//
// At startup, a node waits for this check with all reachable peers before it exchanges any messages.

import Logging
import NIOCore
import Raft

/// The run histories that the transport uses to detect older copies of data directories.
public struct PeerRuns: Sendable {
    /// The runs of this node's directory, including the current one.
    public var own: RunHistory
    /// The known runs of other nodes.
    public var peerMarks: PeerMarks
    /// Persists an updated `peerMarks` asynchronously and in order. It is called on the event loop and must not block.
    public var persist: @Sendable (PeerMarks) -> Void
    public init(own: RunHistory, peerMarks: PeerMarks, persist: @escaping @Sendable (PeerMarks) -> Void) {
        self.own = own
        self.peerMarks = peerMarks
        self.persist = persist
    }
}

/// Whether this node may exchange messages, and the peers whose startup check is still pending.
struct Participation {
    enum Phase { case checking, open, outdated }
    var phase: Phase
    /// The peers whose first dial has neither succeeded nor failed yet.
    var pendingPeers: Set<NodeID> = []
    var timeout: Scheduled<Void>?
}

extension TransportCore {
    /// The longest time that an unresponsive peer can delay startup.
    private static let startupCheckMillisecondsMax: Int64 = 1_000

    /// Returns the dialer's known runs, to be sent in the welcome.
    func knownRuns(of hello: Hello) -> [RunMark] {
        runs?.peerMarks.runs(of: hello.from, incarnation: hello.incarnation) ?? []
    }

    /// Returns true if this directory's history contains all runs in `known`. Otherwise the node stops communicating
    /// permanently.
    func isCurrent(_ known: [RunMark], reportedBy peer: NodeID) -> Bool {
        guard participation.phase != .outdated else { return false }
        guard let runs, let known = known.first(where: { !runs.own.descends(from: $0) }) else { return true }
        participation.timeout?.cancel()
        participation = Participation(phase: .outdated)
        report(.outdated(OutdatedDirectory(peer: peer, known: known, current: runs.own.current)))
        return false
    }

    /// Records the dialer's current run, after it has confirmed that its history contains `found`.
    func recordRun(_ hello: Hello, finding found: [RunMark]) {
        let peer = KnownRun(node: hello.from, incarnation: hello.incarnation, run: hello.run)
        guard var runs, runs.peerMarks.recordRun(peer, finding: found) else { return }
        self.runs = runs
        runs.persist(runs.peerMarks)
    }

    /// Merges the runs that a peer knows of other nodes.
    func mergeKnownRuns(_ known: [KnownRun]) {
        guard var runs else { return }
        let news = runs.peerMarks.merge(known.filter { $0.node != nodeID })
        guard !news.isEmpty else { return }
        self.runs = runs
        runs.persist(runs.peerMarks)
        // Connected peers have not been checked against the new runs, so disconnect them to force a new handshake. A
        // peer's current run needs no check, because each run has a random mark that no copy can reproduce.
        for news in news {
            guard let peer = inbound[news.node], peer.incarnation == news.incarnation, peer.run != news.run else {
                continue
            }
            peer.channel.close(promise: nil)
        }
    }

    // MARK: Startup check

    /// Holds back all messages until every reachable peer has checked this node's history. Otherwise an older copy and
    /// one other node could elect a leader just before a third node, which would detect the copy, connects.
    func beginStartupCheck() {
        guard participation.phase == .checking else { return }
        participation.pendingPeers = Set(links.keys)
        let limit = TimeAmount.milliseconds(Self.startupCheckMillisecondsMax)
        participation.timeout = eventLoop.assumeIsolated().scheduleTask(in: limit) { self.endStartupCheck() }
        if participation.pendingPeers.isEmpty { endStartupCheck() }
    }

    /// Records that the first dial of `peer` has succeeded or failed.
    func firstDialFinished(_ peer: NodeID) {
        guard participation.phase == .checking, participation.timeout != nil else { return }
        participation.pendingPeers.remove(peer)
        if participation.pendingPeers.isEmpty { endStartupCheck() }
    }

    private func endStartupCheck() {
        participation.timeout?.cancel()
        participation.timeout = nil
        participation.pendingPeers = []
        if participation.phase == .checking { participation.phase = .open }
    }
}
