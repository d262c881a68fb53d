import Foundation
import NIOPosix
import Operations
import Synchronization
import Testing

@testable import Fleet
@testable import HTTPServer
@testable import TestSupport

/// The transport between shards, against listeners on this machine.
struct HTTPFleetTransportTests {
    /// Stands for a socket that does not exist. A closed port could be taken by another test.
    private let closed = 0
    private let transport = HTTPFleetTransport(certificates: nil, loops: MultiThreadedEventLoopGroup.singleton)

    private func send(
        to ports: Int..., target: String = "/x", isRepeatable: Bool = false, downMillisecondsMax: Int? = nil
    ) async throws(ShardFailure) -> ShardResponse {
        var request = ShardRequest(
            method: "POST", target: target, headers: [], body: [1, 2], isRepeatable: isRepeatable)
        // Only these are probed early, which would add a connection in the other tests on a slow machine.
        (request.timeoutMilliseconds, request.isPrompt) = (120_000, isRepeatable && target == "/x")
        request.downMillisecondsMax = downMillisecondsMax
        let absent = "unix:" + NSTemporaryDirectory() + UUID().uuidString
        return try await transport.send(request, to: "s2", at: ports.map { $0 == closed ? absent : "127.0.0.1:\($0)" })
    }

    @Test func `requests in a row share one connection, also after a large or streamed response`() async throws {
        let connections = Mutex(Set<UInt64?>())
        let large = [UInt8](repeating: 7, count: 3 << 20)
        let handler: HTTPServer.Handler = { request in
            connections.withLock { _ = $0.insert(request.client?.number) }
            var response = APIResponse(status: 200, body: request.path == "/large" ? large : request.body)
            if request.path == "/stream" { response.stream = { try await $0.write(large) } }
            return response
        }
        try await withListener(handler: handler) { port, _ in
            #expect(try await send(to: port, target: "/large").body.count == large.count)
            let streamed = try await send(to: port, target: "/stream")
            let count = Atomic(streamed.body.count)
            try await streamed.stream? { count.add($0.count, ordering: .relaxed) }
            #expect(count.load(ordering: .relaxed) == large.count + 2)
            #expect(try await send(to: port).body == [1, 2])
        }
        #expect(connections.withLock { $0.count } == 1)
    }

    @Test func `a write passes over a refused connection and a node of another shard`() async throws {
        let wrong: HTTPServer.Handler = { _ in
            APIResponse(status: 421, headers: APIHeaders([(ShardResponse.wrongNodeHeader, "1")]))
        }
        try await withListener(handler: wrong) { stranger, _ in
            try await withListener(handler: { _ in APIResponse(status: 201) }) { right, _ in
                let response = try await send(to: closed, stranger, right)
                #expect(response.status == 201)
                let failure = await #expect(throws: ShardFailure.self) { try await send(to: closed, stranger) }
                guard case .notSent = failure else { return #expect(failure == .notSent("")) }
            }
        }
    }

    @Test(arguments: [false, true])
    func `only a read is sent again after its connection broke`(isRead: Bool) async throws {
        let repeats = Atomic(0)
        let breaking: HTTPServer.Handler = { _ in
            var response = APIResponse(status: 200)
            response.stream = { _ in throw CancellationError() }
            return response
        }
        let counting: HTTPServer.Handler = { _ in
            repeats.add(1, ordering: .relaxed)
            return APIResponse(status: 200)
        }
        try await withListener(handler: breaking) { first, _ in
            try await withListener(handler: counting) { second, _ in
                do throws(ShardFailure) {
                    _ = try await send(to: first, second, target: ShardCalls.pathPrefix + "x", isRepeatable: isRead)
                    #expect(isRead)
                } catch {
                    if case .broken = error { #expect(!isRead) } else { Issue.record("\(error)") }
                }
            }
        }
        #expect(repeats.load(ordering: .relaxed) == (isRead ? 1 : 0))
    }

    @Test func `an abandoned request closes its connection, so that the owner sees its client leave`() async throws {
        let arrived = Atomic(false)
        let left = Atomic(false)
        let handler: HTTPServer.Handler = { request in
            arrived.store(true, ordering: .relaxed)
            await #expect(throws: Never.self) {
                try await waitUntil("the client leaves") { request.client?.hasLeft == true }
            }
            left.store(true, ordering: .relaxed)
            return APIResponse(status: 200)
        }
        try await withListener(handler: handler) { port, _ in
            let waiting = Task { try await send(to: port) }
            try await waitUntil("the request arrives") { arrived.load(ordering: .relaxed) }
            waiting.cancel()
            await #expect(throws: ShardFailure.self) { try await waiting.value }
            try await waitUntil("the owner notices") { left.load(ordering: .relaxed) }
        }
    }

    @Test func `a paused node holds up one read, and after that no request until it is ready`() async throws {
        let (isPaused, writes) = (Flag(), Counter())
        let pausing: HTTPServer.Handler = { request in
            if request.path == "/write" { writes.value.add(1, ordering: .relaxed) }
            await #expect(throws: Never.self) {
                try await waitUntil("the node resumes") {
                    !isPaused.value.load(ordering: .relaxed) || request.client?.hasLeft == true
                }
            }
            return APIResponse(status: 200)
        }
        try await withListener(handler: pausing) { first, _ in
            try await withListener(handler: { _ in APIResponse(status: 201) }) { second, _ in
                defer { isPaused.value.store(false, ordering: .relaxed) }
                #expect(try await send(to: first, second, isRepeatable: true).status == 201)
                #expect(try await send(to: first, second, target: "/write").status == 201)
                #expect(writes.value.load(ordering: .relaxed) == 0)
                let failure = await #expect(throws: ShardFailure.self) {
                    try await send(to: first, isRepeatable: true, downMillisecondsMax: 0)
                }
                #expect(failure == .notSent("127.0.0.1:\(first): it does not answer, or has no leader"))
                isPaused.value.store(false, ordering: .relaxed)
                try await waitUntil("the node is asked again") {
                    do {
                        return try await send(to: first, isRepeatable: true, downMillisecondsMax: 0).status == 200
                    } catch {
                        return false
                    }
                }
            }
        }
    }

    @Test func `a read waits for a slow node that is ready, and leaves one that has no leader`() async throws {
        let probes = Counter()
        let slow: HTTPServer.Handler = { request in
            guard request.path != "/readyz" else {
                probes.value.add(1, ordering: .relaxed)
                return APIResponse(status: 200)
            }
            await #expect(throws: Never.self) {
                try await waitUntil("the node is probed twice") { probes.value.load(ordering: .relaxed) >= 2 }
            }
            return APIResponse(status: 200)
        }
        let cutOff: HTTPServer.Handler = { request in
            await #expect(throws: Never.self) {
                try await waitUntil("the client leaves") {
                    request.path == "/readyz" || request.client?.hasLeft == true
                }
            }
            return APIResponse(status: 503)
        }
        try await withListener(handler: cutOff) { first, _ in
            try await withListener(handler: slow) { second, _ in
                let response = try await send(to: first, second, isRepeatable: true)
                #expect(response.status == 200)
            }
        }
    }

    @Test func `an address that has failed is tried last`() {
        let health = NodeHealth()
        #expect(health.best(of: ["a", "b", "c"]) == "a")
        health.noteFailure(of: "a")
        #expect(health.best(of: ["a", "b", "c"]) == "b" && health.best(of: ["a"]) == "a")
    }

    @Test func `each shard has a bound of its own, which watches do not use up`() {
        func lane(_ shard: String, call: String, isPrompt: Bool = true) -> ShardConnections.Lane {
            var request = ShardRequest(method: "POST", target: call, headers: [], body: [], isRepeatable: true)
            request.isPrompt = isPrompt
            return ShardConnections.Lane(request, to: shard)
        }
        let pool = ShardConnections()
        let watch = lane("s2", call: "changes", isPrompt: false)
        #expect((0...ShardConnections.requestsMax).count { _ in pool.admit(to: watch) } == ShardConnections.requestsMax)
        #expect(pool.admit(to: lane("s3", call: "changes", isPrompt: false)))
        #expect(
            pool.admit(to: lane("s2", call: "list")) && pool.admit(to: lane("s2", call: "settings", isPrompt: false)))
        pool.leave(watch)
        #expect(pool.admit(to: watch) && !pool.admit(to: watch))
    }

    private final class Flag: Sendable { let value = Atomic(true) }
    private final class Counter: Sendable { let value = Atomic(0) }
}
