@testable import Raft
@testable import Simulator

/// A state machine that records its calls and fails on demand.
final class RecordingMachine: ReplicatedStateMachine, @unchecked Sendable {
    // Sendable: used only on the thread that runs virtual time.
    var position = LogPosition.zero
    var batches: [(atNanoseconds: UInt64, indexes: [UInt64])] = []
    var checkpoints: [UInt64] = []
    var applyError: StateMachineError?
    var installError: StateMachineError?
    let time: VirtualTime
    init(time: VirtualTime) { self.time = time }

    /// The configuration that the state machine reports after a snapshot is installed.
    var installedConfiguration: AppliedConfiguration?
    var commands: [CommittedCommand] = []
    func appliedPosition() -> AppliedPosition {
        AppliedPosition(position: position, digest: [], configuration: installedConfiguration)
    }
    func apply(_ commands: [CommittedCommand]) throws(StateMachineError) -> [[UInt8]] {
        if let applyError { throw applyError }
        for command in commands {
            guard command.position.index == position.index.next else { throw StateMachineError("a gap") }
            position = command.position
        }
        self.commands += commands
        batches.append((time.nowNanoseconds, commands.map(\.position.index.rawValue)))
        return commands.map { _ in [] }
    }
    var takenCountMax = Int.max
    func applyFirst(of commands: [CommittedCommand]) throws(StateMachineError) -> [[UInt8]] {
        defer { hasOpenTransaction = leavesOpen }
        return try apply(Array(commands.prefix(takenCountMax)))
    }
    var leavesOpen = false
    var hasOpenTransaction = false
    var endError: StateMachineError?
    var housekeepingCount = 0
    var isHousekeepingUrgent = false
    var housekeepingResult = Result<Bool, StateMachineError>.success(false)
    func runHousekeeping() throws(StateMachineError) -> Bool {
        housekeepingCount += 1
        return try housekeepingResult.get()
    }
    func endTransaction() throws(StateMachineError) {
        if let endError { throw endError }
        hasOpenTransaction = false
    }
    func checkpoint() throws(StateMachineError) -> LogPosition {
        checkpoints.append(position.index.rawValue)
        return position
    }
    func prepareSnapshot() throws(StateMachineError) -> @Sendable () -> Result<SnapshotFile, StateMachineError> {
        let file = SnapshotFile(position: position, path: "p", sizeBytes: 1, digest: [])
        return { .success(file) }
    }
    func installIncoming(
        identifier: UInt64, totalBytes: UInt64, digest: [UInt8], position: LogPosition
    ) throws(StateMachineError) {
        if let installError { throw installError }
        self.position = position
    }
    func readSnapshot(_ file: SnapshotFile, atBytes: UInt64, count: Int) throws(StateMachineError) -> [UInt8] { [] }
    func discardSnapshot(_ file: SnapshotFile) {}
    func writeIncoming(identifier: UInt64, atBytes: UInt64, bytes: [UInt8]) throws(StateMachineError) {}
    func discardIncoming(identifier: UInt64) {}
}

/// Runs an applier on virtual time and records all of its callbacks.
final class ApplierFixture: @unchecked Sendable {
    // Sendable: used only on the thread that runs virtual time.
    static let queueDelayNanosecondsMax: UInt64 = 100
    let time = VirtualTime()
    let machine: RecordingMachine
    let waiters: Waiters
    private(set) var applied: [UInt64] = []
    private(set) var checkpointed: [UInt64] = []
    private(set) var events: [String] = []
    private(set) var failures: [String] = []
    private(set) var finished = 0
    private(set) var configurations: [LoggedConfiguration?] = []
    private var applier: Applier?

    init(_ change: (inout NodeOptions) -> Void = { _ in }) {
        var options = NodeOptions()
        change(&options)
        machine = RecordingMachine(time: time)
        waiters = Waiters(node: NodeID(1), run: 1, countMax: 10_000, applied: .zero)
        let port = Applier.Callbacks(
            applied: { [self] in applied.append($0.rawValue) },
            snapshot: { [self] event in
                switch event {
                case .installFinished(_, let position, let configuration, let problem):
                    configurations.append(configuration)
                    events.append("installed \(position?.index.rawValue ?? 0) \(problem ?? "")")
                case .pinned(let peer, _): events.append("pinned for \(peer.rawValue)")
                default: events.append("unexpected")
                }
            },
            checkpointed: { [self] in checkpointed.append($0.index.rawValue) },
            fail: { [self] in failures.append($0) })
        let queue = VirtualQueue(time: time, delayNanosecondsMax: Self.queueDelayNanosecondsMax)
        applier = Applier(
            machine: machine, serialQueue: queue, clock: VirtualClock(time: time, node: NodeID(1)), options: options,
            waiters: waiters,
            gauges: NodeGauges(), callbacks: port)
    }

    func submit(_ work: Applier.Work...) { applier?.submit(work) }
    func finish() { submit(.finish { [self] in finished += 1 }) }
    /// Registers `count` waiting proposals.
    func wait(_ count: Int) {
        for _ in 0..<count { _ = waiters.addProposal(deadlineNanoseconds: .max) { _ in } }
    }
    func install(_ index: UInt64) {
        submit(
            .install(
                identifier: 1, totalBytes: 1, digest: [],
                position: LogPosition(index: LogIndex(index), term: Term(1))))
    }
    func run(_ nanoseconds: UInt64 = 1_000_000_000) { time.run(forNanoseconds: nanoseconds) }
    var indexes: [UInt64] { machine.batches.flatMap(\.indexes) }
}
