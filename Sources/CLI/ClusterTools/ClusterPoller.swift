import Client
import Posix

/// Polls the nodes until their status meets a condition or a deadline passes.
///
/// The nodes are separate processes and offer no event to wait for, so each is polled every `pollInterval`.
public struct ClusterPoller: Sendable {
    /// 20 ms is much shorter than an election and puts no noticeable load on a node.
    public static let pollInterval = Duration.milliseconds(20)

    public let client: MemoryClient

    /// Polls nodes that this program has started.
    public init(endpoints: [Endpoint]) { self.init(MemoryClient(endpoints: endpoints)) }

    /// Polls the nodes of a client, with its key.
    public init(_ other: MemoryClient) {
        let limits = HTTPConnection.Limits(connectTimeoutMilliseconds: 1000)
        var options = ClientOptions(attemptTimeoutMilliseconds: 2000, callTimeoutMilliseconds: 2000, limits: limits)
        options.useKey(of: other.options)
        client = MemoryClient(endpoints: other.endpoints, options: options)
    }

    /// One node's status, or the reason why it is unavailable.
    public enum PollResult: Sendable {
        case reachable(NodeReport)
        case unreachable(String)
        /// The node is running but denied the status request (401, 403 or 429).
        case denied(String)

        var isDenied: Bool { if case .denied = self { true } else { false } }

        public var report: NodeReport? {
            if case .reachable(let report) = self { return report }
            return nil
        }
    }

    /// Requests the status of all nodes concurrently. The results are in endpoint order.
    public func poll() async -> [PollResult] {
        await withTaskGroup(of: (Int, PollResult).self) { group in
            for index in client.endpoints.indices {
                group.addTask { (index, await self.poll(at: index)) }
            }
            var results = [PollResult](repeating: .unreachable("not asked"), count: client.endpoints.count)
            for await (index, result) in group { results[index] = result }
            return results
        }
    }

    /// Requests the status of the node with this endpoint index.
    public func poll(at index: Int) async -> PollResult {
        do throws(ClientError) {
            return .reachable(try await client.status(of: index))
        } catch {
            if case .refused(_, let status, let message) = error, [401, 403, 429].contains(status) {
                return .denied(message)
            }
            return .unreachable(ClusterPoller.reason(error))
        }
    }

    /// Returns the error text without the endpoint, which the caller already shows.
    private static func reason(_ error: ClientError) -> String {
        if case .allEndpointsFailed(let failures, _) = error, let first = failures.first { return first.reason }
        return error.description
    }

    /// Polls until `isReached` returns true.
    /// - Parameter abort: Returns a reason to stop waiting early, such as a child process that exited.
    /// - Throws: `ToolError` with the awaited condition, the time limit and the last status of each node.
    public func wait(
        for condition: String, within limit: Duration, abort: @Sendable () -> String? = { nil },
        until isReached: @Sendable ([PollResult]) -> Bool
    ) async throws(ToolError) -> [PollResult] {
        let clock = ContinuousClock()
        let deadline = clock.now + limit
        while true {
            let results = await poll()
            if isReached(results) { return results }
            if let reason = abort() { throw ToolError(reason) }
            guard clock.now < deadline else {
                throw ToolError(
                    "timed out after \(limit.milliseconds) ms waiting for: \(condition); last status: \(summary(results))"
                )
            }
            try await pause()
        }
    }

    /// Sleeps for one `pollInterval`, and throws if the task is cancelled.
    package func pause() async throws(ToolError) {
        do {
            try await Task.sleep(for: ClusterPoller.pollInterval)
        } catch {
            throw ToolError("interrupted")
        }
    }

    private func summary(_ results: [PollResult]) -> String {
        zip(client.endpoints, results).map { endpoint, result in
            switch result {
            case .reachable(let report):
                "\(endpoint) \(report.role) term \(report.term) applied \(report.appliedIndex)/\(report.commitIndex)"
            case .unreachable(let reason), .denied(let reason): "\(endpoint) \(reason)"
            }
        }.joined(separator: "; ")
    }

    /// Returns the index of the node that reports itself as leader. If several do, the one with the highest term wins.
    public static func leader(_ results: [PollResult]) -> Int? {
        results.indices
            .filter { results[$0].report?.role == "leader" }
            .max { (results[$0].report?.term ?? 0) < (results[$1].report?.term ?? 0) }
    }

    /// Returns whether all nodes responded and one of them is the leader.
    public static func isHealthy(_ results: [PollResult]) -> Bool {
        results.allSatisfy { $0.report != nil } && leader(results) != nil
    }
}
