import JSON
import MnemeHTTPClient
import MnemeStore
import NIOCore
import Synchronization
import Testing

@testable import Federation

/// Delivery of items to one peer, which is simulated by a closure.
@Suite struct PushDeliveryTests {
    private static func response(
        _ status: Int, _ body: String = #"{"applied":0}"#, headers: String = ""
    ) -> HTTPResponse {
        HTTPResponse(
            status: status, head: ByteBuffer(string: "HTTP/1.1 \(status) x\r\n\(headers)\r\n"),
            body: ByteBuffer(string: body))
    }

    private static func items(_ count: Int) -> [PushItem] {
        (0..<count).map { .text(.deletions, Change(number: Int64($0 + 1), kind: .deleted, id: "m\($0)"), "m\($0)") }
    }

    private static func delivery(_ post: @escaping PushDelivery.Post) -> PushDelivery {
        PushDelivery(sender: "host:test", post: post, prerequisites: { _ in [] })
    }

    @Test(arguments: [400, 409, 413, 422])
    func `a permanently rejected item is dead-lettered and all others arrive`(status: Int) async throws {
        let taken = Mutex<Set<String>>([])
        let delivery = Self.delivery { body, _, _ in
            let text = String(decoding: body, as: UTF8.self)
            if text.contains("\"m7\"") { return Self.response(status, "no m7 please") }
            let sent = (0..<600).map { "m\($0)" }.filter { text.contains("\"\($0)\"") }
            taken.withLock { $0.formUnion(sent) }
            return Self.response(200)
        }
        let deadLetters = try await delivery.deliver(Self.items(600))
        #expect(deadLetters.map(\.id) == ["m7"] && deadLetters.first?.reason.contains("no m7 please") == true)
        #expect(taken.withLock { $0.count } == 599)
    }

    @Test func `a 403 for one item does not block the others`() async throws {
        let delivery = Self.delivery { body, _, _ in
            String(decoding: body, as: UTF8.self).contains("\"m7\"") ? Self.response(403, "no") : Self.response(200)
        }
        #expect(try await delivery.deliver(Self.items(40)).map(\.id) == ["m7"])
        let closed = Self.delivery { _, _, _ in Self.response(403, "no") }
        await #expect(throws: PeerFailure.self) { try await closed.deliver(Self.items(40)) }
    }

    @Test func `an item whose id is missing from the ids of a response is rejected`() async throws {
        let delivery = Self.delivery { _, _, _ in Self.response(200, #"{"applied":0,"ids":["m0","m2"]}"#) }
        let deadLetters = try await delivery.deliver(Self.items(3))
        #expect(
            deadLetters.map(\.id) == ["m1"]
                && deadLetters.allSatisfy { $0.reason.hasPrefix(DeadLetter.rejectionPrefix) })
    }

    @Test func `the push timeout grows until a slow peer can respond`() async throws {
        let client = PeerClient(quorumTimeoutMilliseconds: 1_000) { request async throws(ExchangeError) in
            guard request.timeoutMilliseconds > 20_000 else { throw .timedOut(afterMilliseconds: 0) }
            return Self.response(200)
        }
        var attempts = 1
        // The errors are the timeouts that this loop counts.
        while attempts < 10, (try? await client.push([], key: nil, itemsCount: 0)) == nil { attempts += 1 }
        #expect(attempts == 4)
    }

    @Test(arguments: ["<html>welcome</html>", "", "{}", "[]"])
    func `a 200 with an unexpected body is not an acknowledgement`(body: String) async throws {
        let delivery = Self.delivery { _, _, _ in Self.response(200, body) }
        await #expect(throws: PeerFailure.self) { try await delivery.deliver(Self.items(1)) }
    }

    @Test(arguments: ["9223372036854775807", "-5", "3000000000", "soon", "2"])
    func `a peer's Retry-After is limited to 60 seconds`(text: String) async throws {
        let delivery = Self.delivery { _, _, _ in Self.response(503, headers: "Retry-After: \(text)\r\n") }
        do {
            _ = try await delivery.deliver(Self.items(1))
            Issue.record("a 503 was treated as success")
        } catch {
            let delay = PeerReplicator.backoff.nanoseconds(
                afterFailures: 99, retryAfterSeconds: error.retryAfterSeconds)
            #expect(delay <= 60_000_000_000)
        }
    }

    @Test func `a peer that lacks an archived memory gets it first, and nothing is dead-lettered`() async throws {
        let received = Mutex<[String]>([])
        let archived = Change(number: 1, kind: .archived, id: "m")
        let row = PushItem(.memories, archived, id: "m", json: Array(#"{"id":"m"}"#.utf8))
        let delivery = PushDelivery(
            sender: "host:test",
            post: { body, _, _ in
                let text = String(decoding: body, as: UTF8.self)
                let isLacking = !text.contains(#""memories":[{"id":"m"}]"#)
                received.withLock { $0.append(isLacking ? "archive" : "memory and archive") }
                return Self.response(200, #"{"applied":0,"noop":\#(isLacking ? 1 : 0)}"#)
            }, prerequisites: { $0.list == .archives ? [row] : [] })
        #expect(try await delivery.deliver([.text(.archives, archived, "m")]).isEmpty)
        #expect(received.withLock { $0 } == ["archive", "memory and archive"])
    }

    @Test func `a cancelled delivery stops between two pushes`() async throws {
        let count = Mutex(0)
        let delivery = Self.delivery { _, _, _ in
            count.withLock { $0 += 1 }
            withUnsafeCurrentTask { $0?.cancel() }
            return Self.response(200)
        }
        await Task {
            do {
                _ = try await delivery.deliver(Self.items(2_000))
                Issue.record("a cancelled delivery was reported as complete")
            } catch {}
        }.value
        #expect(count.withLock { $0 } == 1)
    }
}
