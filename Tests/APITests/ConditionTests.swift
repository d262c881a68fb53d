import JSON
import MnemeStore
import Testing

@testable import HTTPServer
@testable import Service
@testable import TestSupport

/// Idempotency keys, version conditions, consistency levels, and the responses when the cluster is unavailable.
@Suite("Conditions and failures")
struct ConditionTests {
    static let body = #"{"title":"t","content":"c"}"#

    @Test("a create retried with its idempotency key changes nothing and returns the original id and author")
    func retriedCreate() async throws {
        let fixture = try APIFixture()
        let key = [("Idempotency-Key", "k-1")]
        let first = await fixture.send("POST", "/api/v1/memories", headers: key, json: ConditionTests.body)
        fixture.clock.advance(seconds: 5)
        let second = await fixture.send("POST", "/api/v1/memories", headers: key, json: ConditionTests.body)
        #expect(first.status == 201 && second.status == 201)
        #expect(first.json["id"] == second.json["id"])
        #expect(first.json["agent_id"] == second.json["agent_id"])
        #expect(first.headers["etag"] == second.headers["etag"])
        let list = await fixture.send("GET", "/api/v1/memories").json["memories"]?.arrayValue ?? []
        #expect(list.count == 1)
        #expect(list[0]["updated_at"]?.stringValue == TestClock.startText)
        #expect(list[0]["metadata"]?["agent_id"] == first.json["agent_id"])
    }

    @Test("reusing an idempotency key for a different request returns 422 and changes nothing")
    func keyReuse() async throws {
        let fixture = try APIFixture()
        let key = [("Idempotency-Key", "k")]
        let id = try await fixture.create(ConditionTests.body, headers: key)
        for (method, path, body) in [
            ("POST", "/api/v1/memories", #"{"title":"t","content":"other"}"#),
            ("PUT", "/api/v1/memories/\(id)", ConditionTests.body), ("DELETE", "/api/v1/memories/\(id)", ""),
            ("POST", "/api/v1/memories/bulk", "[\(ConditionTests.body)]"), ("PUT", "/cluster/v1/registers/r", "v"),
        ] {
            let response = await fixture.send(method, path, headers: key, json: body)
            #expect(response.status == 422)
            #expect(response.errorText == "Idempotency-Key was used before for a different request")
        }
        #expect(await fixture.send("GET", "/api/v1/memories/\(id)").json["memory"]?["content"] == "c")
    }

    @Test("a retried update, delete or bulk store returns the original response")
    func retriedOthers() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(ConditionTests.body)
        for (method, path, body) in [
            ("PUT", "/api/v1/memories/\(id)", #"{"content":"d"}"#), ("DELETE", "/api/v1/memories/\(id)", ""),
            ("POST", "/api/v1/memories/bulk", #"[{"title":"b","content":"c"}]"#),
        ] {
            let key = [("Idempotency-Key", "\(method):\(path)")]
            let first = await fixture.send(method, path, headers: key, json: body)
            fixture.clock.advance(seconds: 1)
            let second = await fixture.send(method, path, headers: key, json: body)
            #expect(first.status == 200 && second.status == 200)
            #expect(first.body == second.body)
        }
    }

    @Test("a retried delete by prefix returns the original response, although the prefix no longer matches")
    func retriedPrefixDelete() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(ConditionTests.body)
        let path = "/api/v1/memories/\(id.prefix(9))"
        let key = [("Idempotency-Key", "k")]
        let first = await fixture.send("DELETE", path, headers: key)
        let second = await fixture.send("DELETE", path, headers: key)
        #expect(first.text == #"{"deleted":true}"#)
        #expect(second.status == 200)
        #expect(second.body == first.body)
        #expect(await fixture.send("DELETE", path, headers: [("Idempotency-Key", "k2")]).status == 404)
        #expect(await fixture.send("DELETE", path).status == 404)
    }

    @Test("a repeated Idempotency-Key, If-Match or X-Consistency header returns 400")
    func repeatedHeaders() async throws {
        let fixture = try APIFixture()
        for name in ["Idempotency-Key", "If-Match"] {
            let response = await fixture.send(
                "PUT", "/api/v1/memories/abc", headers: [(name, "\"1\""), (name.lowercased(), "\"2\"")], json: "{}")
            #expect(response.status == 400)
            #expect(response.errorText == "\(name) was sent more than once")
        }
        let read = await fixture.send(
            "GET", "/api/v1/stats", headers: [("X-Consistency", "stale"), ("X-Consistency", "linearizable")])
        #expect(read.status == 400)
    }

    @Test("error responses carry the applied index at which they were decided")
    func refusalIndexes() async throws {
        let fixture = try APIFixture()
        let unknown = "/api/v1/memories/00000000-0000-4000-8000-000000000000"
        #expect(await fixture.send("GET", unknown).headers["x-mneme-applied-index"] == "1")
        #expect(await fixture.send("DELETE", unknown).headers["x-mneme-applied-index"] == "2")
        let id = try await fixture.create(ConditionTests.body)
        let conflict = await fixture.send("DELETE", "/api/v1/memories/\(id)", headers: [("If-Match", "\"9\"")])
        #expect(conflict.status == 409)
        #expect(conflict.headers["x-mneme-applied-index"] == "4")
    }

    @Test(
        "an idempotency key that is not 1 to 128 visible ASCII characters returns 400 with the limit",
        arguments: ["", "a b", "é", "\t", "long"])
    func badKeys(_ key: String) async throws {
        let fixture = try APIFixture()
        let value = key == "long" ? String(repeating: "x", count: 129) : key
        let response = await fixture.send(
            "POST", "/api/v1/memories", headers: [("idempotency-key", value)], json: ConditionTests.body)
        #expect(response.status == 400)
        #expect(response.errorText == "Idempotency-Key must be 1 to 128 visible ASCII characters")
        #expect(fixture.service.submitted.isEmpty)
    }

    @Test("If-Match succeeds with the current version, and otherwise returns 409 with the current row")
    func ifMatch() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(ConditionTests.body)
        let path = "/api/v1/memories/\(id)"
        let passed = await fixture.send("PUT", path, headers: [("If-Match", "\"2\"")], json: #"{"content":"d"}"#)
        #expect(passed.status == 200)
        #expect(passed.headers["etag"] == "\"3\"")
        for (method, body) in [("PUT", #"{"content":"e"}"#), ("DELETE", "")] {
            let refused = await fixture.send(method, path, headers: [("If-Match", "\"2\"")], json: body)
            #expect(refused.status == 409)
            #expect(refused.headers["etag"] == "\"3\"")
            #expect(refused.json["current"]?["content"] == "d")
            #expect(refused.json["current"]?["id"] == .string(id))
            #expect(refused.errorText?.contains("If-Match") == true)
        }
        let any = await fixture.send("PUT", path, headers: [("If-Match", "*")], json: "{}")
        #expect(any.status == 200)
        let current = try #require(any.headers["etag"])
        #expect(await fixture.send("DELETE", path, headers: [("If-Match", current)]).status == 200)
        #expect(await fixture.send("DELETE", path, headers: [("If-Match", "*")]).status == 404)
    }

    @Test(
        "a malformed If-Match returns 400 and names the header",
        arguments: [
            "1", "\"\"", "\"x\"", "W/\"1\"", "\"1\", \"2\"", "\"0\"", "\"-1\"", "\"99999999999999999999999\"", "",
        ])
    func malformedIfMatch(_ value: String) async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(ConditionTests.body)
        for (method, body) in [("PUT", "{}"), ("DELETE", "")] {
            let response = await fixture.send(
                method, "/api/v1/memories/\(id)", headers: [("If-Match", value)], json: body)
            #expect(response.status == 400)
            #expect(response.errorText?.hasPrefix("If-Match must be ") == true)
        }
    }

    @Test("reads are linearizable by default, and stale reads report their age")
    func consistency() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(ConditionTests.body)
        let before = fixture.service.barriers.count
        #expect(before == 0)
        let targets = [
            "/api/v1/memories/\(id)", "/api/v1/memories", "/api/v1/search?q=t", "/api/v1/recall?context=t",
            "/api/v1/stats",
        ]
        for target in targets {
            let plain = await fixture.send("GET", target)
            #expect(plain.headers["x-mneme-applied-index"] == "2")
            #expect(plain.headers["x-mneme-age-ms"] == nil)
            #expect(fixture.service.barriers.last == .linearizable)
            let stale = await fixture.send("GET", target, headers: [("X-Consistency", "stale")])
            #expect(stale.status == 200)
            #expect(stale.headers["x-mneme-age-ms"] == "7")
            #expect(fixture.service.barriers.last == .stale(ageMillisecondsMax: nil))
            let lease = await fixture.send("GET", target, headers: [("X-Consistency", "lease")])
            #expect(lease.status == 200)
            #expect(lease.headers["x-mneme-age-ms"] == nil)
            #expect(fixture.service.barriers.last == .lease)
            let bad = await fixture.send("GET", target, headers: [("X-Consistency", "Eventually")])
            #expect(bad.status == 400)
            #expect(bad.errorText?.hasPrefix("X-Consistency must be linearizable, lease or stale") == true)
        }
    }

    @Test("a stale read that exceeds its staleness bound is refused with its age")
    func boundedStaleness() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(ConditionTests.body)
        let target = "/api/v1/memories/\(id)"
        func read(_ bound: String, _ consistency: String? = "stale") async -> APIResponse {
            var headers = [("X-Max-Staleness-Ms", bound)]
            if let consistency { headers.append(("X-Consistency", consistency)) }
            return await fixture.send("GET", target, headers: headers)
        }
        let fresh = await read("7")
        #expect(fresh.status == 200)
        #expect(fresh.headers["x-mneme-age-ms"] == "7")
        #expect(fixture.service.barriers.last == .stale(ageMillisecondsMax: 7))
        let old = await read("6")
        #expect(old.status == 503)
        #expect(old.headers["x-mneme-age-ms"] == "7")
        #expect(old.headers["retry-after"] == "1")
        #expect(
            old.errorText
                == "this node may be missing writes from the last 7 ms; "
                + "X-Max-Staleness-Ms allows at most 6 ms"
        )
        for bound in ["", "-1", "1.5", "86400001", "+7", "99999999999999999999"] {
            let bad = await read(bound)
            #expect(bad.status == 400)
            #expect(
                bad.errorText?.hasPrefix("X-Max-Staleness-Ms must be a number of milliseconds from 0 to 86400000")
                    == true)
        }
        for consistency in ["linearizable", "lease", nil] {
            let bad = await read("100", consistency)
            #expect(bad.status == 400)
            #expect(bad.errorText?.contains("requires X-Consistency: stale;") == true)
        }
    }

    @Test("a write resolves an id prefix with a linearizable read, and needs no read for a full id")
    func writeResolution() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(ConditionTests.body)
        let stale = [("X-Consistency", "stale")]
        _ = await fixture.send("PUT", "/api/v1/memories/\(id)", headers: stale, json: "{}")
        #expect(fixture.service.barriers.isEmpty)
        _ = await fixture.send("PUT", "/api/v1/memories/\(id.prefix(9))", headers: stale, json: "{}")
        #expect(fixture.service.barriers == [.linearizable])
    }

    static let failures: [(ServiceError, Int, String, Bool)] = [
        (.unavailable(reason: "no leader for 3 s"), 503, "no leader for 3 s", true),
        (.overloaded(reason: "64 MiB wait already"), 503, "64 MiB wait already", true),
        (
            .outcomeUnknown(reason: "no answer within 10000 ms"), 503,
            "outcome unknown: no answer within 10000 ms. The write may or may not have been applied. "
                + "Retrying with the same Idempotency-Key is safe.", false
        ),
        (.tooLarge(bytes: 9, bytesMax: 8), 413, "the command is 9 bytes, the limit for one command is 8 bytes", false),
        (.storage("sqlite says no"), 500, "internal server error", false),
    ]

    @Test("a failed write reports the cause and whether a retry is safe", arguments: failures)
    func writeFailures(_ failure: ServiceError, _ status: Int, _ text: String, _ retry: Bool) async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(ConditionTests.body)
        fixture.service.failSubmits(failure)
        for (method, path, body) in [
            ("POST", "/api/v1/memories", ConditionTests.body), ("PUT", "/api/v1/memories/\(id)", "{}"),
            ("DELETE", "/api/v1/memories/\(id)", ""), ("PUT", "/cluster/v1/registers/r", "v"),
            ("POST", "/api/v1/memories/bulk", "[\(ConditionTests.body)]"),
        ] {
            let response = await fixture.send(method, path, json: body)
            #expect(response.status == status)
            #expect(response.errorText == text)
            #expect(response.headers["retry-after"] == (retry ? "1" : nil))
        }
    }

    @Test("without a leader, linearizable reads return 503 but stale reads and node-local routes work")
    func noLeader() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(ConditionTests.body)
        fixture.service.failBarriers(.unavailable(reason: "no leader"))
        let response = await fixture.send("GET", "/api/v1/memories/\(id)")
        #expect(response.status == 503)
        #expect(response.headers["Retry-After"] == "1")
        #expect(response.errorText == "no leader")
        #expect(
            await fixture.send("GET", "/api/v1/memories/\(id)", headers: [("X-Consistency", "stale")]).status == 200)
        for path in ["/api/v1/health", "/api/v1/capabilities", "/metrics", "/cluster/v1/status", "/cluster/v1/metrics"]
        {
            #expect(await fixture.send("GET", path).status == 200)
        }
    }

    @Test("a storage error during a read returns 500 without revealing the cause")
    func storageFailure() async throws {
        let fixture = try APIFixture()
        fixture.service.failReads(.storage("disk I/O error in /secret/path"))
        for target in ["/api/v1/memories", "/api/v1/stats", "/api/v1/memories/abc", "/api/v1/search?q=a"] {
            let response = await fixture.send("GET", target)
            #expect(response.status == 500)
            #expect(response.text == #"{"error":"internal server error"}"#)
        }
        let health = await fixture.send("GET", "/api/v1/health")
        #expect(health.status == 503)
        #expect(health.json["status"] == "error")
        #expect(health.json["error"] == nil)
        #expect(health.headers["retry-after"] == nil)
    }
}
