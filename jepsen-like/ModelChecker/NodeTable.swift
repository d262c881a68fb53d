import RaftCore

/// The parts of a node state that histories and traces need.
struct NodeStateInfo {
    var id: NodeID
    var role: Role
    var term: Term
    var commit: LogIndex
    var log: [UInt32]
    var durableLog: [UInt32]
    var configuration: Configuration
}

/// The fields of a node state that the explorer reads for every state. None of them is reference counted.
struct NodeStateSummary {
    var role: Role
    var term: Term
    /// The durable term. Messages from earlier terms can never affect this node again.
    var durableTerm: Term
    var logNumber: UInt32
    /// Entry `i` of the durable log is `durableEntries[durableStart + i]`.
    var durableStart: Int
    var durableCount: Int
    var writesWaiting: Int
    /// The ID of the known leader, or zero if there is none.
    var leader: UInt64
    var mayCampaign: Bool
    var hearsLeader: Bool
    var awaitsAcknowledgements: Bool
    var awaitsProbes: Bool
    var isTransferring: Bool
    var round: UInt64
    /// The voters as a bit mask by node index. Quorums are computed independently of `Configuration`, which is under
    /// test.
    var voters: UInt32
    var outgoing: UInt32

    func isQuorum(_ nodes: UInt32) -> Bool {
        func isMajority(of group: UInt32) -> Bool {
            2 * (nodes & group).nonzeroBitCount > group.nonzeroBitCount
        }
        return voters != 0 && isMajority(of: voters) && (outgoing == 0 || isMajority(of: outgoing))
    }
}

/// The result of one event at one node: the new state number and the outputs.
struct StepResult {
    var node: UInt32
    var sent: [UInt32] = []
    var votes: [History.SentVote] = []
    var ready: [(read: ReadID, index: LogIndex)] = []
    var violation: Violation?
}

/// The fields of a `StepResult` that the explorer reads for every transition.
struct StepSummary {
    var node: UInt32
    /// The sent messages are `sentMessages[sentStart..<sentEnd]`.
    var sentStart: Int
    var sentEnd: Int
    var isViolation: Bool
}

/// Interns the states of single nodes by number, and memoizes the effect of each event on each state.
///
/// A cluster has millions of states, but its nodes have only thousands. The core therefore runs once per node state and
/// event, and exploring the cluster needs only table lookups.
struct NodeTable {
    private let setting: ModelSetting
    private let renamings: [[UInt64]]
    private var numbers: [StateKey: UInt32] = [:]
    private var nodes: [ModelNode] = []
    private(set) var infos: [NodeStateInfo] = []
    private(set) var summaries: ContiguousArray<NodeStateSummary> = []
    private(set) var durableEntries: ContiguousArray<UInt32> = []
    /// The key of node state `n` under each permutation, starting at index `n × renamings.count`.
    private(set) var keys: ContiguousArray<StateKey> = []
    private var logNumbers: [[UInt32]: UInt32] = [:]
    private var stepNumbers: [UInt64: UInt32] = [:]
    private(set) var steps: [StepResult] = []
    private(set) var stepSummaries: ContiguousArray<StepSummary> = []
    private(set) var sentMessages: ContiguousArray<UInt32> = []
    private var soundConfigurations: Set<[UInt8]> = []
    var entries = EntryTable()
    var messages: MessageTable

    init(setting: ModelSetting, renamings: [[UInt64]]) {
        self.setting = setting
        self.renamings = renamings
        messages = MessageTable(renamings: renamings, losesStaleRequests: setting.losesStaleRequests)
    }

    var count: Int { nodes.count }

    /// Returns the index in `steps` of the result of `event` on node state `node`.
    mutating func step(_ node: UInt32, _ event: LocalEvent, _ parameter: UInt32) -> UInt32 {
        let cacheKey = UInt64(node) << 32 | UInt64(event.rawValue) << 24 | UInt64(parameter)
        if let known = stepNumbers[cacheKey] { return known }
        let number = UInt32(steps.count)
        let result = run(node, event, parameter)
        steps.append(result)
        let start = sentMessages.count
        sentMessages.append(contentsOf: result.sent)
        stepSummaries.append(
            StepSummary(
                node: result.node, sentStart: start, sentEnd: sentMessages.count, isViolation: result.violation != nil))
        stepNumbers[cacheKey] = number
        return number
    }

    private mutating func run(_ number: UInt32, _ event: LocalEvent, _ parameter: UInt32) -> StepResult {
        var node = nodes[Int(number)]
        var output = StepOutput()
        node.handle(event, parameter, messages, setting: setting, output: &output)
        var result = StepResult(node: number)
        if let violation = output.violation {
            result.violation = violation
            return result
        }
        do {
            result.node = try self.number(of: node)
        } catch {
            result.violation = error
        }
        for message in output.sent {
            let receiver = Int(message.to.rawValue) - 1
            guard receiver >= 0, receiver < setting.nodeCount, !setting.isLost(message.body) else { continue }
            let sent = messages.number(of: message)
            if !result.sent.contains(sent) { result.sent.append(sent) }
            switch message.body {
            case .voteReply(let reply) where reply.granted:
                result.votes.append(History.SentVote(term: message.term, vote: message.to))
            case .voteRequest:
                result.votes.append(History.SentVote(term: message.term, vote: message.from))
            default: break
            }
        }
        result.ready = output.ready
        return result
    }

    mutating func number(of node: ModelNode) throws(Violation) -> UInt32 {
        var encoder = setting.encoder()
        node.encode(into: &encoder)
        let key = StateKey(words: encoder.words, salt: 1)
        if let known = numbers[key] { return known }
        let number = UInt32(nodes.count)
        infos.append(try makeInfo(node))
        numbers[key] = number
        nodes.append(node)
        for names in renamings {
            var renamed = setting.encoder(names: names)
            node.encode(into: &renamed)
            keys.append(StateKey(words: renamed.words, salt: 1))
        }
        return number
    }

    /// Extracts a node state's info, and checks that its configuration is the newest one in its log (thesis §4.1), even
    /// after truncations.
    private mutating func makeInfo(_ node: ModelNode) throws(Violation) -> NodeStateInfo {
        let view = node.core.clusterView(applied: .zero)
        var log: [UInt32] = []
        var before = setting.initialConfiguration(of: node.id)
        for entry in view.log.entriesInMemory {
            log.append(entries.number(of: entry))
            if entry.kind == .configuration { before = try checkConfiguration(entry, after: before) }
        }
        guard view.configuration == before else {
            throw Violation(
                .configurationIsSound,
                "\(node.id) acts by voters \(view.configuration.voters), its log ends with \(before.voters)")
        }
        var durable: [UInt32] = []
        for entry in node.disk.entries { durable.append(entries.number(of: entry)) }
        let info = NodeStateInfo(
            id: node.id, role: view.role, term: view.term, commit: view.commit, log: log, durableLog: durable,
            configuration: view.configuration)
        summaries.append(makeSummary(node, info))
        durableEntries.append(contentsOf: durable)
        return info
    }

    private mutating func makeSummary(_ node: ModelNode, _ info: NodeStateInfo) -> NodeStateSummary {
        let next = UInt32(logNumbers.count)
        let logNumber = logNumbers[info.log, default: next]
        logNumbers[info.log] = logNumber
        let view = node.core.explorationView
        func bits(_ nodes: [NodeID]) -> UInt32 { nodes.reduce(0) { $0 | 1 << UInt32($1.rawValue - 1) } }
        return NodeStateSummary(
            role: info.role, term: info.term, durableTerm: node.disk.hardState.term, logNumber: logNumber,
            durableStart: durableEntries.count, durableCount: info.durableLog.count,
            writesWaiting: node.disk.waiting.count, leader: view.leader?.rawValue ?? 0,
            mayCampaign: view.mayCampaign, hearsLeader: view.hearsLeader,
            awaitsAcknowledgements: view.awaitsAcknowledgements,
            awaitsProbes: view.awaitsProbes, isTransferring: view.isTransferring, round: view.round,
            voters: bits(info.configuration.voters),
            outgoing: bits(info.configuration.outgoing))
    }

    /// Checks invariant 11: every quorum of a configuration intersects every quorum of the previous one.
    private mutating func checkConfiguration(
        _ entry: Entry, after before: Configuration
    ) throws(Violation) -> Configuration {
        let next: Configuration
        do {
            next = try Configuration.decode(entry.payload)
        } catch {
            throw Violation(.configurationIsSound, "the configuration at \(entry.position): \(error)")
        }
        guard !before.isNone, soundConfigurations.insert(before.encode() + next.encode()).inserted else { return next }
        let nodes = (1...UInt64(setting.nodeCount)).map { NodeID($0) }
        for subset in 0..<(1 << nodes.count) {
            func isInside(_ node: NodeID) -> Bool { subset >> (Int(node.rawValue) - 1) & 1 == 1 }
            if before.hasQuorum(of: isInside) && next.hasQuorum(of: { !isInside($0) }) {
                throw Violation(.configurationIsSound, "two quorums around \(entry.position) do not meet")
            }
        }
        return next
    }

    func node(_ number: UInt32) -> ModelNode { nodes[Int(number)] }
}

extension ModelNode {
    mutating func handle(
        _ event: LocalEvent, _ parameter: UInt32, _ messages: MessageTable, setting: ModelSetting,
        output: inout StepOutput
    ) {
        func tick(_ node: inout ModelNode) { node.step(.tick, setting: setting, output: &output) }
        switch event {
        case .deliver: step(.message(messages[parameter]), setting: setting, output: &output)
        case .electionTimeout:
            core.ageElectionTimer()
            tick(&self)
        case .leaderSilence: core.ageLeaderContact()
        case .heartbeat:
            core.ageHeartbeatTimer()
            tick(&self)
        case .probeAgain:
            core.ageProbes()
            tick(&self)
        case .leaderTick: tick(&self)
        case .transferDeadline:
            core.ageTransfer()
            tick(&self)
        case .quorumCheck:
            core.ageQuorumTimer()
            tick(&self)
        case .giveUp:
            core.ageUnansweredAppends()
            tick(&self)
        case .propose:
            let id = ProposalID(origin: id, nonce: UInt64(parameter) + 1)
            let proposal = Proposal(id: id, payload: [UInt8(truncatingIfNeeded: parameter)])
            step(.propose([proposal]), setting: setting, output: &output)
        case .change:
            let id = ProposalID(origin: id, nonce: UInt64(parameter) + 8)
            let change = setting.changes[Int(parameter)]
            step(
                .propose([Proposal(id: id, kind: .membershipChange, payload: change.encode())]), setting: setting,
                output: &output)
        case .read: step(.read(ReadID(UInt64(parameter))), setting: setting, output: &output)
        case .transfer:
            step(.transferLeadership(target: NodeID(UInt64(parameter))), setting: setting, output: &output)
        case .write: writeOldest(setting: setting, output: &output)
        case .restart: start(keeping: Int(parameter), setting: setting, output: &output)
        }
    }
}
