import Client
import ClusterTools
import JSON
import Posix

/// Checks freshness: a recall through one node at once sees what was stored, changed or deleted through another.
///
/// It works on real processes in a drill and on in-process nodes in a test. It first waits until every node takes all
/// kinds of commands, with vectors, so that a cluster that is still starting raises no false alarm.
public struct FreshnessRun: Sendable {
    public struct Options: Hashable, Sendable {
        public var rounds: Int
        public var clients: Int
        /// The seed fixes the clients' random choices, but not the order in which they are answered.
        public var seed: UInt64
        /// The read level of the recalls. Weaker levels than linearizable serve to show that the run notices stale
        /// answers.
        public var consistency: ReadLevel
        public init(rounds: Int, clients: Int, seed: UInt64, consistency: ReadLevel = .linearizable) {
            self.rounds = rounds
            self.clients = clients
            self.seed = seed
            self.consistency = consistency
        }
    }
    public enum Event: Sendable {
        /// This many rounds have finished.
        case round(Int)
        /// A fault was found; the text describes it.
        case fault(String)
    }
    private static let readyLimit = Duration.seconds(30)
    /// A whole id that no memory has.
    private static let nobody = "00000000-0000-4000-8000-000000000000"

    private let endpoints: [Endpoint]
    private let options: Options

    /// - Parameter endpoints: at least two nodes of one cluster, which nobody else writes to.
    public init(endpoints: [Endpoint], options: Options) {
        precondition(endpoints.count >= 2, "what is stored through one node is recalled through another")
        precondition(options.clients >= 1, "somebody has to ask")
        self.endpoints = endpoints
        self.options = options
    }

    /// Runs all rounds, or until the task is cancelled.
    /// - Throws: when the cluster does not become ready.
    public func run(
        observe: @escaping @Sendable (Event) -> Void = { _ in }
    ) async throws(ToolError) -> FreshnessReport {
        var report = FreshnessReport()
        report.seed = options.seed
        report.roundsPlanned = options.rounds
        report.embeds = try await ready()
        let ledger = FreshnessLedger(report, observe: observe)
        let begun = ContinuousClock.now
        await withTaskGroup(of: Void.self) { group in
            for number in 0..<options.clients {
                let share = options.rounds / options.clients + (number < options.rounds % options.clients ? 1 : 0)
                let embeds = report.embeds
                group.addTask {
                    var client = FreshnessClient(
                        number: number, wire: wire(), ledger: ledger, embeds: embeds, seed: options.seed)
                    await client.run(rounds: share)
                }
            }
        }
        report = ledger.report
        report.seconds = Double((ContinuousClock.now - begun).milliseconds) / 1_000
        return report
    }

    private func wire() -> FreshnessWire {
        FreshnessWire(
            client: MemoryClient(endpoints: endpoints, options: ClientOptions(agentID: "mneme-drill")),
            consistency: options.consistency)
    }

    /// Waits until every node has answered a command of the newest feature level: from then on it sends vectors along.
    /// - Returns: whether all nodes embed.
    private func ready() async throws(ToolError) -> Bool {
        let watcher = ClusterWatcher(endpoints: endpoints)
        let wire = wire()
        let deadline = ContinuousClock.now + Self.readyLimit
        var embeds = true
        for place in endpoints.indices {
            while true {
                let reply = await wire.send(FreshnessWrite.promote(id: Self.nobody), to: place)
                if case .answered(404, _, _) = reply.answer { break }
                guard ContinuousClock.now < deadline, !Task.isCancelled else {
                    throw ToolError("\(endpoints[place]) is not ready for writes: \(reply.text)")
                }
                try await watcher.pause()
            }
            guard let report = await watcher.look(at: place).report else {
                throw ToolError("\(endpoints[place]) took a write and does not tell its status")
            }
            embeds = embeds && report.document["vectors"]?.objectValue != nil
        }
        return embeds
    }
}

/// One client's way to single nodes: no fail-over, so that it is known which node answered.
struct FreshnessWire: Sendable {
    let client: MemoryClient
    let consistency: ReadLevel

    struct Reply: Sendable {
        enum Answer: Sendable {
            case answered(status: Int, body: JSONValue, text: String)
            /// Nothing, or that no leader is there: what became of the request is not known.
            case unknown(String)
        }
        var answer: Answer
        var microseconds: Int64

        /// A one-line description for the terminal.
        var text: String {
            switch answer {
            case .answered(let status, _, let text): "\(status) \(text)"
            case .unknown(let reason): reason
            }
        }
    }

    var nodes: Int { client.endpoints.count }

    func send(_ request: ClientRequest, to place: Int) async -> Reply {
        let begun = ContinuousClock.now
        let answer = await answer(request, place)
        let (seconds, attoseconds) = (ContinuousClock.now - begun).components
        return Reply(answer: answer, microseconds: seconds * 1_000_000 + attoseconds / 1_000_000_000_000)
    }

    private func answer(_ request: ClientRequest, _ place: Int) async -> Reply.Answer {
        let response: HTTPResponse
        do throws(ClientError) {
            response = try await client.sendOnce(request, to: place).response
        } catch {
            return .unknown("\(request.method) \(request.target): \(error)")
        }
        let text = response.bodyText
        if response.status == 503 { return .unknown("\(client.endpoints[place]): 503 \(text)") }
        do throws(JSONError) {
            return .answered(status: response.status, body: try JSONValue.parse(response.bodyBytes), text: text)
        } catch {
            return .answered(status: response.status, body: .null, text: text)
        }
    }
}
