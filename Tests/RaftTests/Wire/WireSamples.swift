// Random messages for the tests of the wire format.

import Raft

extension SplitMix64 {
    mutating func bytes(_ count: Int) -> [UInt8] {
        (0..<count).map { _ in UInt8(truncatingIfNeeded: next()) }
    }
    /// Returns a number that is about equally likely to be small, large or near the maximum.
    mutating func number() -> UInt64 {
        switch next() % 4 {
        case 0: next() % 8
        case 1: next() >> (next() % 64)
        case 2: UInt64.max - next() % 3
        default: next()
        }
    }
}

/// Seeded sample messages of every kind, for the wire format tests.
enum WireSamples {
    /// Encodes small numbers as 64-bit fields.
    static func words(_ values: UInt8...) -> [UInt8] { values.flatMap { [$0, 0, 0, 0, 0, 0, 0, 0] } }

    /// The number of message variants that `message` can produce.
    static let kinds = 19

    static func message(kind: Int, payloadBytesMax: Int = 40, random: inout SplitMix64) -> RaftMessage {
        RaftMessage(
            from: NodeID(random.number()), to: NodeID(random.number()), term: Term(random.number()),
            incarnation: random.number(), body: body(kind: kind, payloadBytesMax: payloadBytesMax, random: &random))
    }

    static func position(_ random: inout SplitMix64) -> LogPosition {
        LogPosition(index: LogIndex(random.number()), term: Term(random.number()))
    }

    static func proposal(_ random: inout SplitMix64) -> ProposalID {
        ProposalID(origin: NodeID(random.number()), nonce: random.number())
    }

    static func entry(payloadBytesMax: Int, random: inout SplitMix64) -> Entry {
        let kind = EntryKind.allCases[Int(random.next() % UInt64(EntryKind.allCases.count))]
        let payload = random.bytes(Int(random.next() % UInt64(payloadBytesMax + 1)))
        return Entry(
            index: LogIndex(random.number()), term: Term(random.number()), kind: kind,
            proposal: proposal(&random), payload: payload)
    }

    private static func body(kind: Int, payloadBytesMax: Int, random: inout SplitMix64) -> MessageBody {
        let flag = random.next() % 2 == 0
        let count = Int(random.next() % 4)
        switch kind {
        case 0: return .preVoteRequest(VoteRequest(last: position(&random), isTransfer: flag))
        case 1: return .preVoteReply(VoteReply(granted: flag, isRemoved: count % 2 == 0))
        case 2: return .voteRequest(VoteRequest(last: position(&random), isTransfer: flag))
        case 3: return .voteReply(VoteReply(granted: flag, isRemoved: count % 2 == 0))
        case 4:
            let entries = (0..<count).map { _ in entry(payloadBytesMax: payloadBytesMax, random: &random) }
            return .append(
                AppendRequest(
                    previous: position(&random), entries: entries, commit: LogIndex(random.number())))
        case 5: return .appendReply(AppendReply(result: .matched(LogIndex(random.number()))))
        case 6:
            return .appendReply(
                AppendReply(
                    result: .conflict(
                        rejected: LogIndex(random.number()), hint: position(&random),
                        lastIndex: LogIndex(random.number()))))
        case 7:
            var heartbeat = Heartbeat(
                commit: LogIndex(random.number()), round: random.number(), sent: LogIndex(random.number()),
                state: StateChecksum(index: LogIndex(random.number()), digestPrefix: random.number()),
                majorityDigestIndex: LogIndex(random.number()))
            let count = random.next() % 4
            if count < 3 { heartbeat.silentMembers = (0..<count).map { _ in NodeID(random.number()) } }
            heartbeat.stalledMembers = Stall.allCases.prefix(Int(count)).map {
                StalledMember(id: NodeID(count), cause: $0)
            }
            heartbeat.disconnectedPairs = (0..<count).map { NodePair(NodeID($0 + 7), NodeID(count)) }
            heartbeat.laggingIndex = count == 0 ? nil : LogIndex(count)
            return .heartbeat(heartbeat)
        case 8:
            let level = UInt16(truncatingIfNeeded: random.next())
            var reply =
                HeartbeatReply(
                    round: random.number(), featureLevelMax: level, matched: LogIndex(random.number()),
                    isRejectingEntries: flag,
                    storageIsLow: count % 2 == 0, promiseNanoseconds: random.number(),
                    state: StateChecksum(index: LogIndex(random.number()), digestPrefix: random.number()),
                    work: WorkReport(
                        writeTicks: UInt32(level), applyTicks: UInt32(count), stall: Stall(rawValue: UInt8(level % 4)),
                        hasResigned: flag))
            reply.disconnectedPeers = (0..<count).map { NodeID(UInt64($0)) }
            return .heartbeatReply(reply)
        case 9:
            let proposals = (0..<count).map { _ in
                let length = Int(random.next() % UInt64(payloadBytesMax + 1))
                return Proposal(
                    id: proposal(&random), kind: flag ? .command : .membershipChange, payload: random.bytes(length))
            }
            return .forward(ForwardRequest(proposals: proposals))
        case 10:
            let reasons = RefusalReason.allCases
            let reason = reasons[Int(random.next() % UInt64(reasons.count))]
            return .forwardRefused(
                ForwardRefusal(proposals: (0..<count).map { _ in proposal(&random) }, reason: reason))
        case 11: return .readRequest(ReadRequest(context: random.number()))
        case 12: return .readReply(ReadReply(context: random.number(), index: LogIndex(random.number())))
        case 13: return .readReply(ReadReply(context: random.number(), index: nil))
        case 14:
            let bytes = random.bytes(Int(random.next() % UInt64(payloadBytesMax + 1)))
            return .snapshotChunk(
                SnapshotChunk(
                    position: position(&random), identifier: random.number(), offsetBytes: random.number(),
                    totalBytes: random.number(), checksum: UInt32(truncatingIfNeeded: random.next()),
                    fileDigest: random.bytes(flag ? 32 : 0), bytes: bytes))
        case 15: return .timeoutNow
        case 16: return .transferRequest(target: NodeID(random.number()))
        case 17: return .transferRequest(target: nil)
        default:
            return .snapshotReply(
                SnapshotReply(
                    identifier: random.number(), nextOffsetBytes: random.number(), installed: flag,
                    refused: random.next() % 2 == 0))
        }
    }
}
