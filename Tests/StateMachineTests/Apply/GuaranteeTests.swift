import JSON
import Testing

@testable import MnemeStore
@testable import StateMachine

/// Guarantees of feature level 3 that a less common code path could break: expiry, version preconditions, policies and
/// votes.
///
/// The parameterized cases that take a level also run at level 2, whose logs must still replay to the same rows.
@Suite struct GuaranteeTests {
    private static func store(level: UInt16 = FeatureLevel.max) throws -> TestStore {
        let test = try TestStore()
        _ = try test.store.apply([
            LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: level), command: [1])
        ])
        return test
    }

    private static func touch(_ id: String, at seconds: Int64) -> Command {
        .touch(
            TouchCommand(
                ids: [id], at: time(seconds), atNanoseconds: baseNanoseconds + seconds * 1_000_000_000,
                shortStepSeconds: 3_600, midStepSeconds: 86_400))
    }

    private static func request(_ action: GovernedCommand.Action, _ id: String, at seconds: Int64) -> Command {
        .governed(GovernedCommand(action: action, caller: "dan", pendingID: id, at: time(seconds)))
    }

    private static func decide(_ id: String, by caller: String = "bob", at seconds: Int64) -> Command {
        .decide(
            DecideCommand(pendingID: id, isApproval: true, caller: caller, freshID: "made-\(id)", at: time(seconds)))
    }

    private static func setPolicy(
        _ test: TestStore, _ policy: String, in namespace: String = "global", memory: String? = nil
    ) throws {
        let outcome = try test.apply(
            .setStandard(
                StandardCommand(
                    namespace: namespace, memoryID: memory, placeholderID: "standard-\(namespace)", parent: nil,
                    policy: policy, at: time(0))))
        guard case .standardSet = outcome else {
            Issue.record("\(outcome)")
            return
        }
    }

    private static let approval = #"{"delete":"approve","promote":"any","write":"approve"}"#

    @Test(arguments: [(UInt16(2), Int64(10 + 86_400)), (UInt16(3), Int64(604_800))])
    func `a recall through a node whose clock is behind does not shorten the expiry`(
        level: UInt16, end: Int64
    ) throws {
        let test = try Self.store(level: level)
        try test.apply(.store(storing("m", tier: .mid, expiresAt: time(604_800))))
        try test.apply(Self.touch("m", at: 10))
        #expect(try test.memory("m")?.expiresAt == time(end))
    }

    @Test func `a recall that promotes a memory keeps its ETag and records a change`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", tier: .mid, expiresAt: time(604_800))))
        let version = try test.memory("m")?.version
        for second in 1...5 { try test.apply(Self.touch("m", at: Int64(second))) }
        #expect(try test.memory("m")?.tier == .long)
        #expect(try test.memory("m")?.version == version)
        let changes = try test.read { reader throws(StoreError) in try reader.changes(after: 0, limit: 100).changes }
        #expect(changes.count == 2 && changes.last?.before?.tier == .mid)
    }

    @Test func `the TTL of an approved memory starts at its approval`() throws {
        let test = try Self.store()
        try Self.setPolicy(test, Self.approval)
        let asked = storing("m", title: "t", tier: .short, at: 100, expiresAt: time(100 + 21_600))
        try test.apply(Self.request(.store(asked), "p", at: 100))
        #expect(try test.apply(Self.decide("p", at: 900_000)) == .decided(memoryID: "made-p", by: "bob"))
        #expect(try test.memory("made-p")?.expiresAt == time(900_000 + 21_600))
    }

    @Test(arguments: ["0001-01-01T00:00:00+00:00", "9999-12-31T23:59:59+00:00"])
    func `timestamps in the years 1 and 9999 do not stop apply`(year: String) throws {
        let test = try Self.store()
        try Self.setPolicy(test, Self.approval)
        var asked = storing("m", title: "t", expiresAt: year)
        asked.at = year
        try test.apply(Self.request(.store(asked), "p", at: 1))
        #expect(try test.apply(Self.decide("p", at: 2)) == .decided(memoryID: "made-p", by: "bob"))
        let clock = ReportTimeCommand(node: 1, round: test.store.applied().index + 1, nanoseconds: .max)
        try test.apply(.requestTime(RequestTimeCommand(voters: [1])))
        try test.apply(.reportTime(clock))
        try test.apply(.collect(CollectCommand(at: year, archives: true, countMax: 10)))
        var early = envelope(.store(storing("x")))
        early.timeNanoseconds = .min
        try test.apply(Array(repeating: early, count: 130))
    }

    @Test func `an approved deletion still checks the version that its request expected`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t")))
        let version = try #require(try test.memory("m")?.version)
        try Self.setPolicy(test, Self.approval)
        try test.apply(Self.request(.delete(DeleteCommand(id: "m", expectedVersion: version)), "p", at: 1))
        try Self.setPolicy(test, #"{"delete":"approve","write":"any"}"#)
        try test.apply(.update(UpdateCommand(id: "m", content: "newer", at: time(2))))
        guard case .refused(.outdatedRequest, _) = try test.apply(Self.decide("p", at: 3)) else {
            Issue.record("the newer version was deleted")
            return
        }
        #expect(try test.memory("m")?.content == "newer")
    }

    @Test func `content written while an action was pending is archived on approval`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("junk", title: "junk")))
        try test.apply(.store(storing("same", title: "same")))
        try Self.setPolicy(test, #"{"delete":"approve","promote":"approve","write":"approve"}"#)
        try test.apply(Self.request(.delete(DeleteCommand(id: "junk")), "p", at: 1))
        try test.apply(Self.request(.delete(DeleteCommand(id: "same")), "q", at: 1))
        try test.apply(Self.request(.store(storing("m", title: "doc", content: "old", at: 1)), "r", at: 1))
        try Self.setPolicy(test, #"{"write":"any"}"#)
        try test.apply(.update(UpdateCommand(id: "junk", title: "payroll", at: time(2))))
        try test.apply(.store(storing("doc", title: "doc", content: "new", at: 2)))
        for (offset, id) in ["p", "q", "r"].enumerated() { try test.apply(Self.decide(id, at: Int64(3 + offset))) }
        #expect(try test.memory("junk") == nil && test.memory("same") == nil && test.memory("doc")?.content == "old")
        let archived = try test.read { reader throws(StoreError) in
            try reader.archived(namespace: nil, limit: 10, offset: 0).map(\.memory)
        }
        #expect(Set(archived.map(\.title)) == ["payroll", "doc"])
        #expect(archived.first { $0.title == "doc" }?.content == "new")
    }

    @Test func `approving a promotion restores a memory that expired while it was pending`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", tier: .mid, expiresAt: time(10))))
        try Self.setPolicy(test, #"{"delete":"any","promote":"approve","write":"any"}"#)
        try test.apply(
            Self.request(.promote(PromoteCommand(id: "m", at: time(1))), "p", at: 1))
        try test.apply(.collect(CollectCommand(at: time(20), archives: true, countMax: 10)))
        #expect(try test.memory("m") == nil)
        #expect(try test.apply(Self.decide("p", at: 30)) == .decided(memoryID: "m", by: "bob"))
        #expect(try test.memory("m")?.tier == .long && test.memory("m")?.expiresAt == nil)

        try test.apply(.store(storing("away", at: 40)))
        try test.apply(Self.request(.promote(PromoteCommand(id: "away", at: time(41))), "q", at: 41))
        try test.apply(.archive(ArchiveCommand(ids: ["away"], reason: "archive", at: time(42))))
        try test.apply(Self.decide("q", at: 43))
        #expect(try test.memory("away") == nil, "an explicitly archived memory is not restored")
    }

    @Test func `the approver is determined by the memory's current namespace`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t")))
        try Self.setPolicy(test, Self.approval)
        try Self.setPolicy(test, #"{"approver":{"agent":"cyd"},"delete":"approve","write":"any"}"#, in: "strict")
        try test.apply(Self.request(.delete(DeleteCommand(id: "m")), "p", at: 1))
        try Self.setPolicy(test, #"{"delete":"any","write":"any"}"#)
        try test.apply(.update(UpdateCommand(id: "m", namespace: "strict", at: time(2))))
        #expect(try test.apply(Self.decide("p", at: 3)) == .refused(.wrongApprover, detail: "cyd"))
        #expect(try test.apply(Self.decide("p", by: "cyd", at: 4)) == .decided(memoryID: "m", by: "cyd"))
    }

    @Test func `after the quorum is lowered, repeating a vote decides the action`() throws {
        let test = try Self.store()
        func policy(_ votes: Int) -> String { #"{"approver":{"consensus":\#(votes)},"write":"approve"}"# }
        for agent in ["ada", "bob"] {
            try test.apply(
                .registerAgent(
                    AgentCommand(agentID: agent, agentType: "human", capabilities: [], id: "a-\(agent)", at: time(0))))
        }
        try Self.setPolicy(test, policy(3))
        try test.apply(Self.request(.store(storing("m", title: "t")), "p", at: 1))
        #expect(try test.apply(Self.decide("p", by: "ada", at: 2)) == .voted(votes: 1, quorum: 3))
        #expect(try test.apply(Self.decide("p", by: "bob", at: 3)) == .voted(votes: 2, quorum: 3))
        try Self.setPolicy(test, policy(2))
        #expect(try test.apply(Self.decide("p", by: "bob", at: 4)) == .decided(memoryID: "made-p", by: "bob"))
    }

    @Test func `a memory that holds a policy neither expires nor is removed by forget`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("rules", tier: .mid, expiresAt: time(604_800))))
        try Self.setPolicy(test, Self.approval, memory: "rules")
        #expect(try test.memory("rules")?.tier == .long)
        #expect(try test.memory("rules")?.expiresAt == nil)
        try test.apply(
            .forget(ForgetCommand(namespace: "global", tier: nil, pattern: nil, archives: true, at: time(1))))
        #expect(try test.memory("rules") != nil)
        let outcome = try test.apply(Self.request(.store(storing("m")), "p", at: 2))
        #expect(outcome == .queued(pendingID: "p", memoryID: nil))
    }

    @Test func `storing a standard again or updating its metadata keeps the policy`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("rules", title: "rules", namespace: "elsewhere")))
        try Self.setPolicy(test, Self.approval, memory: "rules")
        try test.apply(.store(storing("x", title: "rules", content: "again", namespace: "elsewhere")))
        try test.apply(.update(UpdateCommand(id: "rules", metadata: #"{"k":1}"#, at: time(2))))
        #expect(try test.memory("rules")?.metadataObject["governance"] != nil)
        try test.apply(.update(UpdateCommand(id: "rules", metadata: #"{"governance":null}"#, at: time(3))))
        let outcome = try test.apply(Self.request(.store(storing("m")), "p", at: 4))
        #expect(outcome == .stored(id: "m", version: 7, created: true), "an explicit null removes the policy")
    }

    @Test func `a policy applies to batch stores`() throws {
        let test = try Self.store()
        try Self.setPolicy(test, #"{"write":"registered"}"#)
        guard case .storedBatch(let outcomes) = try test.apply(.storeBatch([storing("m")])) else {
            Issue.record("unexpected outcome")
            return
        }
        guard case .denied = outcomes.first else {
            Issue.record("\(outcomes) bypassed the policy")
            return
        }
    }

    @Test(arguments: [(UInt16(2), "global"), (UInt16(3), "open")])
    func `a policy applies to a memory that is moved into its namespace`(level: UInt16, end: String) throws {
        let test = try Self.store(level: level)
        try Self.setPolicy(test, Self.approval)
        var command = storing("m")
        command.namespace = "open"
        try test.apply(.store(command))
        try test.apply(.update(UpdateCommand(id: "m", namespace: "global", at: time(1))))
        #expect(try test.memory("m")?.namespace == end)
    }

    @Test func `a memory stored over an expired one is visible`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", tier: .mid, at: 0, expiresAt: time(100))))
        try test.apply(.store(storing("x", title: "t", content: "new", tier: .mid, at: 500)), at: 500)
        let now = time(500)
        let found = try test.read { reader throws(StoreError) in try reader.list(ListQuery(limit: 10), now: now) }
        #expect(found.map(\.content) == ["new"])
    }

    @Test func `an idempotency key survives days without an agreed time`()
        throws
    {
        let test = try Self.store()
        func agree(at seconds: Int64) throws {
            try test.apply(.requestTime(RequestTimeCommand(voters: [1])), at: seconds)
            let round = test.store.applied().index
            let time = baseNanoseconds + seconds * 1_000_000_000
            try test.apply(.reportTime(ReportTimeCommand(node: 1, round: round, nanoseconds: time)), at: seconds)
        }
        try agree(at: 10)
        // Three days pass without a clock round.
        let late: Int64 = 3 * 86_400
        let first = try test.apply(.store(storing("m", title: "t", content: "first")), at: late, key: "k")
        try test.apply(.update(UpdateCommand(id: "m", content: "since then", at: time(late + 1))), at: late + 1)
        try agree(at: late + 2)
        #expect(try test.apply(.store(storing("m", title: "t", content: "first")), at: late + 3, key: "k") == first)
        #expect(try test.memory("m")?.content == "since then")
        // The outcome is kept for one day from the new agreed time, and then expires.
        for step in 1...49 { try agree(at: late + Int64(step) * 1_800) }
        #expect(
            try test.apply(.store(storing("m", title: "t", content: "first")), at: late + 88_300, key: "k") != first)
    }
}
