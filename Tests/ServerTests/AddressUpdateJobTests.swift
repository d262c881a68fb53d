import Raft
import RaftTCP
import Testing
import TextFormats

@testable import Server

/// Detection of members that respond at a different address than the configuration records.
@Suite struct AddressUpdateJobTests {
    @Test func `every member that responds at a new address is reported, and non-members are not`() throws {
        let members = (1...3).map { Member(id: NodeID(UInt64($0)), address: "10.0.0.\($0):9177") }
        let reached = [
            NodeID(1): try PeerAddress(parsing: "10.0.0.1:9177"), NodeID(2): try PeerAddress(parsing: "10.0.1.2:9177"),
            NodeID(3): try PeerAddress(parsing: "10.0.1.3:9177"), NodeID(4): try PeerAddress(parsing: "10.0.1.4:9177"),
        ]
        #expect(
            AddressUpdateJob.moved(reached, in: members) == [
                .init(id: NodeID(2), address: "10.0.1.2:9177"), .init(id: NodeID(3), address: "10.0.1.3:9177"),
            ])
        #expect(AddressUpdateJob.moved([:], in: members).isEmpty)
    }
}
