/// Decodes messages from untrusted bytes. Every count is checked against the remaining bytes before memory is reserved,
/// so a message never uses more than a small multiple of its encoded size.
extension MessageCodec {
    /// Decodes one message, which must fill `bytes` exactly.
    ///
    /// - Throws: a `WireError` that names the invalid field.
    public static func decode(_ bytes: UnsafeRawBufferPointer) throws(WireError) -> Message {
        var reader = WireReader(bytes)
        let code = try reader.uint8("type")
        guard let type = MessageType(rawValue: code) else { throw .unknownType(code) }
        let layout = try reader.uint8("version")
        guard layout == version else { throw .unknownVersion(layout) }
        let from = NodeID(try reader.uint64("from"))
        let to = NodeID(try reader.uint64("to"))
        let term = Term(try reader.uint64("term"))
        let incarnation = try reader.uint64("incarnation")
        let body = try decodeBody(type, from: &reader)
        try reader.finish()
        return Message(from: from, to: to, term: term, incarnation: incarnation, body: body)
    }

    /// Decodes one message, which must fill `bytes` exactly.
    public static func decode(_ bytes: [UInt8]) throws(WireError) -> Message {
        let result: Result<Message, WireError> = bytes.withUnsafeBytes { pointer in
            do throws(WireError) { return .success(try decode(pointer)) } catch { return .failure(error) }
        }
        return try result.get()
    }

    private static func decodeBody(_ type: MessageType, from reader: inout WireReader) throws(WireError) -> MessageBody
    {
        switch type {
        case .preVoteRequest: return .preVoteRequest(try voteRequest(&reader))
        case .voteRequest: return .voteRequest(try voteRequest(&reader))
        case .preVoteReply: return .preVoteReply(try voteReply(&reader))
        case .voteReply: return .voteReply(try voteReply(&reader))
        case .append: return .append(try appendRequest(&reader))
        case .appendReply: return .appendReply(AppendReply(result: try appendResult(&reader)))
        case .heartbeat:
            let commit = LogIndex(try reader.uint64("heartbeat.commit"))
            let round = try reader.uint64("heartbeat.round")
            let sent = LogIndex(try reader.uint64("heartbeat.sent"))
            var heartbeat = Heartbeat(commit: commit, round: round, sent: sent)
            heartbeat.state = try stateChecksum(&reader, "heartbeat.state")
            heartbeat.majorityDigestIndex = LogIndex(try reader.uint64("heartbeat.agreed"))
            heartbeat.silentMembers = try members(&reader, "heartbeat.silent")
            heartbeat.stalledMembers = try stalledMembers(&reader)
            heartbeat.disconnectedPairs = try nodePairs(&reader, "heartbeat.disconnected")
            let lagging = LogIndex(try reader.uint64("heartbeat.lagging"))
            heartbeat.laggingIndex = lagging == .zero ? nil : lagging
            return .heartbeat(heartbeat)
        case .heartbeatReply: return .heartbeatReply(try heartbeatReply(&reader))
        case .forward: return .forward(ForwardRequest(proposals: try proposals(&reader)))
        case .forwardRefused: return .forwardRefused(try forwardRefusal(&reader))
        case .readRequest: return .readRequest(ReadRequest(context: try reader.uint64("readRequest.context")))
        case .readReply: return .readReply(try readReply(&reader))
        case .snapshotChunk: return .snapshotChunk(try snapshotChunk(&reader))
        case .snapshotReply: return .snapshotReply(try snapshotReply(&reader))
        case .timeoutNow: return .timeoutNow
        case .transferRequest:
            let named = try reader.boolean("transferRequest.hasTarget")
            return .transferRequest(target: named ? NodeID(try reader.uint64("transferRequest.target")) : nil)
        }
    }

    /// Reads a flags byte and rejects any bit outside `known`.
    private static func flags(
        _ reader: inout WireReader, _ field: StaticString, known: UInt8
    ) throws(WireError) -> UInt8 {
        let value = try reader.uint8(field)
        guard value & ~known == 0 else { throw .invalidValue(field: "\(field)", value: UInt64(value)) }
        return value
    }

    private static func voteReply(_ reader: inout WireReader) throws(WireError) -> VoteReply {
        let flags = try flags(&reader, "granted", known: 3)
        return VoteReply(granted: flags & 1 != 0, isRemoved: flags & 2 != 0)
    }

    private static func stateChecksum(
        _ reader: inout WireReader, _ field: StaticString
    ) throws(WireError) -> StateChecksum {
        let index = LogIndex(try reader.uint64(field))
        return StateChecksum(index: index, digestPrefix: try reader.uint64(field))
    }

    private static func members(_ reader: inout WireReader, _ field: StaticString) throws(WireError) -> [NodeID]? {
        try reader.boolean(field) ? try reader.nodes(field) : nil
    }

    private static func nodePairs(_ reader: inout WireReader, _ field: StaticString) throws(WireError) -> [NodePair] {
        var pairs: [NodePair] = []
        for _ in 0..<(try reader.count(field, elementBytesMin: nodePairBytes)) {
            let lower = try reader.uint64(field)
            let higher = try reader.uint64(field)
            guard lower < higher else { throw .invalidValue(field: "\(field)", value: higher) }
            pairs.append(NodePair(NodeID(lower), NodeID(higher)))
        }
        return pairs
    }

    private static func stall(_ code: UInt8, _ field: String) throws(WireError) -> Stall {
        guard let stall = Stall(rawValue: code) else { throw .invalidValue(field: field, value: UInt64(code)) }
        return stall
    }

    private static func stalledMembers(_ reader: inout WireReader) throws(WireError) -> [StalledMember] {
        var members: [StalledMember] = []
        for _ in 0..<(try reader.count("heartbeat.stalled", elementBytesMin: stalledMemberBytes)) {
            let id = NodeID(try reader.uint64("heartbeat.stalled.id"))
            let code = try reader.uint8("heartbeat.stalled.cause")
            members.append(StalledMember(id: id, cause: try stall(code, "heartbeat.stalled.cause")))
        }
        return members
    }

    private static func workReport(_ reader: inout WireReader) throws(WireError) -> WorkReport {
        var work = WorkReport(writeTicks: try reader.uint32("heartbeatReply.write"))
        work.applyTicks = try reader.uint32("heartbeatReply.apply")
        let code = try reader.uint8("heartbeatReply.stall")
        if code != 0 { work.stall = try stall(code, "heartbeatReply.stall") }
        work.hasResigned = try reader.boolean("heartbeatReply.resigned")
        return work
    }

    private static func heartbeatReply(_ reader: inout WireReader) throws(WireError) -> HeartbeatReply {
        var reply = HeartbeatReply(round: try reader.uint64("heartbeatReply.round"))
        reply.featureLevelMax = try reader.uint16("heartbeatReply.featureLevelMax")
        reply.matched = LogIndex(try reader.uint64("heartbeatReply.matched"))
        let flags = try flags(&reader, "heartbeatReply.flags", known: 3)
        reply.isRejectingEntries = flags & 1 != 0
        reply.storageIsLow = flags & 2 != 0
        reply.promiseNanoseconds = try reader.uint64("heartbeatReply.promise")
        reply.state = try stateChecksum(&reader, "heartbeatReply.state")
        reply.work = try workReport(&reader)
        reply.disconnectedPeers = try reader.nodes("heartbeatReply.disconnected")
        return reply
    }

    private static func voteRequest(_ reader: inout WireReader) throws(WireError) -> VoteRequest {
        let last = try position(&reader, "last.index", "last.term")
        return VoteRequest(last: last, isTransfer: try reader.boolean("isTransfer"))
    }

    private static func position(
        _ reader: inout WireReader, _ indexField: StaticString, _ termField: StaticString
    ) throws(WireError) -> LogPosition {
        let index = LogIndex(try reader.uint64(indexField))
        return LogPosition(index: index, term: Term(try reader.uint64(termField)))
    }

    private static func proposalID(_ reader: inout WireReader) throws(WireError) -> ProposalID {
        let origin = NodeID(try reader.uint64("proposal.origin"))
        return ProposalID(origin: origin, nonce: try reader.uint64("proposal.nonce"))
    }

    private static func payload(_ reader: inout WireReader, _ field: StaticString) throws(WireError) -> [UInt8] {
        try reader.bytes(field, count: try reader.count(field, elementBytesMin: 1))
    }

    private static func appendRequest(_ reader: inout WireReader) throws(WireError) -> AppendRequest {
        let previous = try position(&reader, "append.previous.index", "append.previous.term")
        let commit = LogIndex(try reader.uint64("append.commit"))
        let count = try reader.count("append.entries", elementBytesMin: entryFixedBytes)
        var entries: [Entry] = []
        entries.reserveCapacity(count)
        for _ in 0..<count { entries.append(try entry(&reader)) }
        return AppendRequest(previous: previous, entries: entries, commit: commit)
    }

    private static func entry(_ reader: inout WireReader) throws(WireError) -> Entry {
        let position = try position(&reader, "entry.index", "entry.term")
        let code = try reader.uint8("entry.kind")
        guard let kind = EntryKind(rawValue: code) else {
            throw .invalidValue(field: "entry.kind", value: UInt64(code))
        }
        let proposal = try proposalID(&reader)
        return Entry(
            index: position.index, term: position.term, kind: kind, proposal: proposal,
            payload: try payload(&reader, "entry.payload"))
    }

    private static func appendResult(_ reader: inout WireReader) throws(WireError) -> AppendReply.Result {
        let code = try reader.uint8("appendReply.result")
        switch code {
        case 0:
            return .matched(LogIndex(try reader.uint64("appendReply.matched")))
        case 1:
            let rejected = LogIndex(try reader.uint64("appendReply.rejected"))
            let hint = try position(&reader, "appendReply.hint.index", "appendReply.hint.term")
            return .conflict(
                rejected: rejected, hint: hint, lastIndex: LogIndex(try reader.uint64("appendReply.lastIndex")))
        default:
            throw .invalidValue(field: "appendReply.result", value: UInt64(code))
        }
    }

    private static func proposals(_ reader: inout WireReader) throws(WireError) -> [Proposal] {
        let count = try reader.count("forward.proposals", elementBytesMin: proposalFixedBytes)
        var proposals: [Proposal] = []
        proposals.reserveCapacity(count)
        for _ in 0..<count {
            let id = try proposalID(&reader)
            let code = try reader.uint8("proposal.kind")
            guard let kind = ProposalKind(rawValue: code) else {
                throw .invalidValue(field: "proposal.kind", value: UInt64(code))
            }
            proposals.append(Proposal(id: id, kind: kind, payload: try payload(&reader, "proposal.payload")))
        }
        return proposals
    }

    private static func forwardRefusal(_ reader: inout WireReader) throws(WireError) -> ForwardRefusal {
        let code = try reader.uint8("forwardRefused.reason")
        guard let reason = RefusalReason(rawValue: code) else {
            throw .invalidValue(field: "forwardRefused.reason", value: UInt64(code))
        }
        let count = try reader.count("forwardRefused.proposals", elementBytesMin: proposalIDBytes)
        var proposals: [ProposalID] = []
        proposals.reserveCapacity(count)
        for _ in 0..<count { proposals.append(try proposalID(&reader)) }
        return ForwardRefusal(proposals: proposals, reason: reason)
    }

    private static func readReply(_ reader: inout WireReader) throws(WireError) -> ReadReply {
        let context = try reader.uint64("readReply.context")
        let granted = try reader.boolean("readReply.hasIndex")
        return ReadReply(context: context, index: granted ? LogIndex(try reader.uint64("readReply.index")) : nil)
    }

    private static func snapshotChunk(_ reader: inout WireReader) throws(WireError) -> SnapshotChunk {
        let position = try position(&reader, "snapshotChunk.position.index", "snapshotChunk.position.term")
        let identifier = try reader.uint64("snapshotChunk.identifier")
        let offset = try reader.uint64("snapshotChunk.offsetBytes")
        let total = try reader.uint64("snapshotChunk.totalBytes")
        let checksum = try reader.uint32("snapshotChunk.checksum")
        let digestBytes = Int(try reader.uint8("snapshotChunk.fileDigest"))
        guard digestBytes <= digestBytesMax else {
            throw .fieldTooLong(field: "snapshotChunk.fileDigest", bytes: digestBytes, bytesMax: digestBytesMax)
        }
        let digest = try reader.bytes("snapshotChunk.fileDigest", count: digestBytes)
        let format = try reader.uint16("snapshotChunk.format")
        return SnapshotChunk(
            position: position, identifier: identifier, offsetBytes: offset, totalBytes: total, checksum: checksum,
            fileDigest: digest, format: format, bytes: try payload(&reader, "snapshotChunk.bytes"))
    }

    private static func snapshotReply(_ reader: inout WireReader) throws(WireError) -> SnapshotReply {
        let identifier = try reader.uint64("snapshotReply.identifier")
        let next = try reader.uint64("snapshotReply.nextOffsetBytes")
        let installed = try reader.boolean("snapshotReply.installed")
        return SnapshotReply(
            identifier: identifier, nextOffsetBytes: next, installed: installed,
            refused: try reader.boolean("snapshotReply.refused"))
    }
}
