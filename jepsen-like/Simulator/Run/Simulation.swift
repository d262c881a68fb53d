import Raft
import SimulationCheckers

/// Executes one plan. The safety phase injects faults until all requests are answered. The liveness phase then heals
/// one quorum, which must make progress without the other nodes.
///
/// A node that halts counts as a failure unless an injected fault explains it.
public final class Simulation: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    enum Phase { case safety, liveness }

    public let plan: Plan
    public let cluster: SimulatedCluster
    public let canonical = CanonicalLog()
    var phase = Phase.safety
    /// The nodes that clients send requests to: all nodes in the safety phase, and the core in the liveness phase.
    var clientNodes: [NodeID] = []
    var outcome: RunOutcome
    /// The ID for the next node that a membership change adds.
    var nextNodeID: NodeID
    var lastVoter: NodeID?
    var snapshotParty: NodeID?
    var triggerRNG: SplitMix64
    var triggerCount = 0
    /// The node that most recently began installing a snapshot, and when.
    var installing: (node: NodeID, atNanoseconds: UInt64) = (NodeID(0), 0)
    /// The time at which a directory was last wiped or restored.
    var lastWipeNanoseconds: UInt64 = 0
    var probes: ProbeMonitor
    private var workload: Workload?
    private var checkCountdown = 0
    /// Receives each line of the trace.
    public var trace: ((String) -> Void)?
    /// The space-time diagram, or nil unless `enableDiagram()` was called.
    public private(set) var diagram: SpaceTimeDiagram?

    public init(plan: Plan) {
        self.plan = plan
        outcome = RunOutcome(seed: plan.seed, profile: plan.profile)
        let limits = plan.workload.limits
        let log = canonical
        cluster = SimulatedCluster(seed: plan.seed, options: plan.cluster) { node, _ in
            RegisterMachineHost(limits: limits, node: node, log: log)
        }
        nextNodeID = NodeID(UInt64(plan.nodeCount) + 1)
        triggerRNG = cluster.streams.stream(.triggers)
        probes = ProbeMonitor()
        clientNodes = cluster.ids
        cluster.monitor.onEvent = { [unowned self] in handleEvent($0, on: $1) }
        cluster.monitor.onChange = { [unowned self] in handleStateChange($0, from: $1, to: $2) }
        cluster.onStop = { [unowned self] in stopped($0, because: $1) }
        cluster.onMessage = { [unowned self] in probes.observe($0, in: cluster, &outcome.counters) }
    }

    public var now: UInt64 { cluster.time.nowNanoseconds }

    /// Runs the plan to completion. The same plan always gives the same outcome, including the event hash.
    public func perform() -> RunOutcome {
        for id in cluster.ids { start(id) }
        if plan.hasWorkload {
            let newWorkload = Workload(
                seed: cluster.streams.stream(.workload).peekNext, options: plan.workload, cluster: self)
            workload = newWorkload
            newWorkload.start()
        }
        scheduleFaults()
        scheduleUpgrade()
        runSafety()
        outcome.safetyEndNanoseconds = now
        if hasNoFindings, plan.hasLivenessPhase, plan.profile != .idle { runLiveness() }
        checkResults()
        outcome.eventHash = cluster.time.eventHash
        outcome.events = cluster.time.eventCount
        outcome.virtualNanoseconds = now
        outcome.leaders = cluster.monitor.leaderCount
        outcome.messages = cluster.network.deliveredCount
        outcome.triggeredCrashes = triggerCount
        return outcome
    }

    /// Starts recording a space-time diagram. Call it before `perform()`.
    public func enableDiagram() {
        diagram = SpaceTimeDiagram()
        cluster.network.onTransmit = { [unowned self] in diagram?.recordMessage($0, sent: now, arrival: $1) }
    }
    func mark(_ node: NodeID, _ label: String) { diagram?.mark(node, at: now, label) }

    var hasNoFindings: Bool { outcome.findings.isEmpty && cluster.monitor.violations.isEmpty }
    var isWorkloadFinished: Bool { workload?.isFinished ?? false }
    var waiting: [String] { workload?.waiting ?? [] }

    func recordFinding(_ runClass: RunClass, _ text: String) {
        outcome.runClass = max(outcome.runClass, runClass)
        if outcome.findings.count < 20 { outcome.findings.append(text) }
        trace?("\(timestamp) FINDING \(runClass.name): \(text)")
    }

    /// Returns true on every 64th call. It is called after every event, and checking all clients costs more than most
    /// events do.
    func isCheckDue() -> Bool {
        checkCountdown -= 1
        guard checkCountdown <= 0 else { return false }
        checkCountdown = 64
        return true
    }

    private func runSafety() {
        let duration = plan.profile == .idle ? plan.faultsEndNanoseconds : plan.safetyNanosecondsMax
        cluster.run(forNanoseconds: duration) {
            guard isCheckDue() else { return false }
            foldStates()
            return !hasNoFindings || isWorkloadFinished
        }
    }

    /// Mixes each node's state into the event hash, so that runs whose internal state diverges get different hashes.
    func foldStates() {
        for id in cluster.ids {
            guard let summary = cluster.summary(id) else { continue }
            cluster.time.fold(summary.term.rawValue << 32 ^ summary.commit.rawValue << 16 ^ summary.last.index.rawValue)
            if let machine = cluster.machine(id) as? RegisterMachine { cluster.time.fold(machine.digestValue) }
        }
    }

    private func checkResults() {
        for violation in cluster.monitor.violations { recordFinding(.correctness, violation) }
        guard let workload else { return }
        outcome.answered = workload.statistics.answered
        let result = workload.check(canonical)
        for violation in result.violations { recordFinding(.correctness, violation) }
        outcome.undecided = result.undecided.count
    }

    // MARK: Starting and stopping

    /// Starts a node. If an injected disk fault makes the start fail, it is retried a second later, unless the node's
    /// data is permanently damaged.
    func start(_ id: NodeID) {
        let node = cluster.node(id)
        guard !node.isRunning else { return }
        let before = node.lastView?.durableIndex ?? .zero
        do {
            try cluster.start(id)
            if let after = cluster.summary(id)?.durableIndex, after < before {
                recordFinding(
                    .correctness,
                    "invariant 9: \(id) had its log on disk up to \(before) and starts again with \(after)")
            }
            trace?("\(timestamp) \(id) starts")
            mark(id, "starts")
        } catch {
            outcome.counters.count(.startRefused)
            trace?("\(timestamp) \(id) does not start: \(error)")
            guard !node.isDamaged else { return }
            guard Self.isInjected("\(error)") else {
                return recordFinding(.correctness, "\(id) refuses to start: \(error)")
            }
            cluster.node(id).disk.clearFaults()
            later(1_000_000_000) { [self] in start(id) }
        }
    }

    /// Schedules `work`, which is skipped if the safety phase has ended by then.
    func later(_ nanoseconds: UInt64, _ work: @escaping @Sendable () -> Void) {
        cluster.time.schedule(afterNanoseconds: nanoseconds) { [self] in
            if phase == .safety { work() }
        }
    }

    private func stopped(_ id: NodeID, because reason: String) {
        trace?("\(timestamp) \(id) stopped itself: \(reason)")
        mark(id, reason)
        let node = cluster.node(id)
        if node.isDamaged, reason.contains("older copy") { outcome.counters.count(.outdatedCopyStopped) }
        if reason.contains("no space") || reason.contains("not enough disk space") {
            outcome.counters.count(.stoppedByFullDisk)
        } else if Self.isInjected(reason) {
            outcome.counters.count(.stoppedByDiskError)
        } else if plan.cluster.core.featureLevelMin > 0, reason.contains("a newer build") {
            // The level rose while the node did not respond. An operator would follow the message, in any phase.
            outcome.counters.count(.olderBuildStopped)
            node.isOlderBuild = false
            if phase != .safety { cluster.time.schedule(afterNanoseconds: 500_000_000) { [self] in start(id) } }
        } else if !node.isDamaged, !(node.wasRemoved && reason.contains("needs a newer build")) {
            // A removed node may still receive entries that need a newer build, so that halt is expected.
            recordFinding(.correctness, "\(id) stopped itself: \(reason)")
        }
        later(500_000_000) { [self] in start(id) }
    }

    /// Returns whether an error message comes from an injected fault.
    static func isInjected(_ reason: String) -> Bool {
        [
            "injected error", "no space left", "not enough disk space for log file", "the power went off",
            "the power is off",
        ]
        .contains { reason.contains($0) }
    }

    var timestamp: String {
        let microseconds = now / 1_000
        let fraction = String(microseconds % 1_000_000)
        return "\(microseconds / 1_000_000)." + String(repeating: "0", count: 6 - fraction.count) + fraction
    }
}
