import HTTPServer
import JSON
import Operations
import Synchronization

/// Three shards, whose answers are compared with those of one store that gets the same requests.
///
/// That store does not get a request which the fleet refuses in a documented way. The export after each write therefore
/// shows whether the refusal has changed anything.
final class FleetStore: StoreUnderTest {
    /// Gives every node the same random numbers for one request, and so the same ids.
    private final class Draws: Sendable {
        let state = Mutex((numbers: [UInt64](), used: [String: Int]()))

        func options(_ given: OperationOptions, for node: String) -> OperationOptions {
            var options = given
            options.random = { [self] in
                state.withLock { state in
                    let index = state.used[node] ?? 0
                    state.used[node] = index + 1
                    if index == state.numbers.count { state.numbers.append(given.random()) }
                    return state.numbers[index]
                }
            }
            return options
        }
    }

    /// The tasks that a request starts inherit this, so it is released when the last of them ends.
    private final class Lifetime: Sendable {
        static let current = TaskLocal<Lifetime?>(wrappedValue: nil)
        private let end: AsyncStream<Void>.Continuation

        init(_ end: AsyncStream<Void>.Continuation) { self.end = end }
        deinit { end.finish() }
    }

    let shards: Shards
    /// The index of the shard that takes the requests.
    var entry = 0
    /// Nil once a documented difference has given the two different contents.
    private var reference: SingleStore?
    private var comparison = Comparison()
    private let draws = Draws()
    private let startNanoseconds: Int64

    init(options: OperationOptions) throws {
        startNanoseconds = options.clockNanoseconds()
        reference = try SingleStore(options: draws.options(options, for: "reference"))
        shards = try Shards { [draws] in draws.options(options, for: $0) }
    }

    func scrubbedFiles() async throws -> [[UInt8]] {
        try await shards.finishMove()
        return try shards.nodes.flatMap { try $0.scrubbedFiles() }
    }

    func send(_ request: Request) async throws -> Reply {
        draws.state.withLock { $0 = ([], [:]) }
        if FleetDifferences.passesOverMovingRows(request) { try await shards.finishMove() }
        let reply = FleetDifferences.isForEachShard(request) ? try await sendToEach(request) : try await route(request)
        let isCompared = try await compare(reply, to: request)
        // The run's own reads after each write would hide how many of the drawn requests are left out.
        if !["export", "observe"].contains(request.name) { Tally.countAnswer(isCompared: isCompared) }
        return reply
    }

    /// - Returns: false if an exemption applies.
    private func compare(_ reply: Reply, to request: Request) async throws -> Bool {
        guard let reference, !FleetDifferences.describesNode(request) else { return false }
        var answer = try Answer(reply)
        if Tally.use(FleetDifferences.isRefusal(answer, of: request), "isRefusal") {
            if try await involvesOneShard(request, on: reference) {
                throw Violation("fleet: \(request.name) is refused within one shard", reply.text)
            }
            return false
        }
        var expected = try await Answer(reference.send(comparison.withReferenceVersions(request)))
        // A shard's audit log has other gaps than that of one store.
        expected.removeWarning(UnverifiableRows.warning)
        let isWarned = answer.removeWarning(UnverifiableRows.warning)
        if try Tally.use((isWarned || isNewRow(request)) && isPurgedOnFormerShard(answer, expected), "foreignPurge") {
            answer.document = answer.document.adding("brought_back", expected.document["brought_back"])
        }
        if try Tally.use(reusesForeignID(request) && answer.status == 200, "reusesForeignID")
            || Tally.use(FleetDifferences.changesContents(answer, of: request, from: expected), "changesContents")
        {
            self.reference = nil
            return false
        }
        if Tally.use(FleetDifferences.isBeyondGrants(answer, of: request, expected), "isBeyondGrants") { return false }
        do { try comparison.require(answer, toEqual: expected, for: request) } catch {
            // Only the steps of the fleet's plan are executed, so the contents stay equal.
            if FleetDifferences.skipsForeignNamespace(answer) {
                try comparison.requireSteps(of: answer, toBeIn: expected, for: request)
                return false
            }
            let lacksEntity = try await refusesAliasOfRemovedMemory(request, answer, on: reference)
            guard Tally.use(lacksEntity, "refusesAliasOfRemovedMemory") else { throw error }
            self.reference = nil
            return false
        }
        return true
    }

    /// An import does not know of a memory that was removed on another shard, with all its texts (fleet-routing.md).
    private func reusesForeignID(_ request: Request) throws -> Bool {
        guard request.name == "import", let row = ["memories", "archived"].flatMap(request.arguments.list).first else {
            return false
        }
        let search = IDSearch(.erasable, [row.string("id")])
        return try shards.nodes.filter { $0.local.fleet()?.owns(row.string("namespace")) == false }.contains { node in
            try node.local.store.read { reader throws(StoreError) in
                try !reader.matches(of: search, idempotencyKey: nil, caller: nil).present.isEmpty
            }
        }
    }

    /// The audit log stays on the source of a move, so the target can warn of a purged or erased memory, but not
    /// name it (import-export.md).
    private func isPurgedOnFormerShard(_ answer: Answer, _ expected: Answer) throws -> Bool {
        let rows = expected.document.list("brought_back")
        guard answer.document["brought_back"] == nil, !rows.isEmpty else { return false }
        return try rows.allSatisfy { row in
            try shards.nodes.filter { $0.local.fleet()?.owns(row.string("namespace")) == false }.contains { node in
                try node.local.store.read { reader throws(StoreError) in
                    if try reader.isPurged(row.string("id")) { return true }
                    return try reader.isDeletedOrErased(row.string("id"))
                }
            }
        }
    }

    /// A row that was made up during the run has only the id of a purged memory, and none of its data.
    private func isNewRow(_ request: Request) -> Bool {
        ["memories", "archived"].flatMap(request.arguments.list).allSatisfy {
            Timestamp.parse($0.string("created_at")) ?? .min >= startNanoseconds
        }
    }

    /// After a move, an import may refuse an alias whose memory is gone (fleet-routing.md).
    private func refusesAliasOfRemovedMemory(
        _ request: Request, _ answer: Answer, on reference: SingleStore
    ) async throws -> Bool {
        guard request.name == "import", let alias = request.arguments.list("aliases").first,
            answer.document.list("errors").first?.stringValue?.contains("their memory is missing") == true
        else { return false }
        let get = Request("get", "GET", "/api/v1/memories/\(alias.string("entity_id"))")
        return try await reference.send(get.with("x-api-key", Agent.root.secret)).status == 404
    }

    /// Whether one shard owns the namespaces that a request for memories names, and all that those memories have had.
    private func involvesOneShard(_ request: Request, on reference: SingleStore) async throws -> Bool {
        guard ["link", "consolidate", "move", "copy", "revert"].contains(request.name) else { return false }
        var namespaces = ["namespace", "to_namespace"].compactMap { request.arguments[$0]?.stringValue }
        for id in request.description.matches(of: /[0-9a-f]{8}-[0-9a-f-]{27}/) {
            let history = Request("history", "GET", "/api/v2/memories/\(id.output)/history")
            let found = try await reference.send(history.with("x-api-key", Agent.root.secret)).result()
            guard let versions = found?.list("versions"), !versions.isEmpty else { return false }
            namespaces += versions.map { $0.string("namespace") }
        }
        return Set(namespaces.map { shards.map?.owner(of: $0) }).count == 1
    }

    private func route(_ request: Request) async throws -> Reply {
        // The run exports after every write, and forwarding that would add nothing.
        let shard = request.name == "export" ? request.header("x-mneme-shard") : nil
        let node = shards.nodes[shard.flatMap(Shards.names.firstIndex) ?? entry]
        let reply = try await send(request, to: node)
        guard shards.isMoving, [OperationError.movingText, "undo again after the move"].contains(where: reply.mentions)
        else { return reply }
        try await shards.finishMove()
        draws.state.withLock { $0.used = [:] }
        return try await send(request, to: node)
    }

    /// Waits for the touches that a recall sends to other shards after its response.
    private func send(_ request: Request, to node: SingleStore) async throws -> Reply {
        guard request.name.contains("recall") else { return try await node.send(request) }
        let (ended, end) = AsyncStream.makeStream(of: Void.self)
        let reply = try await Lifetime.current.withValue(Lifetime(end)) { try await node.send(request) }
        for await _ in ended {}
        return reply
    }

    /// Repeats a request for each shard and adds up the answers, as the command line does.
    private func sendToEach(_ request: Request) async throws -> Reply {
        if ["forget", "purge"].contains(request.name), request.arguments["dry_run"] == nil {
            var dryRun = request
            dryRun.arguments = request.arguments.adding("dry_run", true)
            let forecast = try await sendToEach(dryRun)
            if try forecast.result() == nil { return forecast }
        }
        var total: JSONValue?
        for shard in Shards.names {
            let reply = try await route(request.with("x-mneme-shard", shard))
            guard let part = try reply.result() else { return reply }
            total = request.name == "retention" ? part : Self.sum(total, part)
        }
        if request.name == "export" { total = total?.withSortedLists }
        return Reply(status: 200, headers: APIHeaders(), body: total?.encoded() ?? [])
    }

    private static func sum(_ total: JSONValue?, _ part: JSONValue) -> JSONValue {
        switch (total, part) {
        case (.integer(let first), .integer(let second)): return .integer(first + second)
        case (.array(let first), .array(let second)): return .array(first + second)
        case (.object(var first), .object(let second)):
            for member in second.members { first[member.key] = sum(first[member.key], member.value) }
            return .object(first)
        default: return total ?? part
        }
    }
}
