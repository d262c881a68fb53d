import Client
import ClusterTools
import Foundation
import JSON
import LegacyPeer
import TestSupport
import Testing

/// Peers that were unreachable receive every change soon after they return, also across a change of leader.
@Suite(.serialized) struct OutageFederationTests {
    /// Makes writes of every kind, including changes to existing memories.
    private struct Writer {
        let client: MemoryClient
        let nodes: Int
        private(set) var old: [String] = []
        private(set) var requests = 0
        /// Namespaces that had a standard at some time.
        private(set) var namespaces = ["asked"]

        init(_ client: MemoryClient, nodes: Int = 1) {
            self.client = client
            self.nodes = nodes
        }

        private mutating func send(
            _ method: String, _ path: String, _ body: JSONValue? = nil
        ) async throws -> TimedReply {
            requests += 1
            let agent = path.hasPrefix("/pending") ? "approver" : "writer"
            let reply = try await client.callAPI(method, path, body, through: requests % nodes, agent: agent)
            #expect((200..<300).contains(reply.status), "\(method) \(path): \(reply.status) \(reply.json.text)")
            return reply
        }

        private mutating func store(_ title: String, in namespace: String = "global") async throws -> String {
            try await send(
                "POST", "/memories",
                ["title": .string(title), "content": .string("of \(title)"), "namespace": .string(namespace)]
            ).id
        }

        mutating func prepare(_ count: Int) async throws {
            _ = try await send("POST", "/namespaces/asked/standard", ["governance": ["write": "approve"]])
            for number in 0..<count { old.append(try await store("old \(number)")) }
        }

        /// Sends about eleven requests, some of which make several changes.
        mutating func round(_ number: Int) async throws {
            let kept = try await store("kept \(number)")
            let changed = try await store("changed \(number)")
            let known = old[number % old.count]
            _ = try await send("PUT", "/memories/\(changed)", ["content": "changed"])
            _ = try await send("PUT", "/memories/\(changed)", ["title": .string("renamed \(number)")])
            _ = try await send("POST", "/links", ["source_id": .string(kept), "target_id": .string(changed)])
            switch number % 5 {
            case 0: _ = try await send("DELETE", "/memories/\(known)")
            case 1: _ = try await send("POST", "/archive", ["ids": [.string(known)]])
            case 2:
                _ = try await send("POST", "/archive", ["ids": [.string(known)]])
                _ = try await send("POST", "/archive/\(known)/restore")
            case 3: _ = try await send("PUT", "/memories/\(known)", ["title": .string("once old \(number)")])
            default:
                let other = try await store("other \(number)")
                _ = try await send(
                    "POST", "/consolidate",
                    ["ids": [.string(known), .string(other)], "title": .string("both \(number)"), "summary": "s"])
            }
            let asked = try await send(
                "POST", "/memories", ["title": .string("asked \(number)"), "content": "c", "namespace": "asked"])
            let pending = asked.json["pending_id"]?.stringValue ?? ""
            if number % 3 < 2 {
                _ = try await send("POST", "/pending/\(pending)/\(number % 3 == 0 ? "approve" : "reject")")
            }
            namespaces.append("space-\(number)")
            _ = try await send("POST", "/namespaces/space-\(number)/standard", ["id": .string(kept)])
            if number % 2 == 0 { _ = try await send("DELETE", "/namespaces/space-\(number)/standard") }
        }
    }

    /// The client-visible contents of a store, in a form that can be compared between Mneme and a v0.6.3 peer.
    private struct StoreContents: Equatable {
        var memories: [String: MeshRow]
        var archived: Set<String>
        var links: Set<[String]>
        var pendings: [String: String]
        var standards: [String: String]

        init(_ peer: LegacyNode) {
            memories = peer.rows
            archived = Set(peer.archive.map(\.memory.id))
            links = Set(peer.links.map { [$0.sourceID, $0.targetID, $0.relation] })
            pendings = Dictionary(peer.pendings.map { ($0.id, $0.status) }) { first, _ in first }
            standards = Dictionary(peer.standards.map { ($0.namespace, $0.standardID) }) { first, _ in first }
        }

        init(_ client: MemoryClient, spaces: [String]) async throws {
            memories = try await client.allMemories()
            let archive = try await client.callAPI("GET", "/archive?limit=1000").json["archived"]?.arrayValue ?? []
            // Like v0.6.3, Mneme sends the sources of a consolidation to peers as deletions.
            archived = Set(
                archive.filter { $0["archive_reason"] != "consolidated" }.compactMap { $0["id"]?.stringValue })
            let found = try await client.callAPI("GET", "/export").json["links"]?.arrayValue ?? []
            links = Set(
                found.map { link in ["source_id", "target_id", "relation"].map { link[$0]?.stringValue ?? "" } })
            let actions = try await client.callAPI("GET", "/pending?limit=1000").json["pending"]?.arrayValue ?? []
            pendings = Dictionary(actions.map { ($0["id"]?.stringValue ?? "", $0["status"]?.stringValue ?? "") }) {
                a, _ in a
            }
            standards = [:]
            for space in spaces {
                let standard = try await client.callAPI("GET", "/namespaces/\(space)/standard").json
                if let id = standard["standard_id"]?.stringValue { standards[space] = id }
            }
        }

        func difference(_ other: StoreContents) -> String {
            var words: [String] = []
            func compare<Value: Equatable>(_ name: String, _ left: [String: Value], _ right: [String: Value]) {
                for key in Set(left.keys).union(right.keys).sorted() where left[key] != right[key] {
                    words.append(
                        """
                        \(name) \(key): \(left[key].map { "\($0)" } ?? "none") and \
                        \(right[key].map { "\($0)" } ?? "none")
                        """
                    )
                }
            }
            compare("memory", memories, other.memories)
            compare("pending", pendings, other.pendings)
            compare("standard", standards, other.standards)
            words += archived.symmetricDifference(other.archived).sorted().map { "archived in one: \($0)" }
            words += links.symmetricDifference(other.links).map { "linked in one: \($0)" }
            return words.prefix(20).joined(separator: "\n")
        }
    }

    /// - Parameter writer: Supplies the namespaces whose standards are compared.
    private func expectEqual(
        _ client: MemoryClient, _ peer: LegacyNode, _ writer: Writer, within limit: Duration
    ) async throws {
        let mine = try await StoreContents(client, spaces: writer.namespaces)
        let deadline = ContinuousClock.now + limit
        while StoreContents(peer) != mine, ContinuousClock.now < deadline {
            try await Task.sleep(for: .milliseconds(50))
        }
        let theirs = StoreContents(peer)
        #expect(theirs == mine, "the peer and Mneme:\n\(theirs.difference(mine))")
    }

    @Test func `a thousand mixed changes reach a peer after its outage without any further write`() async throws {
        var options = Mesh.Options()
        options.peers = 1
        options.quorum = 1
        try await Mesh.run(options) { mesh in
            let peer = mesh.peers[0]
            var writer = Writer(mesh.client)
            try await writer.prepare(100)
            try await expectEqual(mesh.client, peer, writer, within: .seconds(30))
            peer.inject(PeerFault(.cutOff))
            for number in 0..<100 { try await writer.round(number) }
            #expect(writer.requests > 1_000)
            let before = StoreContents(peer)
            peer.inject(nil)
            let start = ContinuousClock.now
            try await expectEqual(mesh.client, peer, writer, within: .seconds(60))
            print(
                """
                \(writer.requests) requests, pushed in \(ContinuousClock.now - start), pushes: \
                \(peer.receivedPushes.count)
                """
            )
            #expect(before != StoreContents(peer))
        }
    }

    @Test func `the next leader resumes replication if the leader dies during a peer's outage`() async throws {
        var options = Mesh.Options()
        options.nodes = 3
        options.peers = 1
        options.quorum = 1
        try await Mesh.run(options) { mesh in
            let peer = mesh.peers[0]
            var writer = Writer(mesh.client, nodes: 3)
            try await writer.prepare(10)
            try await expectEqual(mesh.client, peer, writer, within: .seconds(30))
            // The first half of the changes arrives, but the old leader never receives the responses.
            peer.inject(PeerFault(.lostAnswer))
            for number in 0..<5 { try await writer.round(number) }
            peer.inject(PeerFault(.cutOff))
            for number in 5..<10 { try await writer.round(number) }
            let old = try await mesh.real.leader()
            try await mesh.real.cluster.kill(old)
            peer.inject(nil)
            let client = MemoryClient(endpoints: [mesh.real.cluster.endpoints[(old + 1) % 3]])
            try await waitUntil("another node is the leader") {
                let leader = try await client.status(of: 0).leaderID
                return leader != nil && leader != UInt64(old + 1)
            }
            try await expectEqual(client, peer, writer, within: .seconds(60))
        }
    }
}
