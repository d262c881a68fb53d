import JSON
import Testing

@testable import StateMachine

/// What somebody was promised, and which path might forget it: lives, conditions, policies, votes.
///
/// Each case is tried on a store of the level that keeps promises and on one of the level before, whose logs have to come
/// to the same rows as ever.
@Suite struct PromiseTests {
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

    private static func ask(_ action: GovernedCommand.Action, _ id: String, at seconds: Int64) -> Command {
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
    func `being recalled through a node whose clock is behind does not shorten a life`(
        level: UInt16, end: Int64
    ) throws {
        let test = try Self.store(level: level)
        try test.apply(.store(storing("m", tier: .mid, expiresAt: time(604_800))))
        try test.apply(Self.touch("m", at: 10))
        #expect(try test.memory("m")?.expiresAt == time(end))
    }

    @Test func `the recall that promotes a memory leaves its ETag, and tells the stream`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", tier: .mid, expiresAt: time(604_800))))
        let version = try test.memory("m")?.version
        for second in 1...5 { try test.apply(Self.touch("m", at: Int64(second))) }
        #expect(try test.memory("m")?.tier == .long)
        #expect(try test.memory("m")?.version == version)
        let changes = try test.read { reader throws(StoreError) in try reader.changes(after: 0, limit: 100).changes }
        #expect(changes.count == 2 && changes.last?.before?.tier == .mid)
    }

    @Test func `a memory that waited for approval lives as long as was asked for`() throws {
        let test = try Self.store()
        try Self.setPolicy(test, Self.approval)
        let asked = storing("m", title: "t", tier: .short, at: 100, expiresAt: time(100 + 21_600))
        try test.apply(Self.ask(.store(asked), "p", at: 100))
        #expect(try test.apply(Self.decide("p", at: 900_000)) == .decided(memoryID: "made-p", by: "bob"))
        #expect(try test.memory("made-p")?.expiresAt == time(900_000 + 21_600))
    }

    @Test(arguments: ["0001-01-01T00:00:00+00:00", "9999-12-31T23:59:59+00:00"])
    func `a request from the first or the last of years stops nobody`(year: String) throws {
        let test = try Self.store()
        try Self.setPolicy(test, Self.approval)
        var asked = storing("m", title: "t", expiresAt: year)
        asked.at = year
        try test.apply(Self.ask(.store(asked), "p", at: 1))
        #expect(try test.apply(Self.decide("p", at: 2)) == .decided(memoryID: "made-p", by: "bob"))
        let clock = TellTimeCommand(node: 1, round: test.store.applied().index + 1, nanoseconds: .max)
        try test.apply(.askTime(AskTimeCommand(voters: [1])))
        try test.apply(.tellTime(clock))
        try test.apply(.collect(CollectCommand(at: year, archives: true, countMax: 10)))
        var early = envelope(.store(storing("x")))
        early.timeNanoseconds = .min
        try test.apply(Array(repeating: early, count: 130))
    }

    @Test func `a deletion that waited is decided by the version that was named`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t")))
        let version = try #require(try test.memory("m")?.version)
        try Self.setPolicy(test, Self.approval)
        try test.apply(Self.ask(.delete(DeleteCommand(id: "m", expectedVersion: version)), "p", at: 1))
        try Self.setPolicy(test, #"{"delete":"approve","write":"any"}"#)
        try test.apply(.update(UpdateCommand(id: "m", content: "newer", at: time(2))))
        guard case .refused(.notExecuted, _) = try test.apply(Self.decide("p", at: 3)) else {
            Issue.record("the newer version was deleted")
            return
        }
        #expect(try test.memory("m")?.content == "newer")
    }

    @Test func `what was written while an action waited is in the archive after its approval`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("junk", title: "junk")))
        try test.apply(.store(storing("same", title: "same")))
        try Self.setPolicy(test, #"{"delete":"approve","promote":"approve","write":"approve"}"#)
        try test.apply(Self.ask(.delete(DeleteCommand(id: "junk")), "p", at: 1))
        try test.apply(Self.ask(.delete(DeleteCommand(id: "same")), "q", at: 1))
        try test.apply(Self.ask(.store(storing("m", title: "doc", content: "old", at: 1)), "r", at: 1))
        try Self.setPolicy(test, #"{"write":"any"}"#)
        try test.apply(.update(UpdateCommand(id: "junk", title: "payroll", at: time(2))))
        try test.apply(.store(storing("doc", title: "doc", content: "new", at: 2)))
        for (place, id) in ["p", "q", "r"].enumerated() { try test.apply(Self.decide(id, at: Int64(3 + place))) }
        #expect(try test.memory("junk") == nil && test.memory("same") == nil && test.memory("doc")?.content == "old")
        let archived = try test.read { reader throws(StoreError) in
            try reader.archived(namespace: nil, limit: 10, offset: 0).map(\.memory)
        }
        #expect(Set(archived.map(\.title)) == ["payroll", "doc"])
        #expect(archived.first { $0.title == "doc" }?.content == "new")
    }

    @Test func `a memory whose life ends while its promotion waits is kept by the approval`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", tier: .mid, expiresAt: time(10))))
        try Self.setPolicy(test, #"{"delete":"any","promote":"approve","write":"any"}"#)
        try test.apply(
            Self.ask(.promote(PromoteCommand(id: "m", at: time(1))), "p", at: 1))
        try test.apply(.collect(CollectCommand(at: time(20), archives: true, countMax: 10)))
        #expect(try test.memory("m") == nil)
        #expect(try test.apply(Self.decide("p", at: 30)) == .decided(memoryID: "m", by: "bob"))
        #expect(try test.memory("m")?.tier == .long && test.memory("m")?.expiresAt == nil)

        try test.apply(.store(storing("away", at: 40)))
        try test.apply(Self.ask(.promote(PromoteCommand(id: "away", at: time(41))), "q", at: 41))
        try test.apply(.archive(ArchiveCommand(ids: ["away"], reason: "archive", at: time(42))))
        try test.apply(Self.decide("q", at: 43))
        #expect(try test.memory("away") == nil, "somebody put it away on purpose")
    }

    @Test func `who may approve is said by the namespace where the memory is now`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t")))
        try Self.setPolicy(test, Self.approval)
        try Self.setPolicy(test, #"{"approver":{"agent":"cyd"},"delete":"approve","write":"any"}"#, in: "strict")
        try test.apply(Self.ask(.delete(DeleteCommand(id: "m")), "p", at: 1))
        try Self.setPolicy(test, #"{"delete":"any","write":"any"}"#)
        try test.apply(.update(UpdateCommand(id: "m", namespace: "strict", at: time(2))))
        #expect(try test.apply(Self.decide("p", at: 3)) == .refused(.wrongApprover, detail: "cyd"))
        #expect(try test.apply(Self.decide("p", by: "cyd", at: 4)) == .decided(memoryID: "m", by: "cyd"))
    }

    @Test func `fewer votes are asked for than were given: the next look at it decides`() throws {
        let test = try Self.store()
        func policy(_ votes: Int) -> String { #"{"approver":{"consensus":\#(votes)},"write":"approve"}"# }
        for agent in ["ada", "bob"] {
            try test.apply(
                .registerAgent(
                    AgentCommand(agentID: agent, agentType: "human", capabilities: [], id: "a-\(agent)", at: time(0))))
        }
        try Self.setPolicy(test, policy(3))
        try test.apply(Self.ask(.store(storing("m", title: "t")), "p", at: 1))
        #expect(try test.apply(Self.decide("p", by: "ada", at: 2)) == .voted(votes: 1, quorum: 3))
        #expect(try test.apply(Self.decide("p", by: "bob", at: 3)) == .voted(votes: 2, quorum: 3))
        try Self.setPolicy(test, policy(2))
        #expect(try test.apply(Self.decide("p", by: "bob", at: 4)) == .decided(memoryID: "made-p", by: "bob"))
    }

    @Test func `a policy does not end with the life of the memory that holds it`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("rules", tier: .mid, expiresAt: time(604_800))))
        try Self.setPolicy(test, Self.approval, memory: "rules")
        #expect(try test.memory("rules")?.tier == .long)
        #expect(try test.memory("rules")?.expiresAt == nil)
        try test.apply(
            .forget(ForgetCommand(namespace: "global", tier: nil, pattern: nil, archives: true, at: time(1))))
        #expect(try test.memory("rules") != nil)
        let outcome = try test.apply(Self.ask(.store(storing("m")), "p", at: 2))
        #expect(outcome == .queued(pendingID: "p", memoryID: nil))
    }

    @Test func `storing the text of a standard again, or changing its metadata, leaves the policy`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("rules", title: "rules", namespace: "elsewhere")))
        try Self.setPolicy(test, Self.approval, memory: "rules")
        try test.apply(.store(storing("x", title: "rules", content: "again", namespace: "elsewhere")))
        try test.apply(.update(UpdateCommand(id: "rules", metadata: #"{"k":1}"#, at: time(2))))
        #expect(try test.memory("rules")?.metadataObject["governance"] != nil)
        try test.apply(.update(UpdateCommand(id: "rules", metadata: #"{"governance":null}"#, at: time(3))))
        let outcome = try test.apply(Self.ask(.store(storing("m")), "p", at: 4))
        #expect(outcome == .stored(id: "m", version: 7, created: true), "whoever says so ends it")
    }

    @Test func `a policy holds for many memories at once`() throws {
        let test = try Self.store()
        try Self.setPolicy(test, #"{"write":"registered"}"#)
        guard case .storedBatch(let outcomes) = try test.apply(.storeBatch([storing("m")])) else {
            Issue.record("another outcome")
            return
        }
        guard case .denied = outcomes.first else {
            Issue.record("\(outcomes) passed by the policy")
            return
        }
    }

    @Test(arguments: [(UInt16(2), "global"), (UInt16(3), "open")])
    func `a policy holds for what is moved into its namespace`(level: UInt16, end: String) throws {
        let test = try Self.store(level: level)
        try Self.setPolicy(test, Self.approval)
        var command = storing("m")
        command.namespace = "open"
        try test.apply(.store(command))
        try test.apply(.update(UpdateCommand(id: "m", namespace: "global", at: time(1))))
        #expect(try test.memory("m")?.namespace == end)
    }

    @Test func `what is stored over an expired memory can be seen`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", tier: .mid, at: 0, expiresAt: time(100))))
        try test.apply(.store(storing("x", title: "t", content: "new", tier: .mid, at: 500)), at: 500)
        let now = time(500)
        let found = try test.read { reader throws(StoreError) in try reader.list(ListQuery(limit: 10), now: now) }
        #expect(found.map(\.content) == ["new"])
    }

    @Test func `a request is remembered though the nodes' clocks stood apart, or still, for days before they agreed`()
        throws
    {
        let test = try Self.store()
        func agree(at seconds: Int64) throws {
            try test.apply(.askTime(AskTimeCommand(voters: [1])), at: seconds)
            let round = test.store.applied().index
            let time = baseNanoseconds + seconds * 1_000_000_000
            try test.apply(.tellTime(TellTimeCommand(node: 1, round: round, nanoseconds: time)), at: seconds)
        }
        try agree(at: 10)
        // Three days later, and nobody has said so yet.
        let late: Int64 = 3 * 86_400
        let first = try test.apply(.store(storing("m", title: "t", content: "first")), at: late, key: "k")
        try test.apply(.update(UpdateCommand(id: "m", content: "since then", at: time(late + 1))), at: late + 1)
        try agree(at: late + 2)
        #expect(try test.apply(.store(storing("m", title: "t", content: "first")), at: late + 3, key: "k") == first)
        #expect(try test.memory("m")?.content == "since then")
        // Kept for a day from then on, and no longer.
        for step in 1...49 { try agree(at: late + Int64(step) * 1_800) }
        #expect(
            try test.apply(.store(storing("m", title: "t", content: "first")), at: late + 88_300, key: "k") != first)
    }
}
