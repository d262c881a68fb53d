import Raft
import Testing

/// Tests every case of the decision whether to accept a peer's connection.
@Suite("Peer admission")
struct PeerAdmissionTests {
    private static let cluster = [UInt8](1...16)
    /// Node 1 of a cluster with members 1, 2 (incarnation 22) and 5, from which 3 and 4 were removed.
    private static let settled = PeerAdmission(
        nodeID: NodeID(1), clusterID: cluster,
        configuration: Configuration(
            members: [Member(id: NodeID(1)), Member(id: NodeID(2), incarnation: 22), Member(id: NodeID(5))],
            voters: [NodeID(1), NodeID(2)]))

    private func reason(
        from: UInt64, to: UInt64 = 1, cluster: [UInt8] = PeerAdmissionTests.cluster, incarnation: UInt64 = 0,
        by admission: PeerAdmission = PeerAdmissionTests.settled
    ) -> HandshakeRefusal.Reason? {
        admission.refusal(
            of: Hello(clusterID: cluster, from: NodeID(from), to: NodeID(to), incarnation: incarnation))
    }

    @Test("another cluster, a wrong target, the node's own id and id zero are refused, in this order")
    func invalidHellos() {
        let other = [UInt8](2...17)
        #expect(reason(from: 1, to: 9, cluster: other) == .otherCluster)
        #expect(reason(from: 1, to: 9) == .otherNode)
        #expect(reason(from: 1) == .ownID)
        #expect(reason(from: 0) == .unknownNode)
    }

    @Test("bug 9: a member with a recorded incarnation is refused if it sends a different one or none")
    func boundDirectory() {
        #expect(reason(from: 2, incarnation: 22) == nil)
        #expect(reason(from: 2, incarnation: 23) == .otherDirectory)
        #expect(reason(from: 2, incarnation: 0) == .otherDirectory)
        #expect(reason(from: 5, incarnation: 99) == nil, "no incarnation is recorded yet")
    }

    @Test("a used id that is not a member is refused as removed, and a higher id is accepted")
    func removed() {
        #expect(reason(from: 3) == .removed)
        #expect(reason(from: 4, incarnation: 44) == .removed)
        #expect(reason(from: 6) == nil)
        #expect(reason(from: .max) == nil)
    }

    @Test("a node without a configuration accepts every id of its cluster except its own")
    func withoutConfiguration() {
        let joining = PeerAdmission(nodeID: NodeID(7), clusterID: Self.cluster)
        for id in [UInt64(1), 3, 8] { #expect(reason(from: id, to: 7, incarnation: 5, by: joining) == nil) }
        #expect(reason(from: 7, to: 7, by: joining) == .ownID)
        #expect(reason(from: 0, to: 7, by: joining) == .unknownNode)
    }

    @Test("only refusals that a retry cannot change are final")
    func finality() {
        #expect(HandshakeRefusal.Reason.allCases.filter(\.isFinal) == [.otherDirectory, .removed])
        for reason in HandshakeRefusal.Reason.allCases {
            #expect(!HandshakeRefusal(reason: reason, from: NodeID(1)).description.isEmpty)
        }
    }
}
