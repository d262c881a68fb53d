import MnemeHTTPClient
import Operations
import Synchronization

/// The connections from one node to other shards: how many are in use, and which are idle.
///
/// Each shard has its own bound, so one that has stopped answering cannot use up what the others need.
final class ShardConnections: Sendable {
    /// The requests that share one bound. Those that may wait long have their own, so that they cannot crowd out others.
    struct Lane: Hashable {
        private static let shortMillisecondsMax = 25_000

        let destination: String
        let isLong: Bool
        /// The path of a call that is not prompt, such as the long poll of a watch.
        let call: String?

        init(_ request: ShardRequest, to destination: String) {
            self.destination = destination
            isLong = request.timeoutMilliseconds > Self.shortMillisecondsMax
            call = request.isPrompt ? nil : request.target
        }
    }

    private struct State {
        var requests: [Lane: Int] = [:]
        /// The idle connections of each address, oldest first.
        var idle: [String: [(connection: HTTPConnection, since: ContinuousClock.Instant)]] = [:]
        var idleCount = 0
        var lastSweep = ContinuousClock.now
    }

    static let requestsMax = 1_024
    /// The idle connections to all other shards together. Further ones are closed.
    private static let idleMax = 512
    /// Far less than a node's idle timeout, so that a write is not sent on a connection that is about to be closed.
    private static let idleTimeMax = Duration.seconds(30)

    private let state = Mutex(State())

    /// Counts a request, unless its lane is full.
    func admit(to lane: Lane) -> Bool {
        state.withLock { state in
            Self.sweep(&state)
            guard state.requests[lane, default: 0] < Self.requestsMax else { return false }
            state.requests[lane, default: 0] += 1
            return true
        }
    }

    func leave(_ lane: Lane) {
        state.withLock { state in state.requests[lane] = state.requests[lane].flatMap { $0 > 1 ? $0 - 1 : nil } }
    }

    func takeConnection(to address: String) -> HTTPConnection? {
        state.withLock { state in
            while let last = state.idle[address]?.popLast() {
                state.idleCount -= 1
                if last.connection.isActive { return last.connection }
            }
            return nil
        }
    }

    func keep(_ connection: HTTPConnection, to address: String) {
        state.withLock { state in
            guard state.idleCount < Self.idleMax else { return connection.close() }
            state.idle[address, default: []].append((connection, .now))
            state.idleCount += 1
        }
    }

    /// Closes old idle connections, at most once a second.
    private static func sweep(_ state: inout State) {
        let now = ContinuousClock.now
        guard now - state.lastSweep > .seconds(1) else { return }
        state.lastSweep = now
        for (address, kept) in state.idle {
            let old = kept.prefix { now - $0.since > idleTimeMax }
            for entry in old { entry.connection.close() }
            state.idleCount -= old.count
            state.idle[address] = old.count == kept.count ? nil : Array(kept.dropFirst(old.count))
        }
    }
}
