import RaftCore

/// A bounded model to explore exhaustively: the nodes, the enabled events, and how often each may occur.
///
/// All bounds are stated here. Nothing else limits the explored behaviour.
public struct ModelSetting: Sendable {
    public var name: String
    /// A one-line description of the behaviour that the setting covers.
    public var purpose: String
    /// The voters of the initial configuration.
    public var voters: [UInt64] = [1, 2, 3]
    /// The non-voting members of the initial configuration.
    public var learners: [UInt64] = []
    /// Nodes that exist but are not yet in any configuration.
    public var nonMembers: [UInt64] = []
    /// Nodes that differ only in their IDs. States that differ only by a permutation of these count once (symmetry
    /// reduction).
    public var interchangeable: [UInt64] = [1, 2, 3]
    /// The terms of the entries on each node's disk at the start, for explorations that begin with existing logs.
    public var startingLogs: [UInt64: [UInt64]] = [:]

    // The enabled events and their bounds.
    public var termMax: UInt64 = 3
    public var messagesMax = 4
    public var proposalsMax = 0
    public var restartsMax = 0
    /// The number of messages that may be delivered a second time.
    public var duplicatesMax = 0
    public var readsMax = 0
    public var transfersMax = 0
    /// The membership changes to request, in this order and once each.
    public var changes: [MembershipChange] = []
    public var heartbeats = false
    public var quorumChecks = false
    public var givesUp = false
    /// Whether writes complete in separate events, so that a restart can lose any suffix of the in-flight writes.
    public var writesTakeTime = false
    /// Whether an election between a candidate and any subset of the other nodes is a single event, instead of one
    /// event per message. Interleaved elections are then covered only by the settings that leave this off.
    public var electionsAreAtomic = false
    /// Whether to drop requests from a term that their receiver has left. Their only effect would be to inform the
    /// sender of the new term, which other messages also do.
    public var losesStaleRequests = true
    /// Whether to drop all appends, so that logs differ only in their initial entries and each node's own no-ops.
    public var losesAppends = false
    /// Whether proposals are also made at followers, which forward them.
    public var forwards = false

    /// The maximum number of numbered heartbeat rounds.
    public var roundsMax: UInt64 = 3
    public var preVote = true
    public var checkQuorum = true
    /// A value of 1 limits each append to one entry.
    public var appendBytesMax = 1
    /// Whether each sent message is checked against the sender's disk. Otherwise only cluster-level invariants are
    /// checked.
    public var checksLocally = true
    /// The number of states at which the exploration stops and is reported as incomplete.
    public var statesMax = 60_000_000

    public init(name: String, purpose: String) {
        self.name = name
        self.purpose = purpose
    }

    /// Returns an encoder that includes only the node state that matters in this setting.
    func encoder(names: [UInt64] = []) -> ExplorationEncoder {
        var encoder = ExplorationEncoder(names: names)
        encoder.encodesCommitHint = restartsMax > 0
        encoder.encodesActivity = quorumChecks || givesUp || !changes.isEmpty || transfersMax > 0
        return encoder
    }

    func isLost(_ body: MessageBody) -> Bool {
        switch body {
        case .append, .appendReply: losesAppends
        case .heartbeat, .heartbeatReply: !heartbeats && readsMax == 0
        default: false
        }
    }

    var nodeCount: Int { voters.count + learners.count + nonMembers.count }

    func options(of node: NodeID) -> CoreOptions {
        CoreOptions(
            heartbeatTicks: 2, electionTimeoutTicks: 6, appendBytesMax: appendBytesMax, inflightMessagesMax: 2,
            featureLevelMax: 0, preVote: preVote, checkQuorum: checkQuorum)
    }

    func initialConfiguration(of node: NodeID) -> Configuration {
        if nonMembers.contains(node.rawValue) { return .none }
        let members = (voters + learners).map { Member(id: NodeID($0)) }
        return Configuration(members: members, voters: voters.map { NodeID($0) })
    }

    /// Returns a node's initial disk. Every node starts in the highest term of any initial log.
    func startingDisk(of node: NodeID) -> ModelDisk {
        var disk = ModelDisk()
        for terms in startingLogs.values {
            for term in terms { disk.hardState.term = max(disk.hardState.term, Term(term)) }
        }
        for term in startingLogs[node.rawValue] ?? [] {
            disk.entries.append(Entry(index: disk.lastIndex.next, term: Term(term), kind: .noop))
        }
        return disk
    }

    /// All permutations of the interchangeable nodes, starting with the identity. In each, `names[id]` is the new ID.
    var renamings: [[UInt64]] {
        let identity = (0...UInt64(nodeCount)).map { $0 }
        var result: [[UInt64]] = []
        func permute(_ remaining: [UInt64], _ names: [UInt64], _ position: Int) {
            guard position < interchangeable.count else {
                result.append(names)
                return
            }
            for choice in remaining {
                var next = names
                next[Int(interchangeable[position])] = choice
                permute(remaining.filter { $0 != choice }, next, position + 1)
            }
        }
        permute(interchangeable, identity, 0)
        return result
    }
}
