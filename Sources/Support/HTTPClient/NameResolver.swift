import Foundation
import MnemeThreads
import NIOCore
import Synchronization

/// Resolves the host names of all outgoing connections.
///
/// **One name never delays another.** The system's resolver blocks, and cannot be interrupted, so each name that is being
/// looked up has a thread of its own, and never more than one. NIO's resolver has a single queue for all names.
package final class NameResolver: Sendable {
    /// A blocking lookup that returns the addresses of a name with port 0, in the order in which to try them.
    package typealias Lookup = @Sendable (String) throws -> [SocketAddress]

    package struct Failure: Error, CustomStringConvertible {
        package var description: String
    }

    private struct State {
        /// The waiters of each running lookup.
        var running: [String: [Int: EventLoopPromise<[SocketAddress]>]] = [:]
        /// The results that came after all their waiters had given up. A retry thus gets past a slow name server.
        var unclaimed: [String: (addresses: [SocketAddress], expiry: NIODeadline)] = [:]
        var waiterCount = 0
    }

    package static let shared = NameResolver(lookup: systemAddresses)
    private static let unclaimedLifetime = TimeAmount.seconds(30)

    private let lookup: Lookup
    private let startThread: SystemThread.Start
    private let state = Mutex(State())

    package init(lookup: @escaping Lookup, startThread: @escaping SystemThread.Start = SystemThread.start) {
        self.lookup = lookup
        self.startThread = startThread
    }

    /// Returns the addresses of a name. The lookup goes on after the timeout, and a later call can use its result.
    /// - Parameter runningMax: With this many lookups running, no further one begins. Callers whose names come from
    ///   users give a lower number, so that those names cannot take all threads.
    package func addresses(
        of host: String, on loop: any EventLoop, within timeout: TimeAmount, runningMax: Int = 512
    ) -> EventLoopFuture<[SocketAddress]> {
        let promise = loop.makePromise(of: [SocketAddress].self)
        let (waiter, known) = state.withLock { state -> (Int, Result<[SocketAddress], Failure>?) in
            if let late = state.unclaimed.removeValue(forKey: host), .now() < late.expiry {
                return (0, .success(late.addresses))
            }
            if state.running[host] == nil {
                guard state.running.count < runningMax else {
                    let text = "cannot look up '\(host)' while the lookups of \(state.running.count) other names hang"
                    return (0, .failure(Failure(description: text)))
                }
                do { try startThread("mneme-lookup") { self.run(host) } } catch {
                    return (0, .failure(Failure(description: "cannot look up '\(host)': \(error)")))
                }
            }
            state.waiterCount += 1
            state.running[host, default: [:]][state.waiterCount] = promise
            return (state.waiterCount, nil)
        }
        if let known {
            promise.completeWith(known.mapError { $0 })
            return promise.futureResult
        }
        let timer = loop.scheduleTask(in: timeout) {}
        promise.futureResult.whenComplete { _ in timer.cancel() }
        // The timer also ends when its loop shuts down, after which the lookup's thread must not use the promise.
        timer.futureResult.whenComplete { [self] _ in
            let text = "the lookup of the name '\(host)' takes longer than \(timeout.nanoseconds / 1_000_000) ms"
            state.withLock { $0.running[host]?.removeValue(forKey: waiter) }?.fail(Failure(description: text))
        }
        return promise.futureResult
    }

    private func run(_ host: String) {
        let result = Result { try lookup(host) }
        let waiters = state.withLock { state in
            let waiters = state.running.removeValue(forKey: host) ?? [:]
            if waiters.isEmpty, case .success(let addresses) = result {
                state.unclaimed = state.unclaimed.filter { .now() < $0.value.expiry }
                state.unclaimed[host] = (addresses, .now() + Self.unclaimedLifetime)
            }
            return waiters
        }
        for promise in waiters.values { promise.completeWith(result) }
    }

    @Sendable private static func systemAddresses(of host: String) throws -> [SocketAddress] {
        var hints = addrinfo()
        hints.ai_family = AF_UNSPEC
        hints.ai_socktype = CInt(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(host, nil, &hints, &list)
        guard code == 0, let list else {
            throw Failure(description: "the name '\(host)' does not resolve (\(String(cString: gai_strerror(code))))")
        }
        defer { freeaddrinfo(list) }
        return sequence(first: list, next: \.pointee.ai_next).compactMap { entry in
            guard let address = UnsafeRawPointer(entry.pointee.ai_addr) else { return nil }
            switch entry.pointee.ai_family {
            case AF_INET: return SocketAddress(address.load(as: sockaddr_in.self), host: host)
            case AF_INET6: return SocketAddress(address.load(as: sockaddr_in6.self), host: host)
            default: return nil
            }
        }
    }
}
