import Foundation
import Logging
import Raft
import RaftTCP
import TestFiles
import Testing
import TextFormats

@testable import Server

/// Precedence among the bootstrap record, the flags and the replicated configuration, and the conflicts that are
/// errors.
@Suite("Bootstrap record and flags")
struct BootstrapTests {
    private func makeRecord(joining: Bool = false) -> BootstrapRecord {
        BootstrapRecord(
            isJoining: joining, nodeID: 2, clusterName: "with blanks and ü", address: PeerAddress(host: "h", port: 2),
            members: [
                .init(id: 3, address: PeerAddress(host: "::1", port: 3)), .init(id: 1, address: nil),
                .init(id: 2, address: PeerAddress(host: "h", port: 2)),
            ])
    }

    @Test(arguments: [false, true]) func `the record round-trips through its file format`(joining: Bool) throws {
        let written = makeRecord(joining: joining)
        #expect(try BootstrapRecord.decode(written.encoded(), path: "members", nodeID: 9) == written)
        #expect(written.members.map(\.id) == [1, 2, 3])
        #expect(written.configuration.isNone == joining)
        #expect(written.seeds == [NodeID(3): PeerAddress(host: "::1", port: 3)])
    }

    /// Decodes `bytes`, and returns either the record or the reason why it was rejected.
    private func read(_ bytes: [UInt8]) -> (bootstrap: BootstrapRecord?, reason: String) {
        do throws(BootstrapRecord.Problem) {
            return (try BootstrapRecord.decode(bytes, path: "members", nodeID: 2), "")
        } catch {
            return (nil, error.description)
        }
    }

    @Test func `a corrupt byte or a truncation at any offset is detected`() {
        let bytes = makeRecord().encoded()
        // The final line break is the only byte that can be lost without effect.
        for offset in bytes.indices.dropLast() {
            var damaged = bytes
            damaged[offset] ^= 0x04
            #expect(read(damaged).bootstrap == nil, "byte \(offset)")
            #expect(read(damaged).reason.hasPrefix("members is damaged: "))
            #expect(read(Array(bytes[..<offset])).bootstrap == nil, "cut at \(offset)")
        }
    }

    @Test func `the first file format, which has only ids, still yields the initial members`() throws {
        let old = try BootstrapRecord.decode(Array("1 2 3\n".utf8), path: "members", nodeID: 2)
        #expect(old.members == [.init(id: 1, address: nil), .init(id: 2, address: nil), .init(id: 3, address: nil)])
        #expect(old.nodeID == 2)
        #expect(read(Array("1 x\n".utf8)).bootstrap == nil)
    }

    // MARK: Flags

    private func flags(
        _ peers: [String] = [], id: UInt64? = nil, name: String? = nil, raftPort: Int? = nil
    ) -> ServeFlags {
        ServeFlags(
            dataDirectory: "d", host: "127.0.0.1", port: 0, nodeID: id, clusterName: name, peers: peers,
            raftPort: raftPort)
    }

    @Test func `a node restarts from its record without flags, and refuses conflicting ones`() throws {
        let configuration = try ServeConfiguration(flags: flags(), bootstrap: makeRecord())
        #expect(configuration.nodeID == 2)
        #expect(configuration.clusterName == "with blanks and ü")
        #expect(configuration.listen == PeerAddress(host: "h", port: 2))
        for wrong in [flags(id: 1), flags(name: "another")] {
            let problem = #expect(throws: ServeConfiguration.Problem.self) {
                try ServeConfiguration(flags: wrong, bootstrap: makeRecord())
            }
            #expect(problem?.description.contains("belongs to node 2") == true)
            #expect(problem?.isUsage == false)
        }
    }

    @Test func `a restart without an id needs no node 1 among its peers`() throws {
        let configuration = try ServeConfiguration(flags: flags(["2=h:2", "3=h:3"]), bootstrap: makeRecord())
        #expect(configuration.nodeID == 2)
        let problem = #expect(throws: ServeConfiguration.Problem.self) {
            try ServeConfiguration(flags: flags(["3=h:3", "4=h:4"]), bootstrap: makeRecord())
        }
        #expect(problem?.description == "--peer must also list this node: add --peer 2=HOST:PORT")
    }

    @Test func `a single-node cluster has a Raft address only if it is given a Raft port`() throws {
        let alone = try ServeConfiguration(flags: flags(), bootstrap: nil)
        #expect(alone.listen == nil)
        #expect(alone.bootstrap.configuration.members == [Member(id: NodeID(1))])
        let open = try ServeConfiguration(flags: flags(raftPort: 7), bootstrap: nil)
        #expect(open.listen == PeerAddress(host: "127.0.0.1", port: 7))
        #expect(open.bootstrap.configuration.members.map(\.address) == ["127.0.0.1:7"])
    }

    @Test func `joining requires a fixed Raft address`() throws {
        #expect(throws: ServeConfiguration.Problem.self) { try flags().joinAddress() }
        #expect(throws: ServeConfiguration.Problem.self) { try flags(["1=h:1"], raftPort: 7).joinAddress() }
        #expect(try flags(raftPort: 7).joinAddress() == "127.0.0.1:7")
        var named = flags()
        named.advertise = "[::1]:9"
        #expect(try named.joinAddress() == "[::1]:9")
        let bootstrap = try named.joined(
            nodeID: 4, clusterName: "c", address: "[::1]:9", seeds: [(1, "h:1"), (4, "[::1]:9"), (2, "")])
        #expect(bootstrap.members == [.init(id: 1, address: PeerAddress(host: "h", port: 1))])
        let configuration = try ServeConfiguration(flags: named, bootstrap: bootstrap)
        #expect(configuration.nodeID == 4)
        #expect(configuration.listen == PeerAddress(host: "::1", port: 9))
        #expect(configuration.bootstrap.configuration.isNone)
    }

    // MARK: Replicated configuration

    /// Opens the directory, reconciles it with the flags and `replicated`, closes it, and returns the warnings.
    private func reconcile(_ root: String, _ flags: ServeFlags, _ replicated: Configuration?) throws -> [String] {
        var flags = flags
        flags.dataDirectory = root
        let configuration = try ServeConfiguration(readingDirectoryOf: flags)
        var directory = try DataDirectory.open(configuration)
        return try directory.reconcile(configuration, replicated: replicated)
    }

    /// Opens the log as a start does, and returns its identity.
    @discardableResult
    private func openLog(_ root: String, voting: Bool = false) throws -> LogIdentity {
        var flags = flags()
        flags.dataDirectory = root
        let directory = try DataDirectory.open(ServeConfiguration(readingDirectoryOf: flags))
        let options = LogOptions(segmentBytes: 16 << 20)
        let (log, _) = try WriteAheadLog.open(disk: directory.logDisk, identity: directory.identity, options: options)
        defer { log.close() }
        let vote = HardState(term: Term(1), vote: NodeID(1), commit: .zero)
        if voting { try log.append([PersistRequest(sequence: 1, hardState: vote)]) }
        return directory.identity
    }

    @Test func `a directory that has never voted takes another id, name and list of members`() async throws {
        try await TestDirectory.use { root in
            _ = try reconcile(root, flags(["1=h:1", "2=h:2", "4=h:3"], name: "typo"), nil)
            let first = try openLog(root)
            #expect(try reconcile(root, flags(["1=h:1", "2=h:2", "4=h:3"]), nil) == [], "omitted flags change nothing")
            #expect(try openLog(root) == first)
            let warnings = try reconcile(root, flags(["1=h:1", "2=h:2", "3=h:3"], id: 2), nil)
            #expect(warnings.first?.hasSuffix("made it node 2 of 'mneme'") == true)
            let found = try #require(try DataDirectory.readBootstrap(at: root, nodeID: 1))
            #expect(found.members.map(\.id) == [1, 2, 3])
            #expect(found.clusterName == "mneme")
            let second = try openLog(root, voting: true)
            #expect(second.nodeID == NodeID(2))
            #expect(second.incarnation != first.incarnation)
            #expect(throws: ServeConfiguration.Problem.self) {
                try reconcile(root, flags(["1=h:1", "2=h:2", "3=h:3"], id: 3), nil)
            }
            #expect(try openLog(root) == second)
        }
    }

    @Test func `after a vote, other initial members are refused and new addresses are adopted`() async throws {
        try await TestDirectory.use { root in
            #expect(try reconcile(root, flags(["1=h:1", "2=h:2"]), nil) == [])
            try openLog(root, voting: true)
            #expect(try reconcile(root, flags(), nil) == [])
            let problem = #expect(throws: ServeConfiguration.Problem.self) {
                try reconcile(root, flags(["1=h:1", "2=h:2", "3=h:3"]), nil)
            }
            #expect(
                problem?.description.contains("was bootstrapped with nodes 1 2, but --peer lists nodes 1 2 3") == true)
            #expect(try reconcile(root, flags(["1=h:1", "2=h:22"]), nil) == [])
            let found = try #require(try DataDirectory.readBootstrap(at: root, nodeID: 1))
            #expect(
                found.members.map(\.address) == [PeerAddress(host: "h", port: 1), PeerAddress(host: "h", port: 22)])
        }
    }

    @Test func `a start with conflicting initial members leaves the log unchanged`() async throws {
        let root = NSTemporaryDirectory() + "mneme-founding-" + UUID().uuidString
        defer {
            do { try FileManager.default.removeItem(atPath: root) } catch { Issue.record("\(error)") }
        }
        _ = try reconcile(root, flags(["1=h:1", "2=h:2"]), nil)
        try openLog(root, voting: true)
        let before = try FileManager.default.contentsOfDirectory(atPath: "\(root)/log").sorted()
        var wrong = flags(["1=h:1", "2=h:2", "3=h:3"])
        wrong.dataDirectory = root
        let bootstrap = try ServeConfiguration.readBootstrap(of: wrong)
        let server = NodeServer(
            configuration: try ServeConfiguration(flags: wrong, bootstrap: bootstrap), logger: Logger(label: "test"))
        await #expect(throws: ServeConfiguration.Problem.self) { try await server.run() }
        #expect(try FileManager.default.contentsOfDirectory(atPath: "\(root)/log").sorted() == before)
    }

    @Test func `once a configuration is replicated, it takes precedence over --peer`() async throws {
        try await TestDirectory.use { root in
            _ = try reconcile(root, flags(["1=h:1", "2=h:2"]), nil)
            let members = [Member(id: NodeID(1), address: "h:1"), Member(id: NodeID(4), address: "h:4")]
            let replicated = Configuration(members: members, voters: [NodeID(1), NodeID(4)])
            let warnings = try reconcile(root, flags(["1=h:11", "2=h:2", "4=h:44", "7=h:7"]), replicated)
            #expect(warnings.count == 4)
            #expect(warnings[0].contains("node 2") && warnings[1].contains("node 7"))
            #expect(
                warnings[2].contains(
                    "--peer gives h:11 for this node, but the cluster configuration has h:1: the other"))
            #expect(
                warnings[3].contains(
                    "--peer gives h:44 for node 4, but the cluster configuration has h:4: this node dials"))
            // A node that is the only member cannot have missed a membership change, so this is certainly an error.
            let alone = Configuration(members: [members[0]], voters: [NodeID(1)])
            let problem = #expect(throws: ServeConfiguration.Problem.self) {
                try reconcile(root, flags(["1=h:1", "2=h:2"]), alone)
            }
            #expect(problem?.description.contains("--peer lists node 2, which was never a member") == true)
        }
    }

    @Test func `a new --advertise address is saved and used at later starts`() async throws {
        for isJoining in [false, true] {
            try await TestDirectory.use { root in
                let first = BootstrapRecord.Member(id: 1, address: PeerAddress(host: "h", port: 1))
                let own = PeerAddress(host: "h", port: 2)
                let members = isJoining ? [first] : [first, BootstrapRecord.Member(id: 2, address: own)]
                let bootstrap = BootstrapRecord(
                    isJoining: isJoining, nodeID: 2, clusterName: "c", address: own, members: members)
                var flags = flags()
                flags.dataDirectory = root
                do {
                    let first = try ServeConfiguration(flags: flags, bootstrap: bootstrap)
                    // The directory is closed at the end of this block, so that the next start can lock it.
                    var directory = try DataDirectory.open(first)
                    _ = try directory.reconcile(first, replicated: nil)
                }
                let replicated = Configuration(
                    members: [Member(id: NodeID(1), address: "h:1"), Member(id: NodeID(2), address: "h:2")],
                    voters: [NodeID(1), NodeID(2)])
                flags.advertise = "new:22"
                #expect(try reconcile(root, flags, replicated) == [])
                flags.advertise = nil
                let again = try ServeConfiguration(
                    flags: flags, bootstrap: try ServeConfiguration.readBootstrap(of: flags))
                #expect(again.listen == PeerAddress(host: "new", port: 22) && again.bootstrap.address == again.listen)
                flags.raftPort = 23
                let warnings = try reconcile(root, flags, replicated)
                #expect(
                    warnings.count == 1 && warnings[0].contains("listens on port 23, but the other nodes dial new:22"))
                #expect(again.bootstrap.seeds == [NodeID(1): PeerAddress(host: "h", port: 1)])
            }
        }
    }

    @Test func `a wildcard or loopback address does not replace a routable one`() throws {
        func mayReplace(_ new: String, _ known: String) throws -> Bool {
            try PeerAddress(parsing: new).mayReplace(try PeerAddress(parsing: known))
        }
        #expect(try mayReplace("10.0.0.9:1", "10.0.0.2:1") && mayReplace("10.0.0.2:2", "10.0.0.2:1"))
        #expect(try mayReplace("127.0.0.1:2", "127.0.0.1:1") && mayReplace("10.0.0.9:1", "localhost:1"))
        #expect(try !mayReplace("10.0.0.2:1", "10.0.0.2:1"))
        for own in ["0.0.0.0:1", "[::]:1", "localhost:1", "127.0.1.1:1", "[::1]:1"] {
            #expect(try !mayReplace(own, "10.0.0.2:1"), "\(own)")
        }
    }

    @Test func `the state's age is unknown until a confirmation, and counts from the request`() {
        let freshness = StateAge()
        #expect(freshness.age(nowNanoseconds: 5) == nil)
        #expect(freshness.shouldRefresh(nowNanoseconds: 1_000_000_000))
        #expect(!freshness.shouldRefresh(nowNanoseconds: 9_000_000_000), "only one refresh runs at a time")
        freshness.confirmed(asOfNanoseconds: 9_000_000_000)
        freshness.confirmed(asOfNanoseconds: 8_000_000_000)
        #expect(freshness.age(nowNanoseconds: 9_000_000_001) == 1)
        #expect(freshness.age(nowNanoseconds: 9_100_000_000) == 100)
        #expect(!freshness.shouldRefresh(nowNanoseconds: 9_100_000_000))
        #expect(freshness.shouldRefresh(nowNanoseconds: 9_200_000_000))
        freshness.refreshFailed()
        #expect(!freshness.shouldRefresh(nowNanoseconds: 9_300_000_000), "a failure is not retried at once")
        #expect(freshness.shouldRefresh(nowNanoseconds: 9_400_000_000))
    }
}
