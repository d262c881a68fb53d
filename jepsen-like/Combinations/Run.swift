import JSON

/// Executes steps on a new store, and throws a `Violation` at the first broken property.
///
/// It has no model that predicts results. It exports the store after every write, and judges the difference.
final class Run {
    let connection: Connection
    private(set) var contents = Contents()
    private(set) var transitions: [Transition] = []
    /// The steps so far, including one that failed.
    private(set) var steps: [Step] = []
    /// The names of the reads that succeeded and of the writes that had an effect.
    private(set) var exercised: Set<String> = []
    /// The last live state of every memory.
    private(set) var lastLive: [String: Row] = [:]
    private var rules: [JSONValue] = []

    /// The markers that each agent has sent, or that have been in a namespace that it may read.
    var known: [Agent: Set<Marker>] = [:]
    /// The `Row.id` under which each marker first appeared.
    var origins: [Marker: String] = [:]
    /// How many writes have sent each marker.
    var timesSent: [Marker: Int] = [:]
    var erased: Set<Marker> = []
    var facts = Facts()

    init(on type: any StoreUnderTest.Type) async throws { connection = try await Connection(to: type) }

    func perform(_ step: Step) async throws {
        steps.append(step)
        connection.begin(step: step.number)
        switch step.action {
        case .read(let request):
            if try await send(request, by: step.agent).status == 200 { exercised.insert(request.name) }
            // A recall counts accesses, which can extend and promote memories.
            if request.name.contains("recall") { try await observe("recall", by: step.agent) }
        case .write(let request): try await write(request, by: step.agent)
        case .retriedWrite(let request):
            let keyed = request.with("idempotency-key", "key-\(transitions.count)")
            guard try await Answer(write(request, by: step.agent)).isAccepted else { return }
            let before = contents
            let retry = try await Answer(send(keyed, by: step.agent))
            try await observe(request.name, by: step.agent)
            guard retry.isAccepted, contents == before else {
                throw Violation("a retry of \(request.name) fails or writes again", retry.document.text)
            }
        case .recallOften(let request):
            try await requireSameStart {
                for _ in 0..<10 { _ = try await send(request, by: step.agent) }
                try await observe("recall", by: step.agent)
            }
        case .removal(let dryRun, let request):
            let protected = request.name == "purge" ? try await earlierTexts(protectedFrom: step.agent) : []
            try await remove(request, after: dryRun, by: step.agent)
            if protected.isEmpty { return }
            let lost = protected.subtracting(try await earlierTexts(protectedFrom: step.agent))
            try forbid(lost, "1: purge removes history that the key may not write")
        case .revert(let id, let position):
            let versions = try await versions(of: id)
            guard let version = (versions.dropFirst(position).first ?? versions.last)?["version"] else { return }
            let request = Request("revert", "POST", "/api/v2/memories/\(id)/revert", ["version": version])
            try await write(request, by: step.agent)
        case .undo(let agent, let first, let namespace):
            try await undo(agent, sinceStep: first, in: namespace, by: step.agent)
        case .erase(let id): try await erase(id)
        case .eraseRecords(let namespace): try await eraseRecords(in: namespace)
        case .wait(let seconds):
            connection.wait(seconds: seconds)
            try await observe("wait", by: nil)
        case .place(let move):
            try await connection.fleet?.shards.begin(move)
            let before = contents
            try await observe("place", by: nil)
            guard contents == before else { throw Violation("fleet: a move changes the contents", "\(contents)") }
            if connection.fleet?.shards.map?.version != 0 { exercised.insert("place") }
        }
    }

    func versions(of id: String) async throws -> [JSONValue] {
        try await send(Request("history", "GET", "/api/v2/memories/\(id)/history"), by: .root).result()?.list(
            "versions") ?? []
    }

    /// Sends a request that changes nothing, and checks the response.
    func send(_ request: Request, by agent: Agent) async throws -> Reply {
        let reply = try await connection.send(request, by: agent)
        try check(reply, to: request, by: agent)
        return reply
    }

    /// Sends a request, and checks its effect and the response.
    @discardableResult
    func write(_ request: Request, by agent: Agent) async throws -> Reply {
        for marker in Marker.all(in: request.body?.encoded() ?? []) {
            known[agent, default: []].insert(marker)
            timesSent[marker, default: 0] += 1
            erased.remove(marker)
        }
        // The stored outcome is one more copy that an erasure must reach.
        let keyed = request.with("idempotency-key", "key-\(transitions.count)")
        let reply = try await connection.send(keyed, by: agent)
        if request.name == "rule" {
            rules = try await connection.require(Request("rules", "GET", "/api/v2/subtrees")).list("subtrees")
        }
        let approved =
            request.name == "approve" ? contents.requests.first { "\(request)".contains($0.string("id")) } : nil
        let author = approved.flatMap { Agent(rawValue: $0.string("requested_by")) } ?? agent
        try await observe(request.name, by: author, sent: approved?["payload"] ?? request.arguments)
        try checkAcknowledgedText(of: request, reply)
        try check(reply, to: request, by: agent)
        return reply
    }

    /// - Parameter sent: the arguments of the write, or of the request that it approves.
    private func observe(_ name: String, by agent: Agent?, sent: JSONValue = [:]) async throws {
        let after = Contents(
            export: try await connection.require(.export), rules: rules)
        let change = Transition(
            step: steps.last?.number ?? 0, time: connection.time(), name: name, agent: agent, before: contents,
            after: after)
        transitions.append(change)
        guard after != contents else { return }
        exercised.insert(name)
        let added = after.rows(notIn: contents)
        if let agent {
            try checkKey(of: agent, change, added: added)
            try checkPolicies(for: agent, change)
        }
        try await checkFacts(change, sent: sent)
        trackMarkers(change, added: added)
        contents = after
        lastLive.merge(after.live) { $1 }
    }

    private func check(_ reply: Reply, to request: Request, by agent: Agent) throws {
        if reply.status == 500 { throw Violation("\(request.name) gets 500", reply.text) }
        var shown = Marker.all(in: reply.body)
        if shown.isEmpty { return }
        shown.subtract(Marker.all(in: Array(request.description.utf8)))
        try forbid(shown.intersection(erased), "2: \(request.name) shows erased text")
        if agent != .root { try forbid(shown.subtracting(known[agent] ?? []), "1: \(request.name) shows hidden text") }
    }

    func forbid(_ markers: Set<Marker>, _ kind: String) throws {
        if !markers.isEmpty { throw Violation(kind, markers.map(\.description).sorted().joined(separator: ", ")) }
    }
}
