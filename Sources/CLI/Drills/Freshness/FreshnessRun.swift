import Client
import ClusterTools
import JSON
import Posix

/// Checks freshness: a recall through one node must immediately see what was stored, changed or deleted through
/// another.
///
/// It runs against real processes in the drill and against in-process nodes in tests. It first waits until every node
/// accepts all command types, so that a cluster that is still starting raises no false alarm.
public struct FreshnessRun: Sendable {
    /// The size, seed and read consistency of the workload.
    public struct Options: Hashable, Sendable {
        public var rounds: Int
        public var clients: Int
        /// The seed determines the clients' random choices, but not how their requests interleave.
        public var seed: UInt64
        /// The consistency level of the recalls. Levels weaker than linearizable are used to show that the run detects
        /// stale results.
        public var consistency: ReadLevel
        /// They have the key for the nodes.
        public var client = ClientOptions()
        public init(rounds: Int, clients: Int, seed: UInt64, consistency: ReadLevel = .linearizable) {
            self.rounds = rounds
            self.clients = clients
            self.seed = seed
            self.consistency = consistency
        }
    }
    /// A progress notification sent while the run is under way.
    public enum Event: Sendable {
        /// This many rounds have finished.
        case round(Int)
        /// A fault was found; the text describes it.
        case fault(String)
    }
    private static let readyLimit = Duration.seconds(30)
    /// A full-length ID that no memory has.
    private static let unusedID = "00000000-0000-4000-8000-000000000000"

    private let endpoints: [Endpoint]
    private let options: Options

    /// - Parameter endpoints: At least two nodes of one cluster that no other client writes to.
    public init(endpoints: [Endpoint], options: Options) {
        precondition(endpoints.count >= 2, "a freshness run needs at least two nodes: one to write and one to recall")
        precondition(options.clients >= 1, "a freshness run needs at least one client")
        self.endpoints = endpoints
        self.options = options
    }

    /// Runs until all rounds are done or the task is cancelled.
    /// - Throws: If the cluster does not become ready in time.
    public func run(
        observe: @escaping @Sendable (Event) -> Void = { _ in }
    ) async throws(ToolError) -> FreshnessReport {
        var report = FreshnessReport()
        report.seed = options.seed
        report.roundsPlanned = options.rounds
        report.embeds = try await waitUntilReady()
        let ledger = FreshnessLedger(report, observe: observe)
        let begun = ContinuousClock.now
        await withTaskGroup(of: Void.self) { group in
            for number in 0..<options.clients {
                let share = options.rounds / options.clients + (number < options.rounds % options.clients ? 1 : 0)
                let embeds = report.embeds
                group.addTask {
                    var client = FreshnessClient(
                        number: number, connection: makeConnection(), ledger: ledger, embeds: embeds, seed: options.seed
                    )
                    await client.run(rounds: share)
                }
            }
        }
        report = ledger.report
        report.seconds = Double((ContinuousClock.now - begun).milliseconds) / 1_000
        return report
    }

    private func makeConnection() -> FreshnessConnection {
        var client = options.client
        client.agentID = "mneme-drill"
        return FreshnessConnection(
            client: MemoryClient(endpoints: endpoints, options: client), consistency: options.consistency)
    }

    /// Waits until every node returns 404 for the promotion of an unknown ID. A new cluster refuses writes at first.
    /// - Returns: Whether all nodes have an embedding model.
    private func waitUntilReady() async throws(ToolError) -> Bool {
        let connection = makeConnection()
        let poller = ClusterPoller(connection.client)
        let deadline = ContinuousClock.now + Self.readyLimit
        var embeds = true
        for index in endpoints.indices {
            while true {
                let reply = await connection.send(FreshnessWrite.promote(id: Self.unusedID), to: index)
                if case .responded(404, _, _) = reply.outcome { break }
                guard ContinuousClock.now < deadline, !Task.isCancelled else {
                    throw ToolError("\(endpoints[index]) is not ready for writes: \(reply.text)")
                }
                try await poller.pause()
            }
            guard let report = await poller.poll(at: index).report else {
                throw ToolError("\(endpoints[index]) processed a write but did not return its status")
            }
            embeds = embeds && report.document["vectors"]?.objectValue != nil
        }
        return embeds
    }
}

/// Sends one client's requests to specific nodes without failover, so that it is known which node responded.
struct FreshnessConnection: Sendable {
    let client: MemoryClient
    let consistency: ReadLevel

    struct Reply: Sendable {
        enum Outcome: Sendable {
            case responded(status: Int, body: JSONValue, text: String)
            /// There was no response, or a 503 (no leader), so the request may or may not have taken effect.
            case unknown(String)
        }
        var outcome: Outcome
        var microseconds: Int64

        /// A one-line description for the terminal.
        var text: String {
            switch outcome {
            case .responded(let status, _, let text): "\(status) \(text)"
            case .unknown(let reason): reason
            }
        }
    }

    var nodes: Int { client.endpoints.count }

    func send(_ request: ClientRequest, to index: Int) async -> Reply {
        let begun = ContinuousClock.now
        let result = await exchange(request, index)
        let (seconds, attoseconds) = (ContinuousClock.now - begun).components
        return Reply(outcome: result, microseconds: seconds * 1_000_000 + attoseconds / 1_000_000_000_000)
    }

    private func exchange(_ request: ClientRequest, _ index: Int) async -> Reply.Outcome {
        let response: HTTPResponse
        do throws(ClientError) {
            response = try await client.sendOnce(request, to: index).response
        } catch {
            return .unknown("\(request.method) \(request.target): \(error)")
        }
        let text = response.bodyText
        if response.status == 503 { return .unknown("\(client.endpoints[index]): 503 \(text)") }
        do throws(JSONError) {
            return .responded(status: response.status, body: try JSONValue.parse(response.bodyBytes), text: text)
        } catch {
            return .responded(status: response.status, body: .null, text: text)
        }
    }
}
