import Raft

/// The baseline behaviour of the network, apart from injected faults. It is drawn once per seed.
public struct NetworkModel: Sendable, Equatable {
    public var delayNanosecondsMin: UInt64 = 100_000
    /// The mean of the exponentially distributed delay that is added to the minimum.
    public var delayNanosecondsMean: UInt64 = 300_000
    /// Whether one message in a thousand takes fifty times as long.
    public var hasSlowTail = false
    public var lossPerThousand = 0
    /// Restricts loss to messages of this kind. If nil, any message can be lost.
    public var lossyKind: MessageKind?
    public var duplicatePerThousand = 0
    /// The maximum delay of late duplicates. A tenth of all duplicates are late, so that messages from old terms reach
    /// restarted nodes.
    public var lateDuplicateNanosecondsMax: UInt64 = 0
    /// The rate at which each link carries messages, or nil for no limit. It needs `isOrdered`.
    public var bytesPerSecond: Int?
    /// Whether each link delivers messages in order.
    public var isOrdered = false
    /// The number of messages that a clogged link holds. Each further message is dropped with probability 1/2.
    public var clogMessagesMax = 20
    /// Whether every message is encoded and decoded in the wire format.
    public var encodesMessages = true

    public init() {}

    /// An unreliable network: 10% loss, 5% duplication, and delays of tens of milliseconds.
    public static var unreliable: NetworkModel {
        var model = NetworkModel()
        model.lossPerThousand = 100
        model.duplicatePerThousand = 50
        model.delayNanosecondsMean = 30_000_000
        return model
    }
}

/// The kind of a Raft message, used for selective loss, traces and counters.
public enum MessageKind: UInt8, Sendable, CaseIterable {
    case preVoteRequest, preVoteReply, voteRequest, voteReply, append, appendReply, heartbeat, heartbeatReply
    case forward, forwardRefused, readRequest, readReply, snapshotChunk, snapshotReply, timeoutNow, transferRequest

    public init(_ body: MessageBody) {
        self =
            switch body {
            case .preVoteRequest: .preVoteRequest
            case .preVoteReply: .preVoteReply
            case .voteRequest: .voteRequest
            case .voteReply: .voteReply
            case .append: .append
            case .appendReply: .appendReply
            case .heartbeat: .heartbeat
            case .heartbeatReply: .heartbeatReply
            case .forward: .forward
            case .forwardRefused: .forwardRefused
            case .readRequest: .readRequest
            case .readReply: .readReply
            case .snapshotChunk: .snapshotChunk
            case .snapshotReply: .snapshotReply
            case .timeoutNow: .timeoutNow
            case .transferRequest: .transferRequest
            }
    }
}
