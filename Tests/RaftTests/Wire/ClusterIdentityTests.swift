import Raft
import Simulator
import Testing

/// Clusters with the same name are distinguished at every stage, while nodes of one cluster always recognize each
/// other.
@Suite struct ClusterIdentityTests {
    /// The nodes of cluster 100 have the incarnations 101, 102 and so on.
    private func node(
        _ id: UInt64, of cluster: UInt64, members: [UInt64] = [1, 2, 3], isBound: Bool = true, hasIdentity: Bool = true
    ) -> PeerAdmission {
        let all: [Member] = members.map { Member(id: NodeID($0), incarnation: isBound ? cluster + $0 : 0) }
        let identity: UInt64 = hasIdentity && isBound ? cluster : 0
        return PeerAdmission(
            nodeID: NodeID(id), clusterID: WireNode.cluster, incarnation: cluster + id,
            configuration: all.isEmpty ? .none : Configuration(members: all, voters: all.map(\.id), identity: identity),
            joinedIdentity: all.isEmpty ? identity : 0)
    }

    private enum Outcome { case connected, refused, dismissed }

    private func dial(_ from: PeerAdmission, _ to: PeerAdmission) -> Outcome {
        let hello = Hello(
            clusterID: from.clusterID, from: from.nodeID, to: to.nodeID, incarnation: from.incarnation,
            claim: from.claim(to: to.nodeID))
        if let reason = to.refusal(of: hello) {
            let refusal = HandshakeRefusal(reason: reason, from: to.nodeID)
            return from.isDismissed(by: refusal, proof: to.proof(to: from.nodeID)) ? .dismissed : .refused
        }
        let welcome = Welcome(from: to.nodeID, incarnation: to.incarnation, claim: to.claim(to: from.nodeID))
        return from.refusal(of: welcome) == nil ? .connected : .refused
    }

    @Test(arguments: [true, false], [true, false])
    func `members of different clusters neither connect nor stop each other`(ours: Bool, theirs: Bool) {
        let lists: [[UInt64]] = [[1], [1, 2, 3], [2, 3, 4], [4], [7, 8, 9]]
        let all = { (cluster: UInt64, has: Bool) -> [PeerAdmission] in
            lists.flatMap { list in list.map { node($0, of: cluster, members: list, hasIdentity: has) } }
        }
        for from in all(100, ours) {
            for to in all(200, theirs) { #expect(dial(from, to) == .refused) }
        }
    }

    @Test func `an empty directory that joins or bootstraps another cluster is not taken over`() {
        #expect(dial(node(1, of: 100), node(4, of: 200, members: [])) == .refused)
        #expect(dial(node(4, of: 200, members: []), node(1, of: 100, members: [1, 5])) == .refused)
        #expect(dial(node(1, of: 100), node(4, of: 200, members: [1, 4], isBound: false)) == .refused)
    }

    @Test(arguments: [true, false])
    func `nodes of one cluster connect even if one is far behind`(hasIdentity: Bool) {
        let leader = node(4, of: 100, members: [1, 2, 4], hasIdentity: hasIdentity)
        for behind in [node(1, of: 100, hasIdentity: false), node(1, of: 100, isBound: false)] {
            #expect(dial(leader, behind) == .connected && dial(behind, leader) == .connected)
        }
    }

    @Test func `an initial member whose directory was never recorded returns to a cluster that has an identity`() {
        let members = [101, 102, 0].enumerated().map { Member(id: NodeID(UInt64($0 + 1)), incarnation: UInt64($1)) }
        var leader = node(1, of: 100)
        leader.configuration = Configuration(members: members, voters: members.map(\.id), identity: 100)
        let returning = node(3, of: 100, isBound: false)
        #expect(dial(leader, returning) == .connected)
        #expect(dial(returning, leader) == .connected)
        for hasIdentity in [true, false] {
            let stranger = node(3, of: 200, hasIdentity: hasIdentity)
            #expect(dial(leader, stranger) == .refused)
            #expect(dial(stranger, leader) == .refused)
        }
    }

    @Test(arguments: [true, false])
    func `a removed or wiped node still stops when its own cluster refuses it`(hasIdentity: Bool) {
        #expect(dial(node(2, of: 100, hasIdentity: hasIdentity), node(1, of: 100, members: [1, 3])) == .dismissed)
        #expect(dial(node(2, of: 900, isBound: false), node(1, of: 100, hasIdentity: hasIdentity)) == .dismissed)
    }

    @Test func `a final refusal without a proof does not stop a member`() {
        let member = node(1, of: 100)
        #expect(!member.isDismissed(by: HandshakeRefusal(reason: .removed, from: NodeID(2)), proof: nil))
    }

    @Test func `the identity survives changes, and the encoding without one is unchanged`() throws {
        let changed = try node(1, of: 100).configuration.applying(MembershipChange(remove: [NodeID(1)]))
            .leavingJoint().refining(incarnations: [], featureLevel: 9)
        #expect(try Configuration.decode(changed.encode()).identity == 100)
        #expect(node(1, of: 100, hasIdentity: false).configuration.encode().first == 2)
    }

    @Test(arguments: ["neighbours", "early-neighbours"])
    func `simulated neighbouring clusters do not interfere despite crashes`(name: String) throws {
        let scenario = try #require(Scenario.all.first { $0.name == name })
        #expect(scenario.run(seed: 1).findings.first == nil)
    }
}
