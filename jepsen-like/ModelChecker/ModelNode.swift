import RaftCore

/// An event at one node. A separate numeric parameter identifies the message, proposal or membership change.
enum LocalEvent: UInt32 {
    case deliver = 1
    /// The election timer expires.
    case electionTimeout
    /// The leader has been silent for the minimum election timeout, so the node may now vote for another candidate.
    case leaderSilence
    case heartbeat
    /// The leader resends its unanswered probes.
    case probeAgain
    /// A leader tick in which no timer expires. The leader uses it to advance membership changes.
    case leaderTick
    /// A leadership transfer times out.
    case transferDeadline
    /// The leader checks whether a quorum still responds (CheckQuorum).
    case quorumCheck
    /// The leader gives up on unacknowledged appends and returns to probing.
    case giveUp
    case propose
    case change
    case read
    case transfer
    /// The oldest in-flight write becomes durable.
    case write
    /// The process crashes and restarts. The parameter is the number of in-flight writes that survive.
    case restart
}

/// The outputs of one step, apart from the node's new state.
struct StepOutput {
    var sent: [Message] = []
    var ready: [(read: ReadID, index: LogIndex)] = []
    var violation: Violation?
}

/// One node of an exploration: the real Raft core as a value, its disk, and the effect of one event on them.
///
/// A step depends only on the node's own state and the event.
struct ModelNode {
    let id: NodeID
    var core: RaftCore
    var disk: ModelDisk
    /// The number of restarts. It is counted only in settings with reads, whose request IDs must be unique across
    /// restarts.
    var starts: UInt64 = 0

    init(id: NodeID, disk: ModelDisk, setting: ModelSetting) {
        self.id = id
        self.disk = disk
        core = ModelNode.makeCore(id: id, disk: disk, starts: 0, setting: setting)
    }

    private static func makeCore(id: NodeID, disk: ModelDisk, starts: UInt64, setting: ModelSetting) -> RaftCore {
        var core = RaftCore(
            options: setting.options(of: id), nodeID: id, configuration: setting.initialConfiguration(of: id), seed: 0,
            recovered: disk.recovered)
        core.seedReadContexts(start: starts)
        core.resetElapsedTime()
        return core
    }

    mutating func start(keeping writes: Int, setting: ModelSetting, output: inout StepOutput) {
        for request in disk.waiting.prefix(writes) {
            if let problem = disk.apply(request) { output.violation = problem }
        }
        disk.waiting.removeAll()
        if setting.readsMax > 0 { starts += 1 }
        core = ModelNode.makeCore(id: id, disk: disk, starts: starts, setting: setting)
    }

    /// Feeds one input to the core, followed by the resulting completions. Disk completions are deferred if
    /// `writesTakeTime` is set.
    mutating func step(_ input: Input, setting: ModelSetting, output: inout StepOutput) {
        var inputs = [input]
        while !inputs.isEmpty && output.violation == nil {
            var effects: [Effect] = []
            core.step(inputs.removeFirst(), into: &effects)
            for effect in effects { perform(effect, setting: setting, inputs: &inputs, output: &output) }
        }
        core.resetElapsedTime()
    }

    private mutating func perform(
        _ effect: Effect, setting: ModelSetting, inputs: inout [Input], output: inout StepOutput
    ) {
        switch effect {
        case .send(let message):
            output.sent.append(message)
            if setting.checksLocally, let problem = checkDurability(message) { output.violation = problem }
        case .persist(let request):
            if setting.writesTakeTime {
                disk.waiting.append(request)
            } else {
                if let problem = disk.apply(request) { output.violation = problem }
                inputs.append(.persisted(sequence: request.sequence))
            }
        case .apply(let entries):
            if let last = entries.last { inputs.append(.applied(last.index)) }
        case .readReady(let reads, let index):
            for read in reads { output.ready.append((read, index)) }
        case .loadEntries, .sendSnapshot:
            output.violation = Violation(.logIsContiguous, "\(id) wants entries that every log still has in memory")
        case .rollbackDetected(let contradiction):
            output.violation = Violation(.leaderCompleteness, "\(id) would stop: \(contradiction)")
        case .readRefused, .proposalsRefused, .stateChanged, .configurationChanged, .removedFromCluster: break
        }
    }

    /// Checks that the state a message acknowledges is durable on the sender's disk (invariants 3 and 9).
    private func checkDurability(_ message: Message) -> Violation? {
        switch message.body {
        case .preVoteRequest, .preVoteReply: return nil
        case .voteReply(let reply) where reply.granted && disk.hardState.vote != message.to:
            return Violation(.acknowledgedIsDurable, "\(id) grants \(message.to) a vote that is not on its disk")
        case .appendReply(let reply):
            if case .matched(let index) = reply.result {
                guard index <= disk.lastIndex else {
                    return Violation(
                        .acknowledgedIsDurable, "\(id) vouches for \(index), disk ends at \(disk.lastIndex)")
                }
            }
        default: break
        }
        guard message.term <= disk.hardState.term else {
            return Violation(
                .acknowledgedIsDurable, "\(id) tells \(message.term), its disk knows \(disk.hardState.term)")
        }
        return nil
    }

    mutating func writeOldest(setting: ModelSetting, output: inout StepOutput) {
        guard let request = disk.waiting.first else { return }
        if let problem = disk.writeOldest() {
            output.violation = problem
            return
        }
        step(.persisted(sequence: request.sequence), setting: setting, output: &output)
    }

    func encode(into encoder: inout ExplorationEncoder) {
        core.encode(into: &encoder)
        disk.encode(into: &encoder)
        encoder.number(starts)
    }
}
