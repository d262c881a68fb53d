import Client
import JSON
import Synchronization

/// Detects stale reads by continuously incrementing one register (a small value stored under a key) and reading it
/// through every node.
///
/// There is one writer. A linearizable read that begins after value n was acknowledged or read must return at least n,
/// and at most the last value whose write had begun when the read ended (Herlihy and Wing, 1990). A read that returns a
/// wrong value is never retried, since that would hide the violation.
final class RegisterMonitor: Sendable {
    private struct State {
        var attempted: UInt64 = 0
        /// The highest value that was acknowledged, or returned by a read that has ended.
        var known: UInt64 = 0
        var reads = 0
        var longest: Duration = .zero
        var violations: [String] = []
    }
    private static let violationsMax = 100
    private static let target = "/cluster/v1/registers/drill-counter"

    private let state = Mutex(State())
    private let endpoints: [Endpoint]
    private let nodes: NodeRotation

    init(endpoints: [Endpoint], nodes: NodeRotation) {
        self.endpoints = endpoints
        self.nodes = nodes
    }

    var reads: Int { state.withLock { $0.reads } }
    var writes: UInt64 { state.withLock { $0.attempted } }
    var violations: [String] { state.withLock { $0.violations } }
    /// Returns the highest read latency since the previous call.
    func takeLongest() -> Duration {
        state.withLock { state in
            defer { state.longest = .zero }
            return state.longest
        }
    }

    /// Increments the register until `stop` is set.
    func write(until stop: StopFlag) async {
        let client = client()
        while !stop.isSet, !Task.isCancelled {
            let value = state.withLock { state in
                state.attempted += 1
                return state.attempted
            }
            let request = ClientRequest(
                method: "PUT", target: Self.target, body: Array("\(value)".utf8),
                idempotencyKey: IdempotencyKey.random())
            do throws(ClientError) {
                let result = try await client.send(request, first: nodes.index(forTurn: Int(clamping: value)))
                guard result.response.status == 200 else {
                    recordViolation(
                        "WRITE REFUSED: value \(value): \(result.response.status) \(result.response.bodyText)")
                    return
                }
                state.withLock { $0.known = max($0.known, value) }
            } catch {
                if !stop.isSet, !Task.isCancelled { recordViolation("WRITE FAILED: value \(value): \(error)") }
                return
            }
        }
    }

    /// Reads the register through each node in turn until `stop` is set.
    func read(_ number: Int, until stop: StopFlag) async {
        let client = client()
        var turn = number
        while !stop.isSet, !Task.isCancelled {
            turn += 1
            await readOnce(client, nodeIndex: nodes.index(forTurn: turn), stop)
        }
    }

    private func readOnce(_ client: MemoryClient, nodeIndex: Int, _ stop: StopFlag) async {
        let begun = ContinuousClock().now
        let lowest = state.withLock { $0.known }
        let request = ClientRequest(
            method: "GET", target: Self.target,
            headers: [ClientRequest.Header("X-Consistency", ReadLevel.linearizable.rawValue)])
        do throws(ClientError) {
            let result = try await client.send(request, first: nodeIndex)
            let found: UInt64? = result.response.status == 404 ? 0 : UInt64(result.response.bodyText)
            let took = ContinuousClock().now - begun
            let violation = state.withLock { state -> String? in
                state.reads += 1
                state.longest = max(state.longest, took)
                guard let found, result.response.status == 200 || result.response.status == 404 else {
                    return "READ REFUSED: \(result.response.status) \(result.response.bodyText)"
                }
                let highest = state.attempted
                state.known = max(state.known, found)
                if found < lowest {
                    return
                        """
                        STALE READ: got \(found) from \(result.endpoint), but \(lowest) had already been acknowledged \
                        or read
                        """
                }
                return found > highest
                    ? "READ OF THE FUTURE: got \(found), but the highest value sent was \(highest)" : nil
            }
            if let violation { recordViolation(violation) }
        } catch {
            // A read that is interrupted by the end of the drill is not a failure.
            if !stop.isSet, !Task.isCancelled { recordViolation("READ FAILED: \(error)") }
        }
    }

    private func recordViolation(_ text: String) {
        state.withLock { if $0.violations.count < Self.violationsMax { $0.violations.append(text) } }
    }

    private func client() -> MemoryClient {
        MemoryClient(
            endpoints: endpoints,
            options: ClientOptions(
                agentID: "mneme-drill", attemptTimeoutMilliseconds: 5_000, callTimeoutMilliseconds: 30_000,
                roundPauseMilliseconds: 10, givesUpWhenNobodyListens: false))
    }
}

/// The indexes in `ClusterLayout.members` of the currently active nodes. Load is distributed over them round-robin.
final class NodeRotation: Sendable {
    private let indexes: Mutex<[Int]>

    /// - Parameter indexes: Must not be empty.
    init(_ indexes: [Int]) {
        precondition(!indexes.isEmpty, "at least one node must be active")
        self.indexes = Mutex(indexes)
    }

    var current: [Int] { indexes.withLock { $0 } }
    func index(forTurn turn: Int) -> Int { indexes.withLock { $0[turn % $0.count] } }
    func add(_ index: Int) { indexes.withLock { $0.append(index) } }
    /// Removes a node from the rotation, unless it is the only one left.
    func remove(_ index: Int) {
        indexes.withLock { remaining in
            if remaining.count > 1 { remaining.removeAll { $0 == index } }
        }
    }
}
