import Testing

@testable import Raft

/// Drives the snapshot sender directly. Lost, duplicated, late, refused or slow messages may only delay a transfer.
@Suite struct SnapshotTransferTests {
    private static let peer = NodeID(2)
    private static let file = SnapshotFile(
        position: LogPosition(index: LogIndex(50), term: Term(3)), path: "f", sizeBytes: 100,
        digest: [UInt8](repeating: 9, count: 32))
    private static let content = (0..<100).map { UInt8($0) }

    private func describe(_ actions: [SnapshotSender.Action]) -> [String] {
        actions.map { action in
            switch action {
            case .pin(let peer): "pin \(peer.rawValue)"
            case .copy(let peer, _): "copy \(peer.rawValue)"
            case .read(_, _, _, let offset, let count): "read \(offset)+\(count)"
            case .send(_, let chunk): "send \(chunk.offsetBytes)"
            case .finished(_, let position): "finished \(position.map { "\($0.index.rawValue)" } ?? "nil")"
            case .discard: "discard"
            }
        }
    }

    private static let second: UInt64 = 1_000_000_000

    private func makeSender(bytesPerSecondMax: Int = 1 << 30, chunkBytes: Int = 10) -> SnapshotSender {
        var options = NodeOptions()
        options.snapshotChunkBytes = chunkBytes
        options.snapshotBytesPerSecondMax = bytesPerSecondMax
        options.snapshotResendNanoseconds = Self.second
        options.snapshotTimeoutNanoseconds = 10 * Self.second
        options.snapshotRetryNanosecondsMin = Self.second
        options.snapshotRetryNanosecondsMax = 20 * Self.second
        options.snapshotKeepNanoseconds = 100 * Self.second
        return SnapshotSender(firstIdentifier: 1, limits: SnapshotSender.Limits(options))
    }
    private func logBounds(applied: UInt64 = 40, base: UInt64 = 20) -> SnapshotSender.LogBounds {
        SnapshotSender.LogBounds(applied: LogIndex(applied), base: LogIndex(base))
    }
    private func start(
        _ sender: inout SnapshotSender, peer: NodeID = peer, base: UInt64 = 20, now: UInt64 = 0
    ) -> [String] {
        describe(sender.start(peer: peer, log: logBounds(base: base), nowNanoseconds: now))
    }
    private func copied(_ sender: inout SnapshotSender, now: UInt64 = 0) -> [String] {
        describe(sender.copied(peer: Self.peer, result: .success(Self.file), nowNanoseconds: now))
    }
    private func startedSender() -> SnapshotSender {
        var sender = makeSender()
        #expect(start(&sender) == ["pin 2"])
        #expect(start(&sender) == [], "one transfer per peer")
        let pinned = sender.pinned(peer: Self.peer) { .success(Self.file) }
        #expect(describe(pinned) == ["copy 2"])
        #expect(copied(&sender) == ["read 0+10"])
        return sender
    }
    private func wasRead(
        _ sender: inout SnapshotSender, _ offset: Int, identifier: UInt64 = 1, peer: NodeID = peer
    ) -> [String] {
        let count = min(10, 100 - offset)
        return describe(
            sender.chunkRead(
                peer: peer, identifier: identifier, offsetBytes: UInt64(offset),
                result: .success(Array(Self.content[offset..<offset + count])), nowNanoseconds: 0))
    }
    private func receiveReply(
        _ sender: inout SnapshotSender, _ next: UInt64, installed: Bool = false, refused: Bool = false,
        identifier: UInt64 = 1, now: UInt64 = 0
    ) -> [String] {
        let reply = SnapshotReply(
            identifier: identifier, nextOffsetBytes: next, installed: installed, refused: refused)
        return describe(sender.reply(from: Self.peer, reply, nowNanoseconds: now))
    }
    private func tick(
        _ sender: inout SnapshotSender, _ now: UInt64, silent: Bool = false, base: UInt64 = 20
    ) -> [String] {
        describe(sender.tick(log: logBounds(base: base), nowNanoseconds: now, isSilent: { _ in silent }))
    }
    /// Returns a sender that has sent the last chunk and received its acknowledgement.
    private func allSent() -> SnapshotSender {
        var sender = startedSender()
        #expect(wasRead(&sender, 0) == ["send 0"])
        #expect(receiveReply(&sender, 10) == ["read 10+10"])
        // From the first reply on, the next chunk is read without waiting for an acknowledgement.
        for offset in stride(from: 10, to: 90, by: 10) {
            #expect(wasRead(&sender, offset) == ["send \(offset)", "read \(offset + 10)+10"])
            #expect(receiveReply(&sender, UInt64(offset + 10)) == [])
        }
        #expect(wasRead(&sender, 90) == ["send 90"])
        #expect(receiveReply(&sender, 100) == [])
        return sender
    }

    @Test func `each chunk is sent once, and completion is reported to the core`() {
        var sender = allSent()
        #expect(receiveReply(&sender, 100, installed: true) == ["finished 50", "discard"])
        #expect(
            receiveReply(&sender, 100, installed: true) == [],
            "a duplicate final reply does not finish the transfer twice")
    }

    @Test func `the log is retained from the start of a transfer until the peer has had time to catch up`() {
        var sender = makeSender()
        #expect(sender.heldIndex == nil)
        _ = start(&sender)
        #expect(sender.heldIndex == LogIndex(40))
        _ = copied(&sender)
        #expect(sender.heldIndex == LogIndex(50))
        _ = receiveReply(&sender, 100, installed: true, now: 3)
        #expect(sender.heldIndex == LogIndex(50))
        _ = tick(&sender, 10 * Self.second)
        #expect(sender.heldIndex == LogIndex(50))
        _ = tick(&sender, 10 * Self.second + 3)
        #expect(sender.heldIndex == nil)
        #expect(sender.isIdle)
        var failed = startedSender()
        _ = receiveReply(&failed, 0, refused: true)
        #expect(failed.heldIndex == nil)
        var deposed = startedSender()
        _ = receiveReply(&deposed, 100, installed: true)
        _ = deposed.abandonAll(nowNanoseconds: 0)
        #expect(deposed.heldIndex == nil)
        let floor = CompactionFloor(keepEntries: 5)
        #expect(floor.compactionRange(checkpoint: LogIndex(5)) == LogIndex(0)...LogIndex(5))
        #expect(floor.compactionRange(checkpoint: LogIndex(90)) == LogIndex(85)...LogIndex(90))
        floor.hold(LogIndex(50))
        #expect(
            floor.compactionRange(checkpoint: LogIndex(90)) == LogIndex(50)...LogIndex(50),
            "the hold applies even beyond the byte budget")
        #expect(floor.compactionRange(checkpoint: LogIndex(20)) == LogIndex(15)...LogIndex(20))
    }

    @Test func `low disk space releases an unused copy and the log retained after a transfer`() {
        var deposed = startedSender()
        _ = deposed.abandonAll(nowNanoseconds: 0)
        #expect(deposed.reclaimSpace(nowNanoseconds: 0).count == 1 && deposed.isIdle)
        var sender = startedSender()
        #expect(
            sender.reclaimSpace(nowNanoseconds: 1 << 40).isEmpty && sender.heldIndex != nil,
            "an active transfer continues")
        _ = receiveReply(&sender, 100, installed: true)
        sender.caughtUp(NodeID(2), through: LogIndex(900))
        #expect(sender.heldIndex == LogIndex(900))
        _ = sender.reclaimSpace(nowNanoseconds: 1 << 40)
        #expect(sender.heldIndex == nil)
    }

    @Test func `a duplicate reply does not duplicate the rest of the transfer`() {
        var sender = startedSender()
        #expect(wasRead(&sender, 0) == ["send 0"])
        #expect(receiveReply(&sender, 10) == ["read 10+10"])
        #expect(receiveReply(&sender, 10) == [])
        #expect(wasRead(&sender, 10) == ["send 10", "read 20+10"])
        #expect(wasRead(&sender, 20) == ["send 20"])
        #expect(receiveReply(&sender, 10) == [], "the chunk was already sent")
    }

    @Test func `a chunk is resent only after the receiver has stored a probe in its place`() {
        var sender = startedSender()
        _ = wasRead(&sender, 0)
        #expect(tick(&sender, Self.second / 2) == [])
        #expect(tick(&sender, Self.second) == ["read 0+1"])
        #expect(tick(&sender, 3 * Self.second) == [], "a read is under way")
        #expect(wasRead(&sender, 0) == ["send 0"])
        #expect(receiveReply(&sender, 1) == ["read 1+10"])
    }

    @Test func `a receiver that lost its chunks is sent the snapshot from the beginning`() {
        var sender = startedSender()
        _ = wasRead(&sender, 0)
        _ = receiveReply(&sender, 10)
        _ = wasRead(&sender, 10)
        _ = wasRead(&sender, 20)
        #expect(receiveReply(&sender, 0) == [], "this could be a delayed reply")
        #expect(tick(&sender, Self.second) == ["read 10+1"])
        _ = wasRead(&sender, 10)
        #expect(receiveReply(&sender, 0) == ["read 0+10"])
    }

    @Test func `bug 39: the last chunk is resent if the final reply is lost`() {
        var sender = allSent()
        #expect(tick(&sender, Self.second) == ["read 99+1"])
        #expect(wasRead(&sender, 99) == ["send 99"])
        // The peer has installed the snapshot by now and refuses. The core then probes for the matching log index.
        #expect(receiveReply(&sender, 0, refused: true) == ["finished nil", "discard"])
    }

    // MARK: Aborting and retrying

    @Test func `a transfer ends on a silent peer, a stall or loss of leadership, but its copy is retained`() {
        var silent = startedSender()
        _ = wasRead(&silent, 0)
        #expect(tick(&silent, 1, silent: true) == ["finished nil"])
        var stuck = startedSender()
        _ = wasRead(&stuck, 0)
        #expect(tick(&stuck, 10 * Self.second) == ["finished nil"])
        var deposed = startedSender()
        #expect(describe(deposed.abandonAll(nowNanoseconds: 0)) == [])
        #expect(wasRead(&deposed, 0) == [], "a read that completes late is ignored")
        #expect(receiveReply(&deposed, 10) == [])
        for var sender in [silent, stuck, deposed] {
            #expect(!sender.isIdle && sender.heldIndex == nil, "a retained copy does not block compaction")
            #expect(tick(&sender, 111 * Self.second) == ["discard"], "the copy eventually expires")
            #expect(sender.isIdle)
        }
    }

    @Test func `a returning peer is sent the same copy if the log still reaches back to it`() {
        var sender = startedSender()
        _ = wasRead(&sender, 0)
        _ = receiveReply(&sender, 10)
        _ = wasRead(&sender, 10)
        _ = wasRead(&sender, 20)
        #expect(tick(&sender, 1, silent: true) == ["finished nil"])
        #expect(start(&sender, base: 50, now: 2) == ["read 0+10"], "no second copy, no waiting")
        #expect(sender.heldIndex == LogIndex(50))
        #expect(wasRead(&sender, 0, identifier: 2) == ["send 0"])
        // The receiver still has the first two chunks.
        #expect(receiveReply(&sender, 20, identifier: 2) == ["read 20+10"])
        // The transfer is interrupted again and the log is compacted past the copy, which makes the copy useless.
        _ = wasRead(&sender, 20, identifier: 2)
        #expect(tick(&sender, 3, silent: true, base: 50) == ["finished nil"])
        #expect(start(&sender, base: 51, now: 4) == ["discard", "pin 2"])
        var ticked = startedSender()
        _ = wasRead(&ticked, 0)
        #expect(tick(&ticked, 1, silent: true) == ["finished nil"])
        #expect(tick(&ticked, 2, base: 51) == ["discard"])
    }

    @Test func `waiting peers share one copy, which is discarded after the last transfer`() {
        var sender = makeSender()
        #expect(start(&sender) == ["pin 2"])
        #expect(start(&sender, peer: NodeID(3)) == [], "it waits for the copy that is being made")
        #expect(copied(&sender) == ["read 0+10", "read 0+10"])
        #expect(start(&sender, peer: NodeID(4)) == ["read 0+10"], "a copy that is being sent is shared too")
        #expect(receiveReply(&sender, 100, installed: true) == ["finished 50"])
        let other = SnapshotReply(identifier: 2, nextOffsetBytes: 0, installed: false, refused: true)
        let refused = describe(sender.reply(from: NodeID(3), other, nowNanoseconds: 0))
        #expect(refused == ["finished nil"])
        let third = SnapshotReply(identifier: 3, nextOffsetBytes: 100, installed: true, refused: false)
        let done = describe(sender.reply(from: NodeID(4), third, nowNanoseconds: 0))
        #expect(done == ["finished 50", "discard"])
        #expect(describe(sender.copied(peer: Self.peer, result: .success(Self.file), nowNanoseconds: 0)) == [], "kept")
    }

    @Test func `the retry delay after a refusal doubles each time, up to a limit`() {
        var sender = startedSender()
        var now: UInt64 = 0
        var waits: [UInt64] = []
        for identifier in 1...8 {
            #expect(
                receiveReply(&sender, 0, refused: true, identifier: UInt64(identifier), now: now)
                    == ["finished nil", "discard"])
            #expect(start(&sender, now: now) == [], "the core asks again after a heartbeat")
            #expect(sender.heldIndex == nil)
            let begin = now
            while tick(&sender, now).isEmpty { now += Self.second / 4 }
            waits.append((now - begin) / Self.second)
            #expect(copied(&sender, now: now) == ["read 0+10"])
        }
        #expect(waits == [1, 2, 4, 8, 16, 20, 20, 20])
        // A successful transfer resets the backoff.
        #expect(receiveReply(&sender, 100, installed: true, identifier: 9, now: now) == ["finished 50", "discard"])
        #expect(start(&sender, now: now) == ["pin 2"])
    }

    @Test func `a transfer is aborted if its peer goes silent during the retry delay`() {
        var sender = startedSender()
        _ = receiveReply(&sender, 0, refused: true)
        _ = start(&sender)
        #expect(tick(&sender, 1, silent: true) == ["finished nil"])
        #expect(start(&sender, now: 2) == [], "coming back does not shorten the wait")
        #expect(tick(&sender, Self.second) == ["pin 2"])
    }

    @Test func `a copy that completes after its transfer was aborted is retained for a limited time`() {
        var sender = makeSender()
        _ = start(&sender)
        _ = sender.abandonAll(nowNanoseconds: 0)
        #expect(copied(&sender) == [])
        #expect(start(&sender) == ["read 0+10"])
        var late = makeSender()
        _ = start(&late)
        _ = late.abandonAll(nowNanoseconds: 0)
        _ = copied(&late)
        #expect(tick(&late, 100 * Self.second) == ["discard"])
    }

    @Test func `a failed copy or read is reported to the core and not retried immediately`() {
        var sender = makeSender()
        _ = start(&sender)
        let failed = sender.copied(
            peer: Self.peer, result: .failure(StateMachineError("no space left")), nowNanoseconds: 0)
        #expect(describe(failed) == ["finished nil"])
        #expect(start(&sender) == [])
        var reading = startedSender()
        let broken = reading.chunkRead(
            peer: Self.peer, identifier: 1, offsetBytes: 0, result: .failure(StateMachineError("read error")),
            nowNanoseconds: 0)
        #expect(describe(broken) == ["finished nil", "discard"])
        #expect(start(&reading) == [])
    }

    @Test func `replies for another transfer are ignored`() {
        var sender = startedSender()
        _ = wasRead(&sender, 0)
        #expect(receiveReply(&sender, 100, installed: true, identifier: 77) == [])
        #expect(receiveReply(&sender, 10, identifier: 0) == [])
    }

    // MARK: Rate limit

    /// Sends an endless file to receivers that reply immediately, with ticks of 10 ms. No transfer may end.
    private func chunksSent(
        by sender: inout SnapshotSender, seconds: UInt64
    ) -> [(peer: NodeID, count: Int, nanoseconds: UInt64)] {
        let file = SnapshotFile(
            position: Self.file.position, path: "big", sizeBytes: 1 << 40, digest: Self.file.digest)
        var sent: [(peer: NodeID, count: Int, nanoseconds: UInt64)] = []
        var actions = sender.copied(peer: Self.peer, result: .success(file), nowNanoseconds: 0)
        for now in stride(from: 0, through: seconds * Self.second, by: 10_000_000) {
            actions += sender.tick(log: logBounds(), nowNanoseconds: now, isSilent: { _ in false })
            while !actions.isEmpty {
                let action = actions.removeFirst()
                if case .finished(let peer, _) = action { Issue.record("the transfer to \(peer) ended") }
                guard case .read(let peer, let identifier, _, let offset, let count) = action else { continue }
                sent.append((peer, count, now))
                actions += sender.chunkRead(
                    peer: peer, identifier: identifier, offsetBytes: offset, result: .success([1]), nowNanoseconds: now)
                let reply = SnapshotReply(
                    identifier: identifier, nextOffsetBytes: offset + UInt64(count), installed: false, refused: false)
                actions += sender.reply(from: peer, reply, nowNanoseconds: now)
            }
        }
        return sent
    }

    @Test func `the rate limit applies to all peers together, and each gets a share`() {
        let mebibyte = 1 << 20
        var sender = makeSender(bytesPerSecondMax: 4 * mebibyte, chunkBytes: mebibyte)
        _ = start(&sender)
        _ = start(&sender, peer: NodeID(3))
        let sent = Dictionary(chunksSent(by: &sender, seconds: 20).map { ($0.peer, $0.count) }, uniquingKeysWith: +)
        let total = sent.values.reduce(0, +) / mebibyte
        #expect((78...84).contains(total), "\(total) MiB in 20 s")
        #expect(sent.count == 2)
        for (peer, bytes) in sent { #expect(bytes / mebibyte > 25, "\(peer) got \(bytes / mebibyte) MiB") }
    }

    @Test func `a transfer delayed by the rate limit does not time out`() throws {
        var sender = makeSender(bytesPerSecondMax: 1, chunkBytes: 4 << 20)
        _ = start(&sender)
        let times = chunksSent(by: &sender, seconds: 300).map(\.nanoseconds)
        let pause = try #require(zip(times.dropFirst(), times).map { $0 - $1 }.max())
        // The minimum rate is 64 KiB/s, at which a full chunk takes six times the transfer timeout.
        #expect((63...65).contains(pause / Self.second))
    }
}
