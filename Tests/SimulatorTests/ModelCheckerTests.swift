import RaftCore
import Testing

@testable import ModelChecker

/// Tests the model checker: complete explorations of small settings, its components, and its ability to find
/// violations.
@Suite struct ModelCheckerTests {
    private func explore(_ setting: ModelSetting) -> ExplorationReport {
        var explorer = Explorer(setting)
        return explorer.explore()
    }

    private func expectComplete(_ report: ExplorationReport, _ location: SourceLocation = #_sourceLocation) {
        #expect(report.isComplete, "\(report.lines.joined(separator: "\n"))", sourceLocation: location)
        #expect(report.violation == nil, sourceLocation: location)
    }

    @Test func `every interleaving of a first election keeps the invariants`() {
        var setting = ModelSetting.elections
        setting.termMax = 1
        setting.restartsMax = 0
        let report = explore(setting)
        expectComplete(report)
        #expect(report.coverage.leadersMax == 1)
        #expect(report.states > 1000)
    }

    @Test func `every interleaving of replacing a voter keeps the invariants`() {
        let setting = ModelSetting.joiningPair
        let report = explore(setting)
        expectComplete(report)
        #expect(report.coverage.jointSeen)
        #expect(report.coverage.leadersMax == 2)
    }

    @Test func `every interleaving of replication in one term keeps the invariants`() {
        var setting = ModelSetting.replication
        setting.termMax = 1
        setting.proposalsMax = 1
        setting.duplicatesMax = 1
        setting.messagesMax = 2
        let report = explore(setting)
        expectComplete(report)
        #expect(report.coverage.committedMax == 2)
    }

    @Test func `exploring twice visits the same states`() {
        var setting = ModelSetting.storage
        setting.messagesMax = 2
        setting.restartsMax = 0
        let first = explore(setting)
        let second = explore(setting)
        expectComplete(first)
        #expect(first.states == second.states)
        #expect(first.transitions == second.transitions)
        #expect(first.depth == second.depth)
    }

    /// With symmetry reduction, states that differ only by node names count once. Without it, each counts separately.
    @Test func `symmetry reduction changes only the number of states`() {
        var setting = ModelSetting.elections
        setting.termMax = 1
        setting.restartsMax = 0
        setting.heartbeats = false
        setting.messagesMax = 2
        let folded = explore(setting)
        setting.interchangeable = []
        let unfolded = explore(setting)
        expectComplete(folded)
        expectComplete(unfolded)
        // Almost every equivalence class contains all six permutations of the three nodes.
        #expect(folded.states * 5 < unfolded.states)
        #expect(folded.states * 6 >= unfolded.states)
        #expect(folded.depth == unfolded.depth)
    }

    @Test func `an exploration that reaches its state limit is reported as incomplete`() {
        var setting = ModelSetting.elections
        setting.statesMax = 100
        let report = explore(setting)
        #expect(!report.isComplete)
        #expect(report.violation == nil)
        #expect(report.lines.contains { $0.contains("NOT complete") })
    }

    // MARK: Detecting violations

    /// Both nodes have an entry with the same index and term, but different predecessors. No correct execution reaches
    /// this state.
    @Test func `contradictory logs are reported as a violation with a trace`() {
        var setting = ModelSetting.divergence
        setting.startingLogs = [1: [1, 2], 2: [2, 2]]
        let report = explore(setting)
        #expect(report.violation != nil)
        #expect(report.trace.count == report.depth + 2)
        #expect(report.trace.first?.contains("start") == true)
    }

    @Test func `a second leader, a second vote and a missing committed entry are violations`() throws {
        var history = History(nodeCount: 3, termMax: 3)
        let facts = NodeStateInfo(
            id: NodeID(1), role: .leader, term: Term(2), commit: .zero, log: [], durableLog: [],
            configuration: Configuration(voters: [NodeID(1), NodeID(2), NodeID(3)]))
        try history.record(facts, StepResult(node: 0, votes: [History.SentVote(term: Term(2), vote: NodeID(1))]))
        var rival = facts
        rival.id = NodeID(2)
        #expect(throws: Violation.self) { try history.record(rival, StepResult(node: 0)) }
        #expect(throws: Violation.self) {
            try history.record(facts, StepResult(node: 0, votes: [History.SentVote(term: Term(2), vote: NodeID(3))]))
        }
        history.committed = [History.Committed(entry: 7, knownIn: Term(1))]
        #expect(throws: Violation.self) { try history.check(leader: facts) }
    }

    // MARK: Components

    @Test func `a disk reports a vote that changes within a term`() {
        var disk = ModelDisk()
        #expect(disk.apply(PersistRequest(sequence: 1, hardState: HardState(term: Term(1), vote: NodeID(1)))) == nil)
        let problem = disk.apply(PersistRequest(sequence: 2, hardState: HardState(term: Term(1), vote: NodeID(2))))
        #expect(problem?.invariant == .oneVotePerTerm)
        let older = disk.apply(PersistRequest(sequence: 3, hardState: HardState(term: .zero)))
        #expect(older?.invariant == .termNeverDecreases)
    }

    @Test func `states that differ only by node names have equal encodings after renaming`() {
        func words(_ vote: UInt64, names: [UInt64]) -> [UInt64] {
            var encoder = ExplorationEncoder(names: names)
            encoder.hardState(HardState(term: Term(3), vote: NodeID(vote)))
            encoder.nodes([NodeID(1), NodeID(vote)])
            return encoder.words
        }
        #expect(words(2, names: []) != words(3, names: []))
        #expect(words(2, names: [0, 1, 2, 3]) == words(3, names: [0, 1, 3, 2]))
    }

    /// A field that the encoding omits could make two different states appear equal.
    @Test func `the encoding covers every field of the core`() {
        #expect(RaftCore.fieldsUnknownToExploration() == [])
    }

    @Test func `the visited set keeps its states when it grows`() {
        var set = VisitedSet()
        for number in 0..<10_000 as Range<UInt64> {
            #expect(set.insert(StateKey(words: [number], salt: 0), parent: 0) == UInt32(number))
        }
        for number in 0..<10_000 as Range<UInt64> {
            #expect(set.insert(StateKey(words: [number], salt: 0), parent: 0) == nil)
        }
    }
}
