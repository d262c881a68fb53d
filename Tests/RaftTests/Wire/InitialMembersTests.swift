import Testing

@testable import Raft

/// Nodes that have not bootstrapped yet connect only if their flags list the same members.
@Suite struct InitialMembersTests {
    private static let cluster = [UInt8](1...16)

    private func admission(_ ids: [UInt64], identity: UInt64 = 0) -> PeerAdmission {
        let voters = ids.map { NodeID($0) }
        return PeerAdmission(
            nodeID: voters[0], clusterID: Self.cluster,
            configuration: Configuration(members: voters.map { Member(id: $0) }, voters: voters, identity: identity),
            initialMembers: voters)
    }

    private func hello(from: UInt64, to: UInt64 = 1, listing ids: [UInt64]) -> Hello {
        var hello = Hello(clusterID: Self.cluster, from: NodeID(from), to: NodeID(to))
        hello.initialMembers = ids.map { NodeID($0) }
        return hello
    }

    @Test(arguments: [[1, 2, 4], [1, 3], [1, 2, 3, 4]] as [[UInt64]])
    func `another list is refused, but not for good`(own: [UInt64]) {
        #expect(admission(own).refusal(of: hello(from: 3, listing: [1, 2, 3])) == .otherMembers)
        #expect(!HandshakeRefusal.Reason.otherMembers.isFinal)
    }

    @Test func `the same list is accepted`() {
        #expect(admission([1, 2, 3]).refusal(of: hello(from: 3, listing: [1, 2, 3])) == nil)
    }

    @Test func `flags report no removal to a node of an earlier release, which sends no list`() {
        #expect(admission([1, 2, 4]).refusal(of: hello(from: 3, listing: [])) == nil)
    }

    @Test func `a node that was started alone reports no removal to the nodes with lower ids`() {
        #expect(admission([3], identity: 7).refusal(of: hello(from: 1, to: 3, listing: [1, 2, 3])) == .otherMembers)
    }

    @Test func `a running cluster ignores the list of a member, and sends none`() {
        let running = admission([1, 2, 3], identity: 7)
        #expect(running.refusal(of: hello(from: 3, listing: [1, 2, 3, 4])) == nil)
        #expect(running.bootstrapMembers == [])
    }

    @Test func `both lists and a ping survive the wire`() throws {
        var refusal = HandshakeRefusal(reason: .otherMembers, from: NodeID(1))
        refusal.initialMembers = [1, 2, 4, 5].map { NodeID($0) }
        let proof = RefusalProof(incarnation: 5, claim: .none)
        let frames: [ControlFrame] = [
            .hello(hello(from: 3, listing: [1, 2, 3])), .refusal(refusal), .refusal(refusal, proof: proof), .ping,
        ]
        for frame in frames { #expect(try frame.encode().withUnsafeBytes(ControlFrame.decode) == frame) }
    }
}
