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
        to ports: Int..., target: String = "/x", isRepeatable: Bool = false, within milliseconds: Int = 120_000
    ) async throws(ShardFailure) -> ShardResponse {
        var request = ShardRequest(
            method: "POST", target: target, headers: [], body: [1, 2], isRepeatable: isRepeatable)
        (request.timeoutMilliseconds, request.isPrompt) = (milliseconds, true)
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

    @Test func `a read leaves a node that does not answer, and asks the next`() async throws {
        let paused: HTTPServer.Handler = { request in
            await #expect(throws: Never.self) {
                try await waitUntil("the client leaves") { request.client?.hasLeft == true }
            }
            return APIResponse(status: 500)
        }
        try await withListener(handler: paused) { first, _ in
            try await withListener(handler: { _ in APIResponse(status: 200) }) { second, _ in
                // On a busy machine the second node may miss its share of the time too. A new transport avoids neither.
                try await waitUntil("the second node answers") {
                    do {
                        return try await Self().send(to: first, second, isRepeatable: true, within: 600).status == 200
                    } catch { return false }
                }
            }
        }
    }

    @Test func `an address that has failed is tried last`() {
        let pool = ShardConnections()
        pool.avoid("a")
        #expect(pool.ordered(["a", "b", "c"]) == ["b", "c", "a"])
    }

    @Test func `each shard has a bound of its own`() {
        let pool = ShardConnections()
        let paused = ShardConnections.Lane(destination: "s2", isLong: false)
        #expect(
            (0...ShardConnections.requestsMax).count { _ in pool.admit(to: paused) } == ShardConnections.requestsMax)
        #expect(pool.admit(to: .init(destination: "s3", isLong: false)))
        pool.leave(paused)
        #expect(pool.admit(to: paused) && !pool.admit(to: paused))
    }
}
