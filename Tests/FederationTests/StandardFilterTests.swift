import MnemeHTTPClient
import NIOCore
import StateMachine
import Synchronization
import Testing

@testable import Federation
@testable import TestSupport

/// Whether a standard of 2020 is resent in 2022 to a peer, which is simulated by a closure.
@Suite struct StandardFilterTests {
    /// - Parameter status: The status for a request's method and number.
    private func isSent(
        besideStandardOf year: Int = 2021, origin: String? = nil,
        status: @escaping @Sendable (String, Int) -> Int = { _, _ in 200 }
    ) async throws -> Bool {
        let count = Atomic(0)
        let hasArrived = Mutex(false)
        let client = PeerClient(quorumTimeoutMilliseconds: 1_000) { request in
            let code = status(request.method, count.add(1, ordering: .relaxed).oldValue)
            if code == 200, String(decoding: request.body, as: UTF8.self).contains("namespace_meta") {
                hasArrived.withLock { $0 = true }
            }
            let body = """
                {"applied":0,"memories":[],"standard_id":"theirs","memory":{"created_at":"\(year)-01-01T00:00:00Z"}}
                """
            return HTTPResponse(
                status: code, head: ByteBuffer(string: "HTTP/1.1 \(code) x\r\n\r\n"),
                body: ByteBuffer(string: code == 200 ? body : "no"))
        }
        let now = try #require(Timestamp.parse("2022-01-01T00:00:00Z"))
        let fixture = try APIFixture()
        var planner = PushPlanner(
            PeerContext(
                address: "http://peer", client: client, sender: "host:test", service: fixture.service, storeID: { nil },
                nowNanoseconds: { now }))
        var change = Change(number: 1, kind: .standardSet, id: "ops")
        change.origin = origin
        let item = PushItem.text(.standards, change, "ops").resent(from: Timestamp.parse("2020-01-01T00:00:00Z"))
        for attemptsLeft in (0..<10).reversed() {
            do {
                _ = try await planner.send([item])
                break
            } catch {
                if attemptsLeft == 0 { throw error }
            }
        }
        return hasArrived.withLock { $0 }
    }

    @Test(arguments: [(2019, true), (2021, false), (2099, true)])
    func `only a later standard is kept, unless its date is in the future`(year: Int, expected: Bool) async throws {
        #expect(try await isSent(besideStandardOf: year) == expected)
    }

    @Test(arguments: [401, 404, 500, 503])
    func `a peer that accepts only pushes gets the standard`(status: Int) async throws {
        #expect(try await isSent { method, _ in method == "GET" ? status : 200 })
    }

    @Test func `a later standard is kept after a failed read or an outage`() async throws {
        #expect(try await !isSent { _, number in number == 1 ? 500 : 200 })
        #expect(try await !isSent { _, number in number < 12 ? 503 : 200 })
    }

    @Test func `a rate limit of one request for each attempt does not stop the delivery`() async throws {
        #expect(try await isSent(besideStandardOf: 2019) { _, number in number % 2 == 1 ? 429 : 200 })
    }

    @Test func `a legacy node gets no recent standard of a third store`() async throws {
        #expect(try await !isSent(besideStandardOf: 2019, origin: "http://third"))
    }
}
