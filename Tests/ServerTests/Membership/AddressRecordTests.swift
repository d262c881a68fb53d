import Foundation
import Raft
import TestFiles
import Testing
import TextFormats

@testable import Server
@testable import Service

/// The file `addresses`, and the conversion of the file `moved`. The scenario `addresses` checks the rules.
@Suite struct AddressRecordTests {
    private let directory: TestDirectory
    private let disk: PosixDisk

    init() throws {
        directory = try TestDirectory()
        disk = try PosixDisk(path: directory.path)
    }

    private func address(_ host: String) -> PeerAddress { PeerAddress(host: host, port: 9177) }

    private func configuration(_ hosts: [String]) -> Configuration {
        let members = hosts.enumerated().map { Member(id: NodeID(UInt64($0 + 1)), address: "\($1):9177") }
        return Configuration(members: members, voters: members.map(\.id))
    }

    private func write(_ text: String, to name: String) throws {
        try Data(text.utf8).write(to: URL(fileURLWithPath: "\(directory.path)/\(name)"))
    }

    /// Starts node 1 of a copy that release 0.7.0 has run, without flags.
    private func migratedBook(in configuration: Configuration) throws -> AddressBook {
        try write("2 at new2:9177\n3 at new3:9177\n4 left old4:9177 older4:9177\n", to: AddressRecord.movedFileName)
        var record = AddressRecord(seeds: [NodeID(2): address("old2"), NodeID(3): address("old3")])
        try record.migrateMovedFile(disk: disk, address: address("new1"), configuration: configuration)
        record.start(NodeID(1), at: address("new1"), flags: PeerFlags(), in: configuration)
        var book = AddressBook(node: NodeID(1), record: record)
        book.follow(configuration)
        return book
    }

    @Test(arguments: [
        (["old1", "old2", "old3", "old4"], "new3:9177"), (["new1", "new2", "old3", "old4"], "old3:9177"),
    ])
    func `a copy of 0.7.0 dials no original, and has an omitted address removed`(hosts: [String], third: String) throws
    {
        let book = try migratedBook(in: configuration(hosts))
        let dialled = book.peers.sorted().flatMap { book.addresses(of: $0)?.all ?? [] }
        #expect(dialled == [address("new2"), address("new3")])
        let moved = book.relocations(
            in: configuration(hosts), reached: [NodeID(2): address("new2")], isSettledLeader: true)
        let next = try configuration(hosts).applying(MembershipChange(relocate: moved))
        #expect(next.members.map(\.address) == ["new1:9177", "new2:9177", third, ""])
    }

    @Test func `a record is read as it was written`() throws {
        #expect(try AddressRecord(disk: disk) == nil)
        var record = try migratedBook(in: configuration(["old1", "old2", "old3", "old4"])).record
        record.lastFlags[NodeID(5)] = address("::1")
        try write(String(decoding: record.encoded, as: UTF8.self), to: AddressRecord.fileName)
        #expect(try AddressRecord(disk: disk) == record)
    }

    @Test(arguments: ["2 flag", "flag a:1", "2 moved a:1", "2 flag a", "moved a:1 b:1", "2"])
    func `a damaged line is named`(line: String) throws {
        try write("2 flag a:1\n\(line)\n", to: AddressRecord.fileName)
        let problem = #expect(throws: DataDirectory.Problem.self) { try AddressRecord(disk: disk) }
        #expect(problem?.description.hasSuffix("'\(line)'") == true)
    }

    @Test func `a typo in one address falls back to the configuration`() {
        let current = configuration(["one", "two", "three"])
        let flags = PeerFlags([NodeID(2): address("typo"), NodeID(3): address("three")])
        var record = AddressRecord(seeds: [NodeID(2): address("two"), NodeID(3): address("three")])
        record.start(NodeID(1), at: address("one"), flags: flags, in: current)
        var book = AddressBook(node: NodeID(1), record: record, flags: flags)
        book.follow(current)
        #expect(book.addresses(of: NodeID(2))?.all == [address("typo"), address("two")])
    }

    @Test func `no node is added until a group move is recorded`() async throws {
        let backend = ScriptedMembershipBackend(threeVoters())
        backend.onPause { number, state in state.hasCurrentAddresses = number >= 5 }
        await backend.pause()
        let service = MembershipService(backend: backend, clusterName: "test", nodeID: 1)
        _ = try await service.change(MembershipPlan(add: [.init(address: "10.0.0.4:9177")]), waitMilliseconds: 0)
        #expect(backend.proposed.count == 1)
        #expect(backend.elapsedMilliseconds == 5 * ScriptedMembershipBackend.pauseMilliseconds)
    }
}
