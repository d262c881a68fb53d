import Foundation
import MnemeHTTPClient
import MnemeThreads
import NIOCore
import NIOPosix
import Synchronization
import Testing

/// One name never delays another, and a connection's time begins after its lookup.
@Suite(.timeLimit(.minutes(1))) struct NameResolverTests {
    /// Lookups of names that begin with `slow` wait for `release`.
    private final class Names: Sendable {
        let asked = Mutex([String]())
        let release = DispatchSemaphore(value: 0)

        func lookUp(_ host: String) throws -> [SocketAddress] {
            asked.withLock { $0.append(host) }
            if host.hasPrefix("slow") { release.wait() }
            return [try SocketAddress(ipAddress: "127.0.0.1", port: 0)]
        }
    }

    private let loop = MultiThreadedEventLoopGroup.singleton.any()
    private let names = Names()
    private let resolver: NameResolver

    init() { resolver = NameResolver { [names] in try names.lookUp($0) } }

    @Test func `slow names delay no other, and each has one lookup`() async throws {
        let waiting = (0..<40).map { resolver.addresses(of: "slow\($0 % 20)", on: loop, within: .hours(1)) }
        #expect(try await resolver.addresses(of: "quick", on: loop, within: .hours(1)).get().count == 1)
        for _ in 0..<20 { names.release.signal() }
        for lookup in waiting { #expect(try await lookup.get().count == 1) }
        #expect(names.asked.withLock { $0.count } == 21)
    }

    @Test func `a slow lookup is named, and a retry gets its result`() async throws {
        let failure = await #expect(throws: NameResolver.Failure.self) {
            try await resolver.addresses(of: "slow", on: loop, within: .milliseconds(1)).get()
        }
        #expect(failure?.description == "the lookup of the name 'slow' takes longer than 1 ms")
        names.release.signal()
        try await Task.sleep(for: .milliseconds(50))
        #expect(try await resolver.addresses(of: "slow", on: loop, within: .seconds(30)).get().count == 1)
        #expect(names.asked.withLock { $0 } == ["slow"])
    }

    @Test func `a thread that cannot start fails only that lookup`() async throws {
        let isAtLimit = Mutex(true)
        let resolver = NameResolver { [names] in
            try names.lookUp($0)
        } startThread: { (name, body) throws(ThreadStartError) in
            if isAtLimit.withLock({ $0 }) { throw ThreadStartError(name: name, errorNumber: EAGAIN) }
            try SystemThread.start(name, body)
        }
        let failure = await #expect(throws: NameResolver.Failure.self) {
            try await resolver.addresses(of: "quick", on: loop, within: .seconds(30)).get()
        }
        #expect(failure?.description.hasPrefix("cannot look up 'quick': cannot start the thread") == true)
        isAtLimit.withLock { $0 = false }
        #expect(try await resolver.addresses(of: "quick", on: loop, within: .seconds(30)).get().count == 1)
    }

    @Test func `the time for connecting begins after the lookup`() async throws {
        let server = try await ServerBootstrap(group: loop).bind(host: "127.0.0.1", port: 0).get()
        defer { server.close(promise: nil) }
        let port = try #require(server.localAddress?.port)
        let connecting = resolver.connect(host: "slow", port: port, on: loop, lookupTimeout: .hours(1)) { [loop] in
            ClientBootstrap(group: loop).connectTimeout(.milliseconds(500))
        }
        try await Task.sleep(for: .milliseconds(600))
        names.release.signal()
        let channel = try await connecting.get()
        #expect(channel.remoteAddress?.port == port)
        try await channel.close()
    }

    @Test func `the system's resolver finds this machine`() async throws {
        let found = try await NameResolver.shared.addresses(of: "localhost", on: loop, within: .seconds(30)).get()
        #expect(found.contains { $0.ipAddress == "127.0.0.1" })
    }
}
