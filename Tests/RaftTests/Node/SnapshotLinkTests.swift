import Testing

@testable import Raft

/// Sends a snapshot of real size over a modelled connection, on virtual time.
@Suite struct SnapshotLinkTests {
    /// A connection with a limited rate and an unlimited buffer, between a sender's window and a real receiver.
    private struct Transfer {
        static let step: UInt64 = 10_000_000
        static let second: UInt64 = 1_000_000_000

        var size: UInt64 = 21 << 20
        var bytesPerSecond: UInt64
        /// The numbers of the messages that are lost, and of those after which the connection stalls for 2.5 s.
        var lost: Set<Int> = []
        var stalling: Set<Int> = []

        var now: UInt64 = 0
        var sentBytes: UInt64 = 0
        var sentCount = 0
        var busyUntil: UInt64 = 0
        var queueingMax: UInt64 = 0
        var chunks: [(arrival: UInt64, range: Range<UInt64>)] = []
        var replies: [(arrival: UInt64, reply: SnapshotReply)] = []
        var receiver = SnapshotReceiver()
        var actions: [SnapshotReceiver.Action] = []
        var storedBytes: UInt64 = 0

        var overhead: Double { Double(sentBytes) / Double(size) }
        var rate: Double { Double(storedBytes) * Double(Self.second) / Double(now) }

        func finished() -> Transfer {
            var transfer = self
            transfer.runSender()
            #expect(transfer.storedBytes == size)
            return transfer
        }

        private mutating func runSender() {
            var window = SnapshotWindow(totalBytes: size, chunkBytesMax: NodeOptions().snapshotChunkBytes)
            while let arrived = advance() {
                for reply in arrived { window.acknowledge(reply, nowNanoseconds: now) }
                while let chunk = window.nextChunk {
                    window.recordSent(chunk, nowNanoseconds: now)
                    send(chunk)
                }
                if let probe = window.takeProbe(afterNanoseconds: Self.second, nowNanoseconds: now) { send(probe) }
            }
        }

        /// Each direction takes 40 ms.
        private mutating func send(_ range: Range<UInt64>) {
            sentCount += 1
            sentBytes += UInt64(range.count)
            busyUntil = max(busyUntil, now) + UInt64(range.count) * Self.second / bytesPerSecond
            if stalling.contains(sentCount) { busyUntil += 250 * Self.step }
            queueingMax = max(queueingMax, busyUntil - now)
            if !lost.contains(sentCount) { chunks.append((busyUntil + 4 * Self.step, range)) }
        }

        /// Lets one step pass. Returns the replies that have arrived, or nil at the end.
        private mutating func advance() -> [SnapshotReply]? {
            now += Self.step
            for action in exchange(&actions, with: []) { perform(action) }
            while let first = chunks.first, first.arrival <= now { receive(chunks.removeFirst().range) }
            let arrived = replies.prefix { $0.arrival <= now }.map(\.reply)
            replies.removeFirst(arrived.count)
            return storedBytes < size && now < 400 * Self.second ? arrived : nil
        }

        private mutating func receive(_ range: Range<UInt64>) {
            let bytes = [UInt8](unsafeUninitializedCapacity: range.count) { buffer, count in
                UnsafeMutableRawBufferPointer(buffer).initializeMemory(as: UInt8.self, repeating: 0)
                count = range.count
            }
            let chunk = SnapshotChunk(
                position: LogPosition(index: LogIndex(9), term: Term(1)), identifier: 1, offsetBytes: range.lowerBound,
                totalBytes: size, checksum: Checksum.crc32c(bytes), fileDigest: [], bytes: bytes)
            actions += receiver.chunk(
                chunk, from: NodeID(1), commit: .zero, applied: .zero, formats: 1...1, hasDiskSpace: true)
        }

        private mutating func perform(_ action: SnapshotReceiver.Action) {
            switch action {
            case .begin(_, _, let chunk?), .store(_, let chunk):
                #expect(chunk.offsetBytes == storedBytes)
                storedBytes += UInt64(chunk.bytes.count)
                actions += receiver.stored(identifier: 1, nextOffsetBytes: storedBytes, problem: nil)
            case .reply(_, let reply):
                replies.append((now + 3 * Self.step, reply))
            default: Issue.record("unexpected: \(action)")
            }
        }
    }

    @Test func `at 3 Mbit/s a snapshot is sent about once`() {
        let transfer = Transfer(bytesPerSecond: 375_000).finished()
        #expect(transfer.overhead < 1.05)
        #expect(transfer.rate > 0.95 * 375_000)
    }

    @Test func `a heartbeat waits less than an election timeout behind chunks`() {
        #expect(Transfer(bytesPerSecond: 375_000).finished().queueingMax < Transfer.second / 2)
    }

    @Test func `several chunks are in flight on a fast link with a long round trip`() {
        let transfer = Transfer(size: 128 << 20, bytesPerSecond: 100 << 20).finished()
        #expect(transfer.rate > Double(30 << 20))
    }

    @Test func `a stalled connection repeats no chunk`() {
        let transfer = Transfer(bytesPerSecond: 2 << 20, stalling: [5, 15, 25]).finished()
        #expect(transfer.overhead < 1.0001)
    }

    @Test func `lost chunks are repeated`() {
        let transfer = Transfer(bytesPerSecond: 2 << 20, lost: [1, 9, 10, 20]).finished()
        #expect(transfer.overhead < 1.2)
    }
}
