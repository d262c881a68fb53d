import Testing

@testable import RaftCore

/// A rolled-back disk is detected wherever it can become visible, and messages from a correct cluster are never
/// reported, however late they arrive.
@Suite struct RollbackEvidenceTests {
    private func findings(_ node: CoreDriver) -> [RollbackEvidence.Finding] { node.rollbackEvidence.map(\.finding) }

    // MARK: Followers

    @Test func `a follower reports a leader whose entry differs from a committed entry`() {
        var node = CoreDriver(terms: [1, 1, 1, 1], commit: 4, applied: 3)
        // The leader's log ended at index 2, and it appends the first entry of its term.
        node.append(after: (2, 1), terms: [3], from: 2, term: 3)
        #expect(findings(node) == [.committedDiffers(own: position(3, 1), leaders: position(3, 3))])
        #expect(node.terms == [1, 1, 1, 1])
        let text = "\(node.rollbackEvidence[0])"
        for word in ["entry 3 of term 1 is committed here", "term 3", "mneme recover --from-peers", "mneme restore"] {
            #expect(text.contains(word), "\(text)")
        }
    }

    @Test func `a follower reports an append whose previous entry differs from a committed entry`() {
        var node = CoreDriver(terms: [1, 1, 1], commit: 3)
        node.append(after: (3, 2), terms: [4], from: 2, term: 4)
        #expect(findings(node) == [.committedDiffers(own: position(3, 1), leaders: position(3, 2))])
    }

    @Test func `a follower reports a heartbeat that relies on an entry it acknowledged and lost`() {
        var node = CoreDriver(terms: [1, 1], term: 2, commit: 2)
        node.receive(.heartbeat(Heartbeat(commit: LogIndex(7), round: 1)), term: 2)
        #expect(findings(node) == [.acknowledgedIsMissing(LogIndex(7))])
        #expect(node.sent.isEmpty)
        // An empty data directory is not a rollback. The rules for lost disks apply to it instead.
        var empty = CoreDriver()
        empty.receive(.heartbeat(Heartbeat(commit: LogIndex(7), round: 1)), term: 2)
        #expect(empty.rollbackEvidence.isEmpty)
    }

    @Test func `a follower reports a leader whose log changes within its term`() {
        var node = CoreDriver()
        node.append(after: (0, 0), terms: [1, 2, 2], term: 3)
        node.append(after: (1, 1), terms: [3], term: 3)
        #expect(findings(node) == [.leaderChanged(own: position(2, 2), leaders: position(2, 3))])
        #expect(node.terms == [1, 2, 2])
    }

    @Test func `a follower reports two different entries with the same index and term`() {
        var node = CoreDriver()
        func append(_ nonce: UInt64) {
            let entry = Entry(
                index: LogIndex(1), term: Term(1), kind: .command,
                proposal: ProposalID(origin: CoreDriver.two, nonce: nonce), payload: [])
            node.receive(.append(AppendRequest(previous: .zero, entries: [entry], commit: .zero)), term: 2)
        }
        append(1)
        append(1)
        #expect(node.rollbackEvidence.isEmpty)
        append(2)
        #expect(findings(node) == [.entryDiffers(position(1, 1))])
    }

    @Test func `a follower reports a snapshot that differs from a committed entry`() {
        var node = CoreDriver(terms: [1, 1, 1], commit: 3)
        func chunk(_ index: UInt64, _ term: UInt64) {
            let position = position(index, term)
            node.receive(
                .snapshotChunk(
                    SnapshotChunk(
                        position: position, identifier: 1, offsetBytes: 0, totalBytes: 1, checksum: 0, fileDigest: [],
                        bytes: [0])), term: 4)
        }
        chunk(2, 1)
        chunk(9, 4)
        #expect(node.rollbackEvidence.isEmpty)
        chunk(2, 3)
        #expect(findings(node) == [.snapshotDiffers(own: position(2, 1), snapshot: position(2, 3))])
    }

    // MARK: Leaders

    @Test func `a leader reports a follower that has committed beyond the leader's log`() {
        var node = CoreDriver(terms: [1, 1])
        node.lead()
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(9)))), from: 3, term: node.core.term.rawValue)
        #expect(findings(node) == [.followerIsAhead(committed: LogIndex(9))])
        #expect(node.core.commit == .zero)
    }

    // MARK: No false positives

    @Test func `late, duplicated and reordered messages from correct leaders are not reported`() {
        var node = CoreDriver()
        node.append(after: (0, 0), terms: [1, 1, 1], commit: 1, term: 1)
        // A later leader truncates the uncommitted entries.
        node.append(after: (1, 1), terms: [2, 2], from: 3, term: 2)
        for _ in 0..<2 {
            // The first leader is still sending, and the second one's messages are repeated out of order.
            node.append(after: (0, 0), terms: [1, 1, 1, 1], commit: 2, term: 1)
            node.receive(.heartbeat(Heartbeat(commit: LogIndex(3), round: 4)), term: 1)
            node.append(after: (0, 0), terms: [1], from: 3, term: 2)
            node.append(after: (1, 1), terms: [2], commit: 2, from: 3, term: 2)
            node.append(after: (3, 2), terms: [], commit: 3, from: 3, term: 2)
        }
        #expect(node.rollbackEvidence.isEmpty)
        #expect(node.terms == [1, 2, 2] && node.core.commit == LogIndex(3))
    }

    /// The state machine must not get ahead of the term that is stored on disk. See `issueApply`.
    @Test func `nothing is applied before the term that committed it is durable`() {
        var node = CoreDriver(terms: [1, 1])
        node.diskIsFast = false
        node.append(after: (2, 1), terms: [3], commit: 2, from: 2, term: 3)
        #expect(node.core.commit == LogIndex(2) && node.applied.isEmpty)
        node.step(.persisted(sequence: node.persists.last?.sequence ?? 0))
        #expect(node.applied.map(\.index) == [LogIndex(1), LogIndex(2)])
    }
}
