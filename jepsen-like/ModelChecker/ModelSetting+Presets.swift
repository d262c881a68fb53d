import RaftCore

/// The settings that the model checker explores. Together they cover elections, replication, storage, membership, reads
/// and leadership transfers. Each has wide bounds for its own topic and tight bounds for the others.
extension ModelSetting {
    public static let all: [ModelSetting] = [
        elections, electionsPlain, replication, divergence, silence, storage, overlap, joint, joining, joiningPair,
        reads, transfer,
    ]

    /// Elections message by message, with pre-votes, heartbeats and one restart.
    public static let elections = {
        var setting = ModelSetting(name: "elections", purpose: "pre-votes, votes and heartbeats, message by message")
        setting.losesAppends = true
        setting.heartbeats = true
        setting.termMax = 3
        setting.restartsMax = 1
        setting.messagesMax = 3
        return setting
    }()

    /// Elections between nodes whose initial logs differ in length. Pre-votes are off, so every vote is a real one.
    public static let electionsPlain = {
        var setting = ModelSetting(name: "elections-plain", purpose: "votes over unequal logs, without pre-votes")
        setting.preVote = false
        setting.losesAppends = true
        setting.termMax = 4
        setting.startingLogs = [1: [1], 2: [1, 1]]
        setting.interchangeable = []
        setting.restartsMax = 1
        setting.messagesMax = 3
        return setting
    }()

    public static let replication = {
        var setting = ModelSetting(name: "replication", purpose: "appends message by message under changing leaders")
        setting.electionsAreAtomic = true
        setting.termMax = 3
        setting.proposalsMax = 2
        setting.duplicatesMax = 1
        setting.messagesMax = 2
        return setting
    }()

    /// Figure 8 of the Raft paper from its second step on: two leaders have each written entries to their own disk
    /// only.
    public static let divergence = {
        var setting = ModelSetting(name: "divergence", purpose: "elections and replication with conflicting logs")
        setting.electionsAreAtomic = true
        setting.startingLogs = [1: [1, 1], 2: [2, 2]]
        setting.interchangeable = []
        setting.termMax = 4
        setting.messagesMax = 3
        return setting
    }()

    /// A follower that seems unreachable is probed with empty appends. Its log beyond the probed index may contain
    /// anything.
    public static let silence = {
        var setting = divergence
        setting.name = "silence"
        setting.purpose = "probes without entries, and leaders that give up on appends"
        setting.startingLogs = [1: [1], 2: [1, 2]]
        setting.givesUp = true
        setting.termMax = 3
        return setting
    }()

    public static let storage = {
        var setting = ModelSetting(name: "storage", purpose: "writes that take time, and restarts that lose them")
        setting.preVote = false
        setting.writesTakeTime = true
        setting.termMax = 1
        setting.restartsMax = 2
        setting.messagesMax = 3
        return setting
    }()

    /// Two successive leaders, so that entries are truncated and replaced while their writes are still in flight.
    public static let overlap = {
        var setting = ModelSetting(name: "overlap", purpose: "writes of entries that are replaced meanwhile")
        setting.preVote = false
        setting.writesTakeTime = true
        setting.termMax = 2
        setting.messagesMax = 2
        return setting
    }()

    /// A change from voters {1,2,3} to {3,4}, in which the old majority {1,2} and the new majority {3,4} are disjoint.
    public static let joint = {
        var setting = ModelSetting(name: "joint", purpose: "a change of voters with disjoint majorities")
        setting.learners = [4]
        setting.interchangeable = [1, 2]
        setting.changes = [MembershipChange(promote: [NodeID(4)], remove: [NodeID(1), NodeID(2)])]
        setting.electionsAreAtomic = true
        setting.termMax = 2
        setting.messagesMax = 2
        return setting
    }()

    /// A new node is added as a learner, catches up, and automatically replaces a voter.
    public static let joining = {
        var setting = ModelSetting(name: "joining", purpose: "a new node joins and replaces a voter")
        setting.nonMembers = [4]
        setting.interchangeable = [2, 3]
        setting.changes = [MembershipChange(add: [Member(id: NodeID(4), isJoining: true, replaces: NodeID(1))])]
        setting.electionsAreAtomic = true
        setting.termMax = 2
        setting.messagesMax = 1
        return setting
    }()

    /// Like `joining`, but with only two voters and more messages in flight.
    public static let joiningPair = {
        var setting = joining
        setting.name = "joining-pair"
        setting.voters = [1, 2]
        setting.nonMembers = [3]
        setting.interchangeable = []
        setting.changes = [MembershipChange(add: [Member(id: NodeID(3), isJoining: true, replaces: NodeID(1))])]
        setting.messagesMax = 3
        return setting
    }()

    public static let reads = {
        var setting = ModelSetting(name: "reads", purpose: "linearizable reads on any node under changing leaders")
        setting.electionsAreAtomic = true
        setting.termMax = 2
        setting.readsMax = 1
        setting.proposalsMax = 1
        setting.forwards = true
        setting.messagesMax = 2
        return setting
    }()

    public static let transfer = {
        var setting = ModelSetting(name: "transfer", purpose: "leadership transfers that succeed or time out")
        setting.termMax = 3
        setting.transfersMax = 1
        setting.messagesMax = 2
        return setting
    }()
}
