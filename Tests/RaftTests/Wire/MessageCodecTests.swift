import Raft
import Testing

/// Tests the message codec with generated, truncated, corrupted and random bytes.
@Suite("Message codec")
struct MessageCodecTests {
    @Test("every kind of message survives encoding and decoding")
    func roundTrip() throws {
        var random = SplitMix64(seed: 1)
        for kind in 0..<WireSamples.kinds {
            for _ in 0..<200 {
                let message = WireSamples.message(kind: kind, random: &random)
                let bytes = try MessageCodec.encode(message)
                #expect(bytes.count == MessageCodec.encodedBytes(message))
                #expect(try MessageCodec.decode(bytes) == message)
            }
        }
    }

    @Test("the samples cover every case of MessageBody, which numbers its types 1 to 16")
    func typeNumbers() throws {
        var random = SplitMix64(seed: 2)
        var types: Set<UInt8> = []
        for kind in 0..<WireSamples.kinds {
            types.insert(try MessageCodec.encode(WireSamples.message(kind: kind, random: &random))[0])
        }
        #expect(types == Set(1...16))
    }

    @Test("the bytes of a vote request are those of the documented format")
    func knownBytes() throws {
        let message = RaftMessage(
            from: NodeID(1), to: NodeID(0x0203), term: Term(4), incarnation: 0x0908,
            body: .voteRequest(
                VoteRequest(last: LogPosition(index: LogIndex(5), term: Term(0x0607)), isTransfer: true)))
        let zeros = [UInt8](repeating: 0, count: 7)
        let six = Array(zeros.dropLast())
        let header: [[UInt8]] = [[3, 8], [1], zeros, [3, 2], six, [4], zeros, [8, 9], six]
        let body: [[UInt8]] = [[5], zeros, [7, 6], six, [1]]
        let expected = Array((header + body).joined())
        #expect(try MessageCodec.encode(message) == expected)
    }

    private func bodyBytes(_ body: MessageBody) throws -> [UInt8] {
        let message = RaftMessage(from: NodeID(1), to: NodeID(2), term: Term(3), body: body)
        return Array(try MessageCodec.encode(message).dropFirst(34))
    }

    @Test("the bytes of a heartbeat are those of the documented format")
    func knownHeartbeatBytes() throws {
        var heartbeat = Heartbeat(
            commit: LogIndex(1), round: 2, sent: LogIndex(3), state: StateChecksum(index: LogIndex(4), digestPrefix: 5),
            majorityDigestIndex: LogIndex(6))
        heartbeat.silentMembers = [NodeID(7)]
        heartbeat.stalledMembers = [StalledMember(id: NodeID(8), cause: .apply)]
        heartbeat.disconnectedPairs = [NodePair(NodeID(9), NodeID(10))]
        heartbeat.laggingIndex = LogIndex(11)
        let one: [UInt8] = [1, 0, 0, 0]
        let fields: [[UInt8]] = [
            WireSamples.words(1, 2, 3, 4, 5, 6), [1], one, WireSamples.words(7), one, WireSamples.words(8), [2], one,
            WireSamples.words(9, 10, 11),
        ]
        #expect(try bodyBytes(.heartbeat(heartbeat)) == Array(fields.joined()))
    }

    @Test("the bytes of a heartbeat reply are those of the documented format")
    func knownHeartbeatReplyBytes() throws {
        var reply = HeartbeatReply(
            round: 1, featureLevelMax: 17, matched: LogIndex(3), storageIsLow: true, promiseNanoseconds: 4,
            state: StateChecksum(index: LogIndex(5), digestPrefix: 6),
            work: WorkReport(writeTicks: 7, applyTicks: 8, stall: .apply, hasResigned: true))
        reply.disconnectedPeers = [NodeID(9)]
        let fields: [[UInt8]] = [
            WireSamples.words(1), [17, 0], WireSamples.words(3), [2], WireSamples.words(4, 5, 6),
            [7, 0, 0, 0, 8, 0, 0, 0, 2, 1], [1, 0, 0, 0], WireSamples.words(9),
        ]
        #expect(try bodyBytes(.heartbeatReply(reply)) == Array(fields.joined()))
    }

    @Test("an unknown flag in a vote reply is an error")
    func unknownFlag() throws {
        let message = RaftMessage(
            from: NodeID(1), to: NodeID(2), term: Term(3), body: .voteReply(VoteReply(granted: true)))
        let bytes = Array(try MessageCodec.encode(message).dropLast())
        #expect(throws: WireError.invalidValue(field: "granted", value: 4)) { try MessageCodec.decode(bytes + [4]) }
    }

    @Test("every truncation of a valid message is an error")
    func truncation() throws {
        var random = SplitMix64(seed: 3)
        for kind in 0..<WireSamples.kinds {
            for _ in 0..<5 {
                let bytes = try MessageCodec.encode(WireSamples.message(kind: kind, random: &random))
                for length in 0..<bytes.count {
                    #expect(throws: WireError.self) { try MessageCodec.decode(Array(bytes[..<length])) }
                }
            }
        }
    }

    @Test("trailing bytes after a message are an error that reports their count")
    func trailing() throws {
        var random = SplitMix64(seed: 4)
        for kind in 0..<WireSamples.kinds {
            let bytes = try MessageCodec.encode(WireSamples.message(kind: kind, random: &random))
            #expect(throws: WireError.trailingBytes(count: 3)) { try MessageCodec.decode(bytes + [0, 0, 0]) }
        }
    }

    @Test("an unknown type and an unknown layout version are errors that name them")
    func unknown() throws {
        var random = SplitMix64(seed: 5)
        var bytes = try MessageCodec.encode(WireSamples.message(kind: 7, random: &random))
        for layout: UInt8 in [7, 9] {
            bytes[1] = layout
            #expect(throws: WireError.unknownVersion(layout)) { try MessageCodec.decode(bytes) }
        }
        for type in [UInt8(0), 17, 0xF0, 255] {
            bytes[0] = type
            #expect(throws: WireError.unknownType(type)) { try MessageCodec.decode(bytes) }
        }
        #expect("\(WireError.unknownType(99))" == "unknown message type 99")
    }

    @Test("counts and lengths beyond the remaining bytes are refused before anything is allocated")
    func hugeCounts() throws {
        let none = LogPosition.zero
        let append = RaftMessage(
            from: NodeID(1), to: NodeID(2), term: Term(1),
            body: .append(
                AppendRequest(
                    previous: none, entries: [Entry(index: LogIndex(1), term: Term(1), kind: .noop)],
                    commit: .zero)))
        var bytes = try MessageCodec.encode(append)
        for offset in 58..<62 { bytes[offset] = 0xFF }
        #expect(
            throws: WireError.countTooLarge(field: "append.entries", count: 0xFFFF_FFFF, countMax: 1)
        ) { try MessageCodec.decode(bytes) }
        bytes.replaceSubrange(58..<62, with: [2, 0, 0, 0])
        #expect(throws: WireError.countTooLarge(field: "append.entries", count: 2, countMax: 1)) {
            try MessageCodec.decode(bytes)
        }
        bytes = try MessageCodec.encode(append)
        for offset in (bytes.count - 4)..<bytes.count { bytes[offset] = 0xFF }
        #expect(
            throws: WireError.countTooLarge(field: "entry.payload", count: 0xFFFF_FFFF, countMax: 0)
        ) { try MessageCodec.decode(bytes) }
    }

    @Test("a message larger than the frame limit is refused at encoding")
    func tooLarge() {
        let payload = [UInt8](repeating: 7, count: 2_000)
        let message = RaftMessage(
            from: NodeID(1), to: NodeID(2), term: Term(1),
            body: .forward(ForwardRequest(proposals: [Proposal(id: .none, payload: payload)])))
        #expect(throws: WireError.frameTooLarge(bytes: 2_059, bytesMax: 2_058)) {
            try MessageCodec.frame(message, bodyBytesMax: 2_058)
        }
        let chunk = SnapshotChunk(
            position: .zero, identifier: 1, offsetBytes: 0, totalBytes: 0, checksum: 0,
            fileDigest: [UInt8](repeating: 0, count: 65), bytes: [])
        #expect(throws: WireError.fieldTooLong(field: "snapshotChunk.fileDigest", bytes: 65, bytesMax: 64)) {
            try MessageCodec.encode(
                RaftMessage(from: NodeID(1), to: NodeID(2), term: Term(1), body: .snapshotChunk(chunk)))
        }
    }

    @Test("100 000 random byte strings decode to an error or to a message with exactly these bytes")
    func randomBytes() throws {
        var random = SplitMix64(seed: 6)
        var decoded = 0
        for round in 0..<100_000 {
            var bytes = random.bytes(Int(random.next() % 96))
            // Give three of four inputs a valid type and version, so that decoding reaches the fields.
            if round % 4 != 0, bytes.count > 1 {
                bytes[0] = UInt8(1 + random.next() % 16)
                bytes[1] = MessageCodec.version
            }
            do throws(WireError) {
                let message = try MessageCodec.decode(bytes)
                decoded += 1
                #expect(try MessageCodec.encode(message) == bytes)
            } catch {
                if error.description.isEmpty { Issue.record("an error has no description: \(error)") }
            }
        }
        #expect(decoded > 0)
    }

    @Test("damaged messages decode to an error or to a message with exactly these bytes")
    func damage() throws {
        var random = SplitMix64(seed: 7)
        for round in 0..<10_000 {
            var bytes = try MessageCodec.encode(
                WireSamples.message(kind: round % WireSamples.kinds, random: &random))
            for _ in 0...(random.next() % 3) {
                bytes[Int(random.next() % UInt64(bytes.count))] = UInt8(truncatingIfNeeded: random.next())
            }
            do throws(WireError) {
                let message = try MessageCodec.decode(bytes)
                let again = try MessageCodec.encode(message)
                if again != bytes { Issue.record("two encodings of \(message)") }
            } catch { continue }
        }
    }
}
