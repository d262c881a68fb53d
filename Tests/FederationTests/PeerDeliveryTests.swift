import JSON
/// What one peer makes of the items it is sent, with a peer that is a function.
import MnemeHTTPClient
import NIOCore
import StateMachine
import Synchronization
import Testing

@testable import Federation

@Suite struct PeerDeliveryTests {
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

    private static func delivery(_ post: @escaping PeerDelivery.Post) -> PeerDelivery {
        PeerDelivery(sender: "host:test", post: post, related: { _ in [] })
    }

    @Test(arguments: [400, 409, 413, 422])
    func `an item that is refused for good is parked by name, and all others arrive`(status: Int) async throws {
        let taken = Mutex<Set<String>>([])
        let delivery = Self.delivery { body, _, _ in
            let text = String(decoding: body, as: UTF8.self)
            if text.contains("\"m7\"") { return Self.response(status, "no m7 please") }
            let sent = (0..<600).map { "m\($0)" }.filter { text.contains("\"\($0)\"") }
            taken.withLock { $0.formUnion(sent) }
            return Self.response(200)
        }
        let parked = try await delivery.deliver(Self.items(600))
        #expect(parked.map(\.id) == ["m7"] && parked.first?.reason.contains("no m7 please") == true)
        #expect(taken.withLock { $0.count } == 599)
    }

    @Test func `one text that something on the way forbids does not keep the others back`() async throws {
        let delivery = Self.delivery { body, _, _ in
            String(decoding: body, as: UTF8.self).contains("\"m7\"") ? Self.response(403, "no") : Self.response(200)
        }
        #expect(try await delivery.deliver(Self.items(40)).map(\.id) == ["m7"])
        let closed = Self.delivery { _, _, _ in Self.response(403, "no") }
        await #expect(throws: PeerFailure.self) { try await closed.deliver(Self.items(40)) }
    }

    @Test func `an item whose id is missing from the ids of a response is rejected`() async throws {
        let delivery = Self.delivery { _, _, _ in Self.response(200, #"{"applied":0,"ids":["m0","m2"]}"#) }
        let parked = try await delivery.deliver(Self.items(3))
        #expect(parked.map(\.id) == ["m1"] && parked.allSatisfy { $0.reason.hasPrefix(ParkedItem.rejection) })
    }

    @Test func `the timeout of a push grows until a slow peer can answer`() async throws {
        let client = PeerClient(quorumTimeoutMilliseconds: 1_000) { request async throws(ExchangeError) in
            guard request.timeoutMilliseconds > 20_000 else { throw .timedOut(afterMilliseconds: 0) }
            return Self.response(200)
        }
        var attempts = 1
        // Timeouts are what is counted.
        while attempts < 10, (try? await client.push([], key: nil, itemsCount: 0)) == nil { attempts += 1 }
        #expect(attempts == 4)
    }

    @Test(arguments: ["<html>welcome</html>", "", "{}", "[]"])
    func `the page of another server is no acknowledgement`(body: String) async throws {
        let delivery = Self.delivery { _, _, _ in Self.response(200, body) }
        await #expect(throws: PeerFailure.self) { try await delivery.deliver(Self.items(1)) }
    }

    @Test(arguments: ["9223372036854775807", "-5", "3000000000", "soon", "2"])
    func `a peer cannot ask for a pause that ends everything`(text: String) async throws {
        let delivery = Self.delivery { _, _, _ in Self.response(503, headers: "Retry-After: \(text)\r\n") }
        do {
            _ = try await delivery.deliver(Self.items(1))
            Issue.record("a 503 was taken for an answer")
        } catch {
            #expect((0...60).contains(error.pauseSeconds ?? 0), "\(error.pauseSeconds ?? 0)")
        }
    }

    @Test func `a peer that lacks an archived memory gets it first, and nothing is parked`() async throws {
        let heard = Mutex<[String]>([])
        let archived = Change(number: 1, kind: .archived, id: "m")
        let row = PushItem(.memories, archived, id: "m", json: Array(#"{"id":"m"}"#.utf8))
        let delivery = PeerDelivery(
            sender: "host:test",
            post: { body, _, _ in
                let text = String(decoding: body, as: UTF8.self)
                let isLacking = !text.contains(#""memories":[{"id":"m"}]"#)
                heard.withLock { $0.append(isLacking ? "archive" : "memory and archive") }
                return Self.response(200, #"{"applied":0,"noop":\#(isLacking ? 1 : 0)}"#)
            }, related: { $0.list == .archives ? [row] : [] })
        #expect(try await delivery.deliver([.text(.archives, archived, "m")]).isEmpty)
        #expect(heard.withLock { $0 } == ["archive", "memory and archive"])
    }

    @Test func `who is no longer to tell stops between two pushes`() async throws {
        let count = Mutex(0)
        let delivery = Self.delivery { _, _, _ in
            count.withLock { $0 += 1 }
            withUnsafeCurrentTask { $0?.cancel() }
            return Self.response(200)
        }
        await Task {
            do {
                _ = try await delivery.deliver(Self.items(2_000))
                Issue.record("the delivery was called whole")
            } catch {}
        }.value
        #expect(count.withLock { $0 } == 1)
    }
}
