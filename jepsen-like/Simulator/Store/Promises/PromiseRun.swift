import MnemeStore
import Raft
import RaftAdapter
import Simulator

/// Runs a user workload against one store while clocks are wrong, and checks it with a `PromiseChecker`.
///
/// The workload has explicit expiries, policies, pending approvals and retried requests. The run requires only
/// behaviour that a user would expect. At feature level 2 the store follows the rules of its first release, which break
/// every one of these guarantees. Running at that level therefore shows that the checker can detect each violation.
public struct PromiseRun {
    private static let namespaces = ["open", "approved", "voted", "strict"]
    private static let agents = ["ada", "bob", "cyd"]

    private let level: UInt16
    private var clocks: SkewedClocks
    private var checker = PromiseChecker()
    private let machine: MemoryMachine
    private var index: UInt64 = 0
    private var pending: [String] = []
    private var keyed: [CommandEnvelope] = []

    public init(seed: UInt64, level: UInt16 = FeatureLevel.max) throws {
        self.level = level
        clocks = SkewedClocks(seed: seed)
        machine = try MemoryStoreHost(disk: MemoryDisk(), seed: seed).openStore()
    }

    /// Runs `steps` random actions. Returns each violated guarantee with a description of its first violation.
    public mutating func perform(steps: Int = 400) throws -> [Promise: String] {
        index = 1
        let configuration = Configuration(voters: [1, 2, 3].map { NodeID($0) }).refining(
            incarnations: [], featureLevel: level)
        _ = try machine.apply([
            CommittedCommand(
                position: LogPosition(index: LogIndex(1), term: Term(1)), kind: .configuration,
                command: configuration.encode())
        ])
        try prepare()
        for _ in 0..<steps {
            clocks.step()
            try act()
        }
        return checker.findings
    }

    // MARK: Actions

    private mutating func commit(_ envelope: CommandEnvelope) throws {
        index += 1
        let outcome = try machine.apply([
            CommittedCommand(
                position: LogPosition(index: LogIndex(index), term: Term(1)), kind: .command,
                command: CommandCodec.encode(envelope))
        ])
        try checker.check(
            envelope, outcome: outcome.first ?? [], trueTime: clocks.trueTime, canTellTime: clocks.canTellTime,
            store: machine.store)
    }

    private mutating func commit(_ command: Command, node: Int, key: String? = nil) throws {
        let envelope = CommandEnvelope(
            timeNanoseconds: clocks.clock(of: node),
            idempotency: key.map { Idempotency(key: $0, requestDigest: [UInt8](repeating: 7, count: 32)) },
            command: command, caller: level >= FeatureLevel.policyEnforcement ? "ada" : nil)
        if key != nil { keyed = keyed.suffix(5) + [envelope] }
        try commit(envelope)
    }

    private mutating func prepare() throws {
        try runClockRound()
        for agent in Self.agents {
            try commit(
                .registerAgent(
                    AgentCommand(
                        agentID: agent, agentType: "human", capabilities: [], id: "agent-\(agent)", at: timestamp(0))),
                node: 0)
        }
        for namespace in Self.namespaces.dropFirst() {
            // The memory that holds the policy has the default TTL.
            try commit(.store(policyMemory(namespace, node: 0)), node: 0)
            try setPolicy(namespace)
        }
    }

    private mutating func act() throws {
        let node = clocks.random.next(below: 3)
        switch clocks.random.next(below: 24) {
        case 0..<4: try commit(.governed(governed(.store(store(in: "open", node)), node)), node: node)
        case 4: try commit(.storeBatch([store(in: namespace(), node), store(in: "open", node)]), node: node)
        case 5..<8: try recall(node)
        case 8..<10: try runClockRound()
        case 10, 11:
            try commit(.collect(CollectCommand(at: timestamp(node), archives: true, countMax: 500)), node: node)
        case 12, 13: try requestApproval(.store(store(in: clocks.random.pick(["approved", "voted"]), node)), node)
        case 14: try requestDeletion(node)
        case 15..<18: try decide(node)
        case 18: try setPolicy(clocks.random.pick(["approved", "strict", "voted", "voted"]))
        case 19: try importRow(node)
        case 20: try commit(.governed(governed(.store(policyMemory(namespace(), node: node)), node)), node: node)
        case 21:
            try commit(
                .forget(
                    ForgetCommand(
                        namespace: namespace(), tier: .mid, pattern: nil, archives: true, at: timestamp(node))),
                node: node)
        case 22:
            try commit(
                .governed(governed(.store(store(in: "open", node)), node)), node: node,
                key: "key-\(index)")
        default: try repeatRequest(node)
        }
    }

    /// Requests a deletion that needs approval, and usually updates or moves the memory before the decision. An
    /// unchanged memory would reveal no bug.
    private mutating func requestDeletion(_ node: Int) throws {
        guard let memory = try randomMemory(in: "approved") else { return }
        for namespace in ["approved", "strict"] { try setPolicy(namespace) }
        let isConditional = clocks.random.next(below: 2) == 0
        try requestApproval(
            .delete(DeleteCommand(id: memory.id, expectedVersion: isConditional ? memory.version : nil)), node)
        switch clocks.random.next(below: 3) {
        case 0: return
        case 1: try change(UpdateCommand(id: memory.id, content: "newer", at: timestamp(node)), node)
        default: try change(UpdateCommand(id: memory.id, namespace: "strict", at: timestamp(node)), node)
        }
        try decide(node)
    }

    /// Updates a memory in "approved". Its policy is lifted meanwhile at the levels at which it would deny the update.
    private mutating func change(_ update: UpdateCommand, _ node: Int) throws {
        guard level >= FeatureLevel.policyEnforcement else { return try commit(.update(update), node: node) }
        try setPolicy("approved", to: #"{"approver":"human","delete":"any","promote":"any","write":"any"}"#)
        try commit(.update(update), node: node)
        try setPolicy("approved")
    }

    private mutating func requestApproval(_ action: GovernedCommand.Action, _ node: Int) throws {
        var request = governed(action, node)
        // Agents cannot approve their own requests, and all three registered agents must be able to vote.
        request.caller = "dan"
        pending = pending.suffix(6) + [request.pendingID]
        try commit(.governed(request), node: node)
    }

    private mutating func decide(_ node: Int) throws {
        guard !pending.isEmpty else { return }
        let id = clocks.random.next(below: 2) == 0 ? clocks.random.pick(pending) : pending[pending.count - 1]
        try commit(
            .decide(
                DecideCommand(
                    pendingID: id, isApproval: true, caller: clocks.random.pick(Self.agents), freshID: "made-\(index)",
                    at: timestamp(node))),
            node: node)
    }

    private mutating func recall(_ node: Int) throws {
        guard let memory = try randomMemory(in: nil) else { return }
        for _ in 0..<(1 + clocks.random.next(below: 5)) {
            try commit(
                .touch(
                    TouchCommand(
                        ids: [memory.id], at: timestamp(node), atNanoseconds: clocks.clock(of: node),
                        shortStepSeconds: 3_600,
                        midStepSeconds: 86_400)),
                node: node)
        }
    }

    private mutating func importRow(_ node: Int) throws {
        var command = store(in: "open", node)
        if let old = try randomMemory(in: "open") { command.title = old.title }
        command.expiresAt = nil
        let memory = Memory(
            id: command.id, tier: command.tier, namespace: command.namespace, title: command.title,
            content: command.content, tags: [], priority: 5, confidence: 1, source: "import", accessCount: 0,
            createdAt: command.at, updatedAt: command.at, lastAccessedAt: nil, expiresAt: nil, metadata: "{}",
            version: 0)
        let rows = ImportCommand(memories: [ImportedMemory(memory)], links: [], at: trueTimestamp())
        let keepsAll = level >= FeatureLevel.changeStream
        try commit(keepsAll ? .mergeRows(MergeRowsCommand(rows: rows, rule: .replace)) : .importRows(rows), node: node)
    }

    /// Commits a clock round with all three nodes' readings. Feature level 2 has no clock rounds.
    private mutating func runClockRound() throws {
        guard level >= FeatureLevel.changeStream else { return }
        try commit(.requestTime(RequestTimeCommand(voters: [1, 2, 3])), node: 0)
        let round = index
        for node in 0..<3 {
            let answer = ReportTimeCommand(node: UInt64(node + 1), round: round, nanoseconds: clocks.clock(of: node))
            try commit(.reportTime(answer), node: node)
        }
    }

    /// Retries an earlier request. The retry must not overwrite another agent's later write.
    private mutating func repeatRequest(_ node: Int) throws {
        guard !keyed.isEmpty else { return }
        var envelope = clocks.random.pick(keyed)
        envelope.timeNanoseconds = clocks.clock(of: node)
        try commit(envelope)
    }

    // MARK: Building commands

    private func timestamp(_ node: Int) -> String { Timestamp.text(nanoseconds: clocks.clock(of: node)) }
    private func trueTimestamp(plusSeconds seconds: Int64 = 0) -> String {
        Timestamp.text(nanoseconds: clocks.trueTime + seconds * 1_000_000_000)
    }
    private mutating func namespace() -> String { clocks.random.pick(Self.namespaces) }

    private func governed(_ action: GovernedCommand.Action, _ node: Int) -> GovernedCommand {
        GovernedCommand(action: action, caller: "ada", pendingID: "pending-\(index)", at: timestamp(node))
    }

    /// Builds a store command. Its expiry is either absolute and based on the true time, or a TTL added to the node's
    /// clock.
    private mutating func store(in namespace: String, _ node: Int) -> StoreCommand {
        let ttlSeconds = Int64(3_600 * (3 + clocks.random.next(below: 400)))
        let waits = namespace != "open"
        return StoreCommand(
            id: "memory-\(index)-\(clocks.random.next(below: 1_000))", tier: clocks.random.pick([.short, .mid]),
            namespace: namespace, title: "title \(clocks.random.next(below: 8))", content: "content \(index)", tags: [],
            priority: 5, confidence: 1, source: "api", at: timestamp(node),
            expiresAt: waits
                ? Timestamp.text(nanoseconds: clocks.clock(of: node) + ttlSeconds * 1_000_000_000)
                : trueTimestamp(plusSeconds: ttlSeconds),
            metadata: #"{"agent_id":"ada"}"#)
    }

    private func policyMemory(_ namespace: String, node: Int) -> StoreCommand {
        StoreCommand(
            id: "rules-\(namespace)-\(index)", tier: .mid, namespace: "rules", title: "rules of \(namespace)",
            content: "said at \(index)", tags: [], priority: 5, confidence: 1, source: "api", at: timestamp(node),
            expiresAt: trueTimestamp(plusSeconds: 604_800), metadata: #"{"agent_id":"ada"}"#)
    }

    private mutating func setPolicy(_ namespace: String, to policy: String? = nil) throws {
        let memory = try machine.store.readAtAnyLevel { reader throws(StoreError) in
            try reader.memories(afterRow: 0, limit: StoreReader.limitMax).map(\.memory).first {
                $0.title == "rules of \(namespace)"
            }
        }
        let policies = [
            "approved": #"{"approver":"human","delete":"approve","promote":"any","write":"approve"}"#,
            "strict": #"{"approver":{"agent":"cyd"},"delete":"approve","promote":"any","write":"any"}"#,
        ]
        let votes = 1 + clocks.random.next(below: 3)
        try commit(
            .setStandard(
                StandardCommand(
                    namespace: namespace, memoryID: memory?.id, placeholderID: "standard-\(index)", parent: nil,
                    policy: policy ?? policies[namespace]
                        ?? #"{"approver":{"consensus":\#(votes)},"delete":"any","promote":"any","write":"approve"}"#,
                    at: timestamp(0))),
            node: 0)
    }

    private mutating func randomMemory(in namespace: String?) throws -> Memory? {
        let found = try machine.store.readAtAnyLevel { reader throws(StoreError) in
            try reader.memories(afterRow: 0, limit: StoreReader.limitMax).map(\.memory)
        }
        .filter { memory in namespace.map { $0 == memory.namespace } ?? Self.namespaces.contains(memory.namespace) }
        return found.isEmpty ? nil : clocks.random.pick(found)
    }
}
