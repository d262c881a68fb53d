import Client
import ClusterTools
import JSON
import LegacyPeer
import Posix
import TestSupport
import Testing

/// Write responses while peers are up, slow, down or hanging. They must match v0.6.3 and must never be slower.
@Suite(.serialized) struct QuorumFederationTests {
    /// The faults injected into the two peers.
    private enum PeerCondition: String, CaseIterable {
        case none
        case slow
        case failing
        case refusing
        case hanging
        case oneFailing
        case oneHanging

        func inject(into peers: [LegacyNode]) {
            let kinds: [PeerFault.Kind?] =
                switch self {
                case .none: [nil, nil]
                case .slow: [.slowAnswer(.milliseconds(200)), .slowAnswer(.milliseconds(200))]
                case .failing: [.error, .error]
                case .refusing: [.unauthorized, .unauthorized]
                case .hanging: [.hang, .hang]
                case .oneFailing: [.error, nil]
                case .oneHanging: [.hang, nil]
                }
            for (peer, kind) in zip(peers, kinds) { peer.inject(kind.map { PeerFault($0) }) }
        }

        /// The number of peers that accept a write.
        var acceptingCount: Int {
            switch self {
            case .none, .slow: 2
            case .failing, .refusing, .hanging: 0
            case .oneFailing, .oneHanging: 1
            }
        }
        /// Whether a peer never responds, so that a missed quorum can only be reported at the deadline.
        var hangs: Bool { self == .hanging || self == .oneHanging }
    }

    /// A response either waits for this deadline or does not. It is long, so that a busy machine cannot blur the two.
    private static let deadlineMilliseconds = 3_000

    private func check(_ reply: TimedReply, _ condition: PeerCondition, quorum: Int, _ role: String) {
        let text: Comment =
            "W=\(quorum), \(condition), \(role): \(reply.status) \(reply.json.text) \(reply.milliseconds) ms"
        print("W=\(quorum), \(condition.rawValue), \(role): \(reply.status) after \(reply.milliseconds) ms")
        guard 1 + condition.acceptingCount < quorum else {
            let acks = reply.json["quorum_acks"]?.integerValue ?? 0
            #expect(reply.status == 201 && (quorum...3).contains(acks), text)
            #expect(reply.milliseconds < Self.deadlineMilliseconds, text)
            return
        }
        #expect(reply.status == 503 && reply.retryAfter == "2", text)
        #expect(reply.json["error"] == "quorum_not_met" && reply.json["committed"] == true, text)
        #expect(reply.json["got"]?.integerValue == 1 + condition.acceptingCount, text)
        #expect(reply.json["needed"]?.integerValue == quorum, text)
        #expect(reply.json["reason"] == (condition == .hanging ? "unreachable" : "timeout"), text)
        if condition.hangs {
            #expect((Self.deadlineMilliseconds..<2 * Self.deadlineMilliseconds).contains(reply.milliseconds), text)
        } else {
            #expect(reply.milliseconds < Self.deadlineMilliseconds, text)
        }
    }

    @Test(arguments: 1...3)
    func `the leader and a follower respond like v0_6_3 for every state of two peers`(
        quorum: Int
    ) async throws {
        var options = Mesh.Options()
        options.nodes = 3
        options.quorum = quorum
        options.timeoutMilliseconds = Self.deadlineMilliseconds
        try await Mesh.run(options) { mesh in
            // A cluster's first writes wait for its feature level to rise. That wait must not count in the measurement.
            for index in 0..<3 {
                try await waitUntil("the feature level has risen") {
                    try await mesh.client.members(first: index).document["feature_level"]?.integerValue != 0
                }
            }
            let leader = try await mesh.real.leader()
            // Each concurrent request needs its own client, because requests on one connection are sent in sequence.
            let (first, second) = (MemoryClient(endpoints: mesh.client.endpoints), mesh.client)
            for condition in PeerCondition.allCases {
                condition.inject(into: mesh.peers)
                async let led = first.callAPI(
                    "POST", "/memories", ["title": .string("\(condition) led"), "content": "c"], through: leader)
                async let followed = second.callAPI(
                    "POST", "/memories", ["title": .string("\(condition) followed"), "content": "c"],
                    through: (leader + 1) % 3)
                check(try await led, condition, quorum: quorum, "leader")
                check(try await followed, condition, quorum: quorum, "follower")
                for peer in mesh.peers { peer.inject(nil) }
                // With W = 1, writes do not wait for the peers, so the peers may lag when the next fault is injected.
                guard quorum > 1, condition.acceptingCount < 2 else { continue }
                try await waitUntil("the peers have all after \(condition)") {
                    mesh.peers.allSatisfy { $0.memory(title: "\(condition) led") != nil }
                        && mesh.peers.allSatisfy { $0.memory(title: "\(condition) followed") != nil }
                }
            }
            let all = try await mesh.client.allMemories()
            #expect(all.count == 2 * PeerCondition.allCases.count, "every write is stored, whatever its response")
            for peer in mesh.peers { try await waitUntil("a peer has all, W=\(quorum)") { peer.rows == all } }
        }
    }

    @Test func `a write fails fast even when the peers have been down for a while`() async throws {
        var options = Mesh.Options()
        options.timeoutMilliseconds = Self.deadlineMilliseconds
        try await Mesh.run(options) { mesh in
            try await mesh.client.remember("before")
            for peer in mesh.peers { await peer.stop() }
            for pause in [0, 500, 3_000] {
                try await Task.sleep(for: .milliseconds(pause))
                let reply = try await mesh.client.callAPI("POST", "/memories", ["title": "t", "content": "c"])
                let text: Comment = "after \(pause) ms: \(reply.status) \(reply.json.text) \(reply.milliseconds) ms"
                print("down, and asked \(pause) ms later: \(reply.status) after \(reply.milliseconds) ms")
                #expect(reply.status == 503 && reply.json["reason"] == "timeout", text)
                #expect(reply.milliseconds < Self.deadlineMilliseconds, text)
            }
        }
    }

    @Test func `a deletion that misses the quorum reaches the failed peer later`() async throws {
        var options = Mesh.Options()
        options.quorum = 3
        try await Mesh.run(options) { mesh in
            let id = try await mesh.client.remember("M")
            mesh.peers[0].inject(PeerFault(.error))
            #expect(try await mesh.client.callAPI("DELETE", "/memories/\(id)").status == 503)
            #expect(mesh.peers[0].memory(id) != nil)
            mesh.peers[0].inject(nil)
            try await waitUntil("every peer has the deletion") { mesh.peers.allSatisfy { $0.memory(id) == nil } }
        }
    }

    private static func withPeer(
        timeoutMilliseconds: Int = 1_000, _ body: (MemoryClient, LegacyNode) async throws -> Void
    ) async throws {
        var options = Mesh.Options()
        options.peers = 1
        options.timeoutMilliseconds = timeoutMilliseconds
        options.catchUpSeconds = 0
        try await Mesh.run(options) { mesh in
            try await mesh.client.waitUntilPeersHaveAll()
            try await body(mesh.client, mesh.peers[0])
        }
    }

    @Test func `two writes to one memory in a rejected push both miss the quorum`() async throws {
        try await Self.withPeer(timeoutMilliseconds: 10_000) { client, peer in
            // Delaying one push makes the next two writes share the following push.
            peer.inject(PeerFault(.hold(.milliseconds(700))))
            let clients = (0..<3).map { _ in MemoryClient(endpoints: client.endpoints) }
            async let held = clients[0].callAPI("POST", "/memories", ["title": "other", "content": "c"])
            try await waitUntil("the first push is under way") { !peer.receivedPushes.isEmpty }
            peer.inject(PeerFault(.rejection))
            async let first = clients[1].callAPI("POST", "/memories", ["title": "t", "content": "one"])
            async let second = clients[2].callAPI("POST", "/memories", ["title": "t", "content": "two"])
            for reply in try await [first, second] {
                #expect(reply.status == 503 && reply.json["committed"] == true, "\(reply.json.text)")
            }
            let status = try await held.status
            #expect(status == 201)
        }
    }

    @Test func `a repeated write misses the quorum until the peer has it`() async throws {
        try await Self.withPeer(timeoutMilliseconds: 5_000) { client, peer in
            let body: JSONValue = ["title": "t", "content": "c"]
            let request = ClientRequest(
                method: "POST", target: "/api/v1/memories", body: body.encoded(), idempotencyKey: "once")
            func status() async throws -> Int {
                try await client.sendOnce(request, to: 0, timeoutMilliseconds: 30_000).response.status
            }
            peer.inject(PeerFault(.rejection, times: 1))
            #expect(try await status() == 503)
            try await client.remember("other")
            peer.inject(PeerFault(.rejection))
            #expect(try await status() == 503)
            try await client.forgetPeer(peer.url)
            try await client.waitUntilPeersHaveAll()
            #expect(try await status() == 503, "the copy of the whole store was rejected too")
            peer.inject(nil)
            try await waitUntil("the repetition succeeds") { try await status() == 201 }
            #expect(peer.memory(title: "t") != nil)
        }
    }

    @Test func `a peer that responds after the deadline still receives every write`() async throws {
        try await Self.withPeer(timeoutMilliseconds: Self.deadlineMilliseconds) { client, peer in
            let id = try await client.remember("deleted")
            peer.inject(PeerFault(.slowAnswer(.milliseconds(Self.deadlineMilliseconds + 1_000))))
            // The deletion is pushed alone, and the memory is pushed only after the peer has responded to it.
            #expect(try await client.callAPI("DELETE", "/memories/\(id)").status == 503)
            #expect(try await client.callAPI("POST", "/memories", ["title": "last", "content": "c"]).status == 503)
            try await waitUntil("the peer has all", within: .seconds(15)) { peer.memories.map(\.title) == ["last"] }
        }
    }

    @Test func `a response whose ids lack the pushed id is not an acknowledgement`() async throws {
        try await Self.withPeer { client, peer in
            peer.inject(PeerFault(.wrongIDs))
            let reply = try await client.callAPI("POST", "/memories", ["title": "t", "content": "c"])
            #expect(reply.status == 503, "\(reply.json.text)")
        }
    }

    @Test func `a node of the same cluster does not count towards the quorum`() async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-sibling")
        let port = try LoopbackPorts.free(1)[0]
        let node = try await SingleNode.start(
            data: directory.path + "/data", output: directory.path + "/node.log",
            ["--port", "\(port)"] + Mesh.arguments(peers: ["http://127.0.0.1:\(port)"], quorum: 2))
        let reply = try await node.client.callAPI("POST", "/memories", ["title": "t", "content": "c"])
        #expect(reply.status == 503 && reply.json["got"] == 1, "\(reply.json.text)")
        let status = try await node.client.send(ClientRequest(method: "GET", target: "/cluster/v1/status")).response
        #expect(status.bodyText.contains("the peer is a node of this cluster"), "\(status.bodyText)")
        await node.stop()
    }
}
