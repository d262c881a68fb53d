import Client
import ClusterTools
import HistoryCheckers
import JSON

/// Moves subtrees between three shards while the other clients work in them, each through any node.
///
/// Some memories are registers, which must stay linearizable. Others never change, so every gathered answer must contain
/// each of them exactly once. Acknowledged writes are sent again several moves later, and must not take effect again.
public struct FleetWorkload: Workload {
    public let name = "fleet"
    public let summary = "subtrees move between three shards while clients write, repeat, count and read by id"
    public let shardCount = 3

    /// The namespaces of the registers. Each has a child with the memories that never change.
    static let namespaces = ["east/a", "east/b", "west/a", "west/b"]
    static let keptNamespaces = namespaces.map { $0 + "/kept" }
    /// The only subtree that the narrow key may read.
    static let narrowSubtree = "east/a"
    static let keptPerNamespace = 3
    private static let patterns = ["east", "west", "east/a", "west/b", "east/a/kept"]
    private static let buckets = [nil, nil, nil, nil, nil, nil, "0-127", "128-255"]
    private static let movePauseMilliseconds = 500.0
    /// The time for which the operator follows one move. A longer move goes on, and must end before the run does.
    private static let moveLimit = Duration.seconds(60)

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    /// Returns the namespace that stays on this shard for the whole run.
    static func home(of shard: String) -> String { "home/\(shard)" }

    // MARK: Setup

    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        guard let mneme = bed.mneme, let links = mneme.shardLinks else { throw HarnessError("the run has one shard") }
        let shards = mneme.shards.map { (client: bed.client(of: $0), addresses: Array(links.addresses[$0])) }
        do throws(ClientError) {
            try await LocalFleet.assemble(shards)
            let fleet = FleetClient(shards[0].client)
            let homes = mneme.shardNames.dropFirst().map { (Self.home(of: $0), $0) }
            for (pattern, shard) in homes + [("west", mneme.shardNames[1])] {
                _ = try await fleet.follow(fleet.startMove(pattern, to: shard))
            }
            try await Self.fill(bed, fleet.client)
        } catch {
            throw HarnessError("cannot set up the fleet: \(error)")
        }
        try await Self.createNarrowKey(bed)
        // Without the root, a shard knows only the placements that it has already heard of.
        guard let census = await FleetCensus.check(bed), census.validity != .valid else { return }
        throw HarnessError("the new fleet is not in order: \(census.json.text)", isFinding: true)
    }

    private static func fill(_ bed: TestBed, _ root: MemoryClient) async throws(ClientError) {
        for namespace in keptNamespaces {
            for number in 0..<keptPerNamespace {
                var memory = memory("\(namespace) \(number)", "lantern", in: namespace)
                memory["tags"] = ["kept"]
                memory["id"] = try await root.document("POST", memories, body: memory)["id"]
                bed.record("kept", .object(memory))
            }
        }
        for namespace in namespaces {
            var register = memory("first", initialContent, in: namespace)
            register["id"] = try await root.document("POST", memories, body: register)["id"]
            bed.record("registers", .object(register))
        }
    }

    private static func createNarrowKey(_ bed: TestBed) async throws(HarnessError) {
        try await IssuedKey.createAdministrator(bed)
        guard let administrator = IssuedKey.administrator(of: bed) else { throw HarnessError("the key has no secret") }
        let body: JSONValue = ["agent_id": "narrow", "grants": [IssuedKey.grant("read", narrowSubtree + "/**")]]
        let result = await MnemeDatabase.send(
            administrator.request("POST", IssuedKey.path, body), on: NodeConnection(bed.database.endpoint(of: 0)))
        guard case .ok(let key, _, _) = result else { throw HarnessError("cannot create the narrow key: \(result)") }
        bed.record("narrow", key)
    }

    // MARK: Operations

    public func step(_ worker: inout Worker) async {
        guard worker.number != 0 else { return await Self.move(&worker) }
        switch Int.random(in: 0..<20, using: &worker.rng) {
        case 0..<11: await Self.useRegister(&worker)
        case 11..<12: await Self.storeAndDelete(&worker)
        case 12..<14: await worker.sendAgain()
        default: await Self.look(worker.rng.pick(View.allCases), &worker)
        }
    }

    public func finish(_ worker: inout Worker) async {
        for register in worker.bed.recorded("registers").suffix(24) { await Self.read(register, &worker) }
        for view in View.allCases { await Self.look(view, &worker) }
    }

    /// Moves a random subtree to a random shard, and tries to abort one move in five.
    private static func move(_ worker: inout Worker) async {
        guard let mneme = worker.bed.mneme else { return }
        let (pattern, range, shard) = (
            worker.rng.pick(patterns), worker.rng.pick(buckets), worker.rng.pick(mneme.shardNames)
        )
        let abortDelay = worker.rng.chance(1, of: 5) ? worker.rng.exponentialDelay(meanMilliseconds: 60) : nil
        let nodeIndices = mneme.nodes.indices.shuffled(using: &worker.rng)
        let fleet = FleetClient(worker.bed.client(of: nodeIndices, within: moveLimit))
        let input: JSONValue = [.string(pattern), range.map(JSONValue.string) ?? .null, .string(shard)]
        let result = await worker.perform("move", input, named: mneme.name(of: nodeIndices[0])) {
            do throws(ClientError) {
                let move = try await fleet.startMove(pattern, buckets: range, to: shard)
                guard move.state == .running else { return .failed("the shard owns the subtree already") }
                if let abortDelay, await pause(abortDelay) {
                    // A move that is past its commit point cannot be aborted, and then finishes.
                    _ = try? await fleet.abort(move.number)
                }
                let last = try await fleet.follow(move, until: .now + moveLimit)
                return .ok(.string(last.state.rawValue), version: nil, index: nil)
            } catch {
                if case .refused = error { return .failed("\(error)") }
                return .unknown("\(error)")
            }
        }
        let mean = if case .failed = result { 100.0 } else { movePauseMilliseconds }
        await pause(worker.rng.exponentialDelay(meanMilliseconds: mean))
    }

    // MARK: Checking

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [
            RegisterHistoryChecker.check(
                Self.registers(calls), limits: limits, initialValue: .string(Self.initialContent)),
            KeptPromiseChecker.check(calls, promises: ["versions rise", "each once", "found by id", "hidden"]),
            RepeatChecker.check(calls), Self.checkRouting(calls),
        ]
    }

    /// Returns the operations on registers, with the content as the output of a read.
    private static func registers(_ calls: [Call]) -> [Call] {
        calls.filter { $0.key != nil }.map { call in
            var call = call
            if call.function == "read" { call.output = call.output["content"] ?? .null }
            return call
        }
    }

    /// Checks that subtrees moved, and that clients never saw it as an error of their own, such as 404, 409 or 421.
    private static func checkRouting(_ calls: [Call]) -> CheckResult {
        var result = CheckResult("routing")
        for call in calls where call.outcome == .fail && call.function != "move" {
            guard call.isClientError || (call.error == "mismatch" && call.function != "cas") else { continue }
            result.addViolation("a valid request was refused\n\(call)", events: [call.invoked, call.completed])
        }
        let ends = calls.filter { $0.function == "move" }.compactMap {
            $0.output.stringValue.flatMap(FleetMove.State.init)
        }
        result.requireAny(ends.count { $0 == .done }, "finished move")
        result.addStatistic("moves", ends.count { $0 == .done })
        result.addStatistic("aborted_moves", ends.count { $0 == .aborted })
        return result
    }
}
