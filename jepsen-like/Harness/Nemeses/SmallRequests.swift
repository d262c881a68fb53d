import Client
import JSON

/// Sends one kind of small request to each node ten times a second, without waiting for responses, and counts failures.
struct SmallRequests: Sendable {
    private let name: String
    private let failedPercentMax: Int
    /// Yields the time of each request, or nil for one that failed.
    private let sender: Task<[Task<Duration?, Never>], Never>

    init(_ name: String, _ request: ClientRequest, on endpoints: [Endpoint], failedPercentMax: Int = 0) {
        self.name = name
        self.failedPercentMax = failedPercentMax
        sender = Task {
            var attempts: [Task<Duration?, Never>] = []
            repeat {
                attempts += endpoints.map { endpoint in
                    Task { [began = ContinuousClock.now] in
                        await NodeConnection(endpoint).json(request).map { _ in .now - began }
                    }
                }
            } while await pause(.milliseconds(100))
            return attempts
        }
    }

    static func readinessProbes(on endpoints: [Endpoint]) -> SmallRequests {
        SmallRequests(
            "readiness probes", ClientRequest(method: "GET", target: "/readyz?allow_busy=true"), on: endpoints)
    }

    /// Stops sending, and adds the results to those of a fault.
    func finish(evidence: inout JSONObject, failures: inout [String]) async {
        sender.cancel()
        var times: [Duration?] = []
        for attempt in await sender.value { times.append(await attempt.value) }
        let failed = times.count { $0 == nil }
        let longest = times.compactMap(\.self).max() ?? .zero
        evidence[name] = .string("\(times.count - failed) of \(times.count), of up to \(longest.milliseconds) ms")
        if 100 * failed > failedPercentMax * times.count {
            failures.append("\(failed) of \(times.count) \(name) failed")
        }
    }
}
