// Tells apart the runs of nodes, so that a data directory that was put back from an older copy takes no part.
//
// Whoever is dialled says which runs of the dialler it knows of. The dialler looks them up in its own history and, when one
// is not there, falls silent for good: it has forgotten votes and acknowledgements that others count on. A node sends only
// on connections that it dialled, so no message reaches a peer before. Its first word is what it knows of the others, so
// that who joins a cluster knows as much as the leader that takes it in.
//
// This code owns that judgement, and the pause at the start in which all peers are asked before any is talked to. It
// must never talk again once this directory was found to be outdated.

import Logging
import NIOCore
import Raft

/// What a transport needs to know of runs.
public struct PeerRuns: Sendable {
    /// These are the runs of this node's own directory, the run under way included.
    public var own: RunHistory
    /// What this node remembers of others.
    public var met: PeerMarks
    /// Makes a later state of `met` durable, soon and in order. Called on the event loop; must not block it.
    public var keep: @Sendable (PeerMarks) -> Void
    public init(own: RunHistory, met: PeerMarks, keep: @escaping @Sendable (PeerMarks) -> Void) {
        self.own = own
        self.met = met
        self.keep = keep
    }
}

/// Whether this node takes part, and whom it still asks before it does.
struct Participation {
    enum Phase { case asking, open, outdated }
    var phase: Phase
    /// Dialled for the first time, and without an answer or a failure yet.
    var unasked: Set<NodeID> = []
    var timeout: Scheduled<Void>?
}

extension TransportCore {
    /// How long a peer that neither answers nor fails can delay the start.
    private static let askingMillisecondsMax: Int64 = 1_000

    /// What the welcome tells a node that dialled.
    func knownRuns(of hello: Hello) -> [RunMark] {
        runs?.met.runs(of: hello.from, incarnation: hello.incarnation) ?? []
    }

    /// Whether this directory is what became of the one that ran in `known`. If not, this node is silent from now on.
    func isCurrent(_ known: [RunMark], toldBy peer: NodeID) -> Bool {
        guard participation.phase != .outdated else { return false }
        guard let runs, let known = known.first(where: { !runs.own.descends(from: $0) }) else { return true }
        participation.timeout?.cancel()
        participation = Participation(phase: .outdated)
        report(.outdated(OutdatedDirectory(peer: peer, known: known, current: runs.own.current)))
        return false
    }

    /// The dialler that said `hello` has `found` itself in what this node remembers, so its run is the one to be remembered.
    func met(_ hello: Hello, finding found: [RunMark]) {
        let peer = KnownRun(node: hello.from, incarnation: hello.incarnation, run: hello.run)
        guard var runs, runs.met.met(peer, finding: found) else { return }
        self.runs = runs
        runs.keep(runs.met)
    }

    /// A peer says what it demands of others.
    func told(_ known: [KnownRun]) {
        guard var runs else { return }
        let news = runs.met.told(known.filter { $0.node != nodeID })
        guard !news.isEmpty else { return }
        self.runs = runs
        runs.keep(runs.met)
        // Who is connected already was not asked for these: it dials again, and is. Nobody else has its present mark.
        for news in news {
            guard let peer = inbound[news.node], peer.incarnation == news.incarnation, peer.run != news.run else {
                continue
            }
            peer.channel.close(promise: nil)
        }
    }

    // MARK: Asking first

    /// Two nodes, one of them an older copy, could elect each other while a third, which would know the copy, is only a
    /// moment slower to be connected. So all that can be reached are asked before anybody is talked to.
    func beginAsking() {
        guard participation.phase == .asking else { return }
        participation.unasked = Set(links.keys)
        let limit = TimeAmount.milliseconds(Self.askingMillisecondsMax)
        participation.timeout = eventLoop.assumeIsolated().scheduleTask(in: limit) { self.endAsking() }
        if participation.unasked.isEmpty { endAsking() }
    }

    /// The first dial of `peer` had an answer, or failed.
    func asked(_ peer: NodeID) {
        guard participation.phase == .asking, participation.timeout != nil else { return }
        participation.unasked.remove(peer)
        if participation.unasked.isEmpty { endAsking() }
    }

    private func endAsking() {
        participation.timeout?.cancel()
        participation.timeout = nil
        participation.unasked = []
        if participation.phase == .asking { participation.phase = .open }
    }
}
