import Client
import JSON
import Testing

@testable import TestSupport

/// A cluster changes to an external model, works through an outage of its endpoint, and returns to its own model.
@Suite struct ExternalModelTests {
    private struct Cluster {
        let nodes: [MemoryClient]

        @discardableResult
        func send(_ method: String, _ target: String, _ body: JSONValue? = nil) async throws -> JSONValue {
            try await nodes[0].document(method, target, body: body?.objectValue)
        }

        @discardableResult
        func store(_ content: String) async throws -> JSONValue? {
            try await send("POST", "/api/v1/memories", ["title": .string(content), "content": .string(content)])["id"]
        }

        func recall(_ words: String) async throws -> JSONValue {
            try await nodes[1].document("GET", "/api/v1/recall?ranking=default&context=\(words)")
        }

        func wait(_ what: String, at path: String = "status", until isReached: (JSONValue) -> Bool) async throws {
            for node in nodes {
                try await waitUntil(what) { isReached(try await node.document("GET", "/cluster/v1/" + path)) }
            }
        }
    }

    @Test func `an external model is chosen, fails, catches up and is cleared`() async throws {
        try await StandInEndpoint.run { standIn, url in
            try await InProcessCluster.run { endpoints in
                let cluster = Cluster(nodes: endpoints.map { MemoryClient(endpoints: [$0], options: ClientOptions()) })
                let tag = try await Self.choose(url, cluster, standIn)
                try await Self.interrupt(cluster, standIn)

                let moved: JSONValue = ["name": "stand-in", "endpoint": .string(url + "/moved")]
                #expect(try await cluster.send("PUT", "/cluster/v1/model", moved)["model"] == tag)
                try await waitUntil("the new URL is used") {
                    standIn.requests.withLock { $0.contains { $0.path == "/v1/moved/embeddings" } }
                }
                #expect(try await cluster.send("DELETE", "/cluster/v1/model")["cleared"] == true)
                try await cluster.wait("the nodes' own model") {
                    $0["model"]?["answering"] == "hashed-words-32" && $0["vectors"]?["count"] == 4
                        && $0["model"]?["external"] == []
                }
                #expect(try await cluster.send("GET", "/cluster/v1/digests/external_models")["rows"] == [])
                #expect(try await cluster.send("DELETE", "/cluster/v1/model")["cleared"] == false)
            }
        }
    }

    @Test func `a model whose cosines are all high is centred, and no other is`() async throws {
        try await StandInEndpoint.run { standIn, url in
            try await InProcessCluster.run { endpoints in
                let cluster = Cluster(nodes: endpoints.map { MemoryClient(endpoints: [$0], options: ClientOptions()) })
                try await cluster.store("a boat")
                func use(commonPart: Float) async throws -> (response: JSONValue, cosines: [Double]) {
                    standIn.change { $0 = .init(dimension: 256, commonPart: commonPart) }
                    let choice: JSONValue = ["name": "stand-in", "endpoint": .string(url)]
                    let response = try await cluster.send("PUT", "/cluster/v1/model", choice)
                    try await cluster.wait("the switch", at: "model") { $0["answering"] == response["model"] }
                    var cosines: [Double] = []
                    for (node, text) in zip(cluster.nodes.dropFirst(), ["boat", "green apples"]) {
                        let body = JSONObject([("title", .string(text)), ("content", .string(text))])
                        let found = try await node.document("POST", "/api/v1/check_duplicate", body: body)
                        cosines.append(try #require(found["nearest"]?["similarity"]?.doubleValue))
                    }
                    return (response, cosines)
                }
                #expect(try await use(commonPart: 0).response["model"]?.stringValue?.hasPrefix("stand-in@") == true)
                let centred = try await use(commonPart: 3)
                #expect(centred.response["warning"] == .null)
                #expect(centred.response["model"]?.stringValue?.hasPrefix("stand-in+centred@") == true)
                #expect(centred.cosines[0] > 0.6)
                #expect(centred.cosines[1] < 0.3)
                #expect(try await use(commonPart: 3).response["model"] == centred.response["model"])
            }
        }
    }

    @Test func `centring sends its texts once, also if the endpoint refuses one`() async throws {
        try await StandInEndpoint.run { standIn, url in
            try await InProcessCluster.run { endpoints in
                let cluster = Cluster(nodes: endpoints.map { MemoryClient(endpoints: [$0], options: ClientOptions()) })
                try await cluster.store("a boat")
                standIn.change {
                    $0 = .init(dimension: 256, commonPart: 3)
                    $0.fault = {
                        $0.contains { $0.contains("password") } ? StandInEndpoint.error(400, "filtered") : nil
                    }
                }
                let choice: JSONValue = ["name": "stand-in", "endpoint": .string(url)]
                let response = try await cluster.send("PUT", "/cluster/v1/model", choice)
                try await cluster.wait("the switch", at: "model") { $0["answering"] == response["model"] }
                let body = JSONObject([("title", "green apples"), ("content", "green apples")])
                let found = try await cluster.nodes[1].document("POST", "/api/v1/check_duplicate", body: body)
                #expect(try #require(found["nearest"]?["similarity"]?.doubleValue) < 0.3)
                #expect(standIn.inputs.contains { $0.contains("password") })
                // Finding the refused text in a batch of 16 sends each text at most six times.
                #expect(standIn.inputs.count { $0.contains("rice") } <= 6 * endpoints.count)
            }
        }
    }

    @Test func `a model is refused in time if the check of its cosines hangs`() async throws {
        try await StandInEndpoint.run { standIn, url in
            try await InProcessCluster.run { endpoints in
                standIn.change {
                    $0.fault = { _ in
                        standIn.change { $0.hangs = true }
                        return nil
                    }
                }
                var options = ClientOptions()
                options.callTimeoutMilliseconds = 30_000
                let choice = JSONObject([("name", "stand-in"), ("endpoint", .string(url))])
                let client = MemoryClient(endpoints: endpoints, options: options)
                let refusal = await #expect(throws: ClientError.self) {
                    try await client.document("PUT", "/cluster/v1/model", body: choice)
                }
                #expect("\(refusal as Any)".contains("Nothing was changed"))
            }
        }
    }

    private static func choose(_ url: String, _ cluster: Cluster, _ standIn: StandInEndpoint) async throws -> JSONValue
    {
        let refused = try #require(try await cluster.store("poison ivy"))
        for content in ["a boat", "an apple"] { try await cluster.store(content) }
        let put: JSONValue = ["op": "put", "space": ["s"], "key": "k", "value": 1, "text": "poison oak"]
        try await cluster.send("POST", "/api/v2/write", ["steps": [put]])

        let choice: JSONValue = ["name": "stand-in", "endpoint": .string(url)]
        standIn.change { $0.dimension = 4_097 }
        let error = await #expect(throws: ClientError.self) {
            try await cluster.send("PUT", "/cluster/v1/model", choice)
        }
        #expect("\(error as Any)".contains("4097 dimensions"))
        standIn.change { $0.dimension = 37 }
        let tag = try #require(try await cluster.send("PUT", "/cluster/v1/model", choice)["model"])
        try await cluster.wait("the switch", at: "model") {
            let external = $0["external"]?.arrayValue?.first
            return $0["answering"] == tag && external?["refused"] == [["key": "k", "space": ["s"]], ["id": refused]]
        }
        try await waitUntil("recall by meaning") {
            try await cluster.recall("ship")["memories"]?.arrayValue?.first?["title"] == "a boat"
        }
        return tag
    }

    private static func interrupt(_ cluster: Cluster, _ standIn: StandInEndpoint) async throws {
        standIn.change { $0.fixed = StandInEndpoint.error(503, "loading") }
        try await cluster.store("a ship in the outage")
        let found = try await cluster.recall("outage")
        #expect(found["mode"] == "keyword" && found["memories"]?.arrayValue?.count == 1)
        #expect(found["hint"]?.stringValue?.contains("words only") == true)
        let metrics = try await cluster.nodes[1].sendOnce(ClientRequest(method: "GET", target: "/metrics"), to: 0)
        for line in [#"endpoint_down{node="2"} 1"#, #"refused_texts{node="2"} 2"#, #"vectors_pending{node="2"} 1"#] {
            #expect(metrics.response.bodyText.contains(line))
        }
        standIn.change { $0.fixed = nil }
        try await cluster.wait("the backlog") { $0["vectors"]?["count"] == 3 }
        try await waitUntil("recall by meaning") { try await cluster.recall("boat")["mode"] == "hybrid" }
    }
}
