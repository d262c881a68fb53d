import Client
import JSON

/// Sends one kind of small request to each node ten times a second, without waiting for responses, and records the
/// failures.
struct SmallRequests: Sendable {
    private struct Attempt: Sendable {
        var node: String
        /// The time from the first attempt to the start of this one.
        var start: Duration
        var duration: Duration
        var error: String?

        var text: String {
            "on \(node) at \(start.milliseconds) ms, after \(duration.milliseconds) ms\(error.map { ": \($0)" } ?? "")"
        }

        var json: JSONValue {
            [
                "node": .string(node), "at_ms": .integer(start.milliseconds),
                "took_ms": .integer(duration.milliseconds), "error": .nullable(error),
            ]
        }
    }

    /// A node's name and its HTTP endpoint.
    typealias Target = (name: String, endpoint: Endpoint)

    private let name: String
    private let failedPercentMax: Int
    private let sender: Task<[Task<Attempt, Never>], Never>

    init(_ name: String, _ request: ClientRequest, on targets: [Target], failedPercentMax: Int = 0) {
        self.name = name
        self.failedPercentMax = failedPercentMax
        sender = Task { [origin = ContinuousClock.now] in
            var attempts: [Task<Attempt, Never>] = []
            repeat {
                attempts += targets.map { target in
                    Task { [began = ContinuousClock.now] in
                        let error = await Self.failure(of: request, on: target.endpoint)
                        return Attempt(node: target.name, start: began - origin, duration: .now - began, error: error)
                    }
                }
            } while await pause(.milliseconds(100))
            return attempts
        }
    }

    static func readinessProbes(on targets: [Target]) -> SmallRequests {
        SmallRequests("readiness probes", ClientRequest(method: "GET", target: "/readyz?allow_busy=true"), on: targets)
    }

    private static func failure(of request: ClientRequest, on endpoint: Endpoint) async -> String? {
        do {
            let response = try await NodeConnection(endpoint).send(request, within: ServiceMonitor.patience)
            return response.status < 300 ? nil : "\(response.status) \(response.bodyText.prefix(200))"
        } catch {
            return "\(error)"
        }
    }

    /// Stops sending, and adds the results to those of a fault.
    func finish(evidence: inout JSONObject, failures: inout [String]) async {
        sender.cancel()
        var attempts: [Attempt] = []
        for attempt in await sender.value { attempts.append(await attempt.value) }
        let failed = attempts.filter { $0.error != nil }
        let slowest = attempts.filter { $0.error == nil }.max { $0.duration < $1.duration }
        let summary = "\(attempts.count - failed.count) of \(attempts.count)"
        evidence[name] = .string(summary + (slowest.map { ", the slowest \($0.text)" } ?? ""))
        guard let first = failed.first else { return }
        evidence["failed \(name)"] = .array(failed.map(\.json))
        if 100 * failed.count > failedPercentMax * attempts.count {
            failures.append("\(failed.count) of \(attempts.count) \(name) failed, the first \(first.text)")
        }
    }
}

extension TestBed {
    func targets(_ nodes: [Int]) -> [SmallRequests.Target] {
        nodes.map { (database.name(of: $0), database.endpoint(of: $0)) }
    }
}
