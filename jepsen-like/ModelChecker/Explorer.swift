import RaftCore

/// A kind of event whose count is bounded. The raw value is the bit offset of its four-bit counter in the row.
enum EventBudget: UInt32, CaseIterable {
    case proposals = 0
    case restarts = 4
    case duplicates = 8
    case reads = 12
    case changes = 16
    case transfers = 20
}

/// One event in the cluster, as shown in a trace.
struct ClusterEvent {
    var nodeIndex: Int
    var event: LocalEvent
    var parameter: UInt32 = 0
    /// Whether the message stays in flight, so that it can be delivered again.
    var isDuplicate = false
    /// For an atomic election, a bit mask of the other nodes that take part. Otherwise zero.
    var helpers: UInt32 = 0
}

/// An explicit-state model checker that explores all reachable states of the real Raft core within a setting's bounds.
///
/// The invariants are checked in each state. A given setting always explores the same states in the same order.
///
/// A cluster state is a row of numbers: one interned state per node, the history, the used part of each event budget,
/// and the in-flight messages as a sorted set. A message that is never delivered is lost, so loss needs no event. When
/// there are more than `messagesMax` messages, every choice of which to keep is explored.
public struct Explorer {
    let setting: ModelSetting
    let renamingCount: Int
    var nodes: NodeTable
    var histories: HistoryTable
    var visited = VisitedSet()
    private var matchingLogs: Set<UInt64> = []
    let nodeCount: Int
    let stride: Int

    /// The row being expanded, its state number, and the successor row being built.
    var row: [UInt32] = []
    var rowNumber: UInt32 = 0
    var next: [UInt32] = []
    var event = ClusterEvent(nodeIndex: 0, event: .deliver)
    private var frontier: [UInt32] = []
    private var frontierNumbers: [UInt32] = []
    var network: [UInt32] = []
    var transitions = 0
    private var overflows = 0
    private var checkedLeaders: Set<UInt64> = []
    var violation: Violation?
    /// While a trace is being reconstructed: the successor to look for, and the row and event that produced it.
    var wanted: StateKey?
    var found: (row: [UInt32], event: ClusterEvent)?

    public init(_ setting: ModelSetting) {
        self.setting = setting
        let renamings = setting.renamings
        renamingCount = renamings.count
        nodes = NodeTable(setting: setting, renamings: renamings)
        histories = HistoryTable(renamings: renamings)
        nodeCount = setting.nodeCount
        stride = nodeCount + 2 + setting.messagesMax
        network.reserveCapacity(64)
    }

    /// Explores until no new state is found, an invariant is violated, or `statesMax` is reached.
    /// - Parameter progress: Called after each level with the depth, the total number of states, and the number of
    ///   states at that depth.
    public mutating func explore(progress: (Int, Int, Int) -> Void = { _, _, _ in }) -> ExplorationReport {
        let clock = ContinuousClock()
        let start = clock.now
        var depth = 0
        do {
            let first = try firstRow()
            _ = visited.insert(key(of: first), parent: 0)
            var level = first
            var numbers: [UInt32] = [0]
            while !numbers.isEmpty && violation == nil && visited.count < setting.statesMax {
                try expandLevel(level, numbers)
                swap(&level, &frontier)
                swap(&numbers, &frontierNumbers)
                frontier.removeAll(keepingCapacity: true)
                frontierNumbers.removeAll(keepingCapacity: true)
                if !numbers.isEmpty { depth += 1 }
                progress(depth, visited.count, numbers.count)
            }
            let isComplete = numbers.isEmpty && violation == nil
            return report(depth: depth, isComplete: isComplete, time: clock.now - start, trace: [])
        } catch {
            violation = error
            let lines = trace(to: rowNumber, lastEvent: event)
            return report(depth: depth + 1, isComplete: false, time: clock.now - start, trace: lines)
        }
    }

    private func report(depth: Int, isComplete: Bool, time: Duration, trace: [String]) -> ExplorationReport {
        var coverage = histories.coverage
        coverage.overflows = overflows
        for info in nodes.infos { coverage.record(info) }
        return ExplorationReport(
            setting: setting, states: visited.count, transitions: transitions, depth: depth,
            nodeStates: nodes.count, messages: nodes.messages.count, histories: histories.histories.count,
            isComplete: isComplete, time: time, coverage: coverage, violation: violation, trace: trace)
    }

    private mutating func expandLevel(_ level: [UInt32], _ numbers: [UInt32]) throws(Violation) {
        for (offset, number) in numbers.enumerated() {
            row = Array(level[(offset * stride)..<((offset + 1) * stride)])
            rowNumber = number
            try expand()
            if visited.count >= setting.statesMax { return }
        }
    }

    mutating func firstRow() throws(Violation) -> [UInt32] {
        var result: [UInt32] = []
        for nodeIndex in 0..<nodeCount {
            let id = NodeID(UInt64(nodeIndex) + 1)
            result.append(
                try nodes.number(of: ModelNode(id: id, disk: setting.startingDisk(of: id), setting: setting)))
        }
        let history = History(nodeCount: nodeCount, termMax: setting.termMax)
        result.append(histories.number(of: history, nodes.entries))
        result.append(0)
        while result.count < stride { result.append(.max) }
        return result
    }

    // MARK: Row layout

    var historySlot: Int { nodeCount }
    var budgetSlot: Int { nodeCount + 1 }

    func used(_ budget: EventBudget) -> Int { Int(row[budgetSlot] >> budget.rawValue & 15) }

    func key(of row: [UInt32]) -> StateKey {
        var best = StateKey()
        for renaming in 0..<renamingCount {
            var sum = histories.keys[Int(row[historySlot]) * renamingCount + renaming]
            for nodeIndex in 0..<nodeCount {
                sum = sum + nodes.keys[Int(row[nodeIndex]) * renamingCount + renaming]
            }
            for slot in (nodeCount + 2)..<stride where row[slot] != .max {
                sum = sum + nodes.messages.keys[Int(row[slot]) * renamingCount + renaming]
            }
            if renaming == 0 || sum < best { best = sum }
        }
        best.low = best.low &+ UInt64(row[budgetSlot]) &* 0x9E37_79B9_7F4A_7C15
        best.high = best.high ^ (UInt64(row[budgetSlot]) &* 0xD6E8_FEB8_6659_FD93)
        return best
    }

    // MARK: Building the next row

    /// Applies one step of one node to `next`, updates the history and checks all invariants. Sent messages are added
    /// to `network`. Returns false if the step had no effect.
    mutating func advance(_ nodeIndex: Int, _ local: LocalEvent, _ parameter: UInt32) throws(Violation) -> Bool {
        let before = next[nodeIndex]
        let step = nodes.step(before, local, parameter)
        let summary = nodes.stepSummaries[Int(step)]
        if summary.isViolation, let problem = nodes.steps[Int(step)].violation { throw problem }
        let history = try histories.after(next[historySlot], step: step, nodes)
        let changed = summary.node != before || history != next[historySlot]
        let historyChanged = history != next[historySlot]
        next[nodeIndex] = summary.node
        next[historySlot] = history
        if changed { try checkCluster(nodeIndex, historyChanged: historyChanged, before: before) }
        for sent in summary.sentStart..<summary.sentEnd {
            let message = nodes.sentMessages[sent]
            if !network.contains(message) { network.append(message) }
        }
        return changed || summary.sentEnd > summary.sentStart
    }

    private mutating func checkCluster(_ nodeIndex: Int, historyChanged: Bool, before: UInt32) throws(Violation) {
        let logNumber = nodes.summaries[Int(next[nodeIndex])].logNumber
        if logNumber != nodes.summaries[Int(before)].logNumber {
            for other in 0..<nodeCount where other != nodeIndex {
                let otherNumber = nodes.summaries[Int(next[other])].logNumber
                let pair = UInt64(min(logNumber, otherNumber)) << 32 | UInt64(max(logNumber, otherNumber))
                if matchingLogs.contains(pair) { continue }
                try checkLogsMatch(nodes.infos[Int(next[nodeIndex])], nodes.infos[Int(next[other])])
                matchingLogs.insert(pair)
            }
        }
        let history = histories.summaries[Int(next[historySlot])]
        if history.committedCount == 0 { return }
        for other in 0..<nodeCount
        where (historyChanged || other == nodeIndex) && nodes.summaries[Int(next[other])].role == .leader {
            let name = UInt64(next[historySlot]) << 32 | UInt64(next[other])
            if checkedLeaders.contains(name) { continue }
            try histories[next[historySlot]].check(leader: nodes.infos[Int(next[other])])
            checkedLeaders.insert(name)
        }
        try checkDurability(history)
    }

    /// Checks the Log Matching property (Raft paper §5.3).
    private func checkLogsMatch(_ one: NodeStateInfo, _ other: NodeStateInfo) throws(Violation) {
        var equalThrough = 0
        while equalThrough < min(one.log.count, other.log.count) && one.log[equalThrough] == other.log[equalThrough] {
            equalThrough += 1
        }
        for offset in equalThrough..<max(equalThrough, min(one.log.count, other.log.count))
        where nodes.entries[one.log[offset]].term == nodes.entries[other.log[offset]].term {
            throw Violation(
                .logMatching, "\(one.id) and \(other.id) differ at or before \(nodes.entries[one.log[offset]].position)"
            )
        }
    }

    /// Checks that the newest committed entry (and by Log Matching, every earlier one) is durable on a quorum of some
    /// configuration in effect.
    private func checkDurability(_ history: HistorySummary) throws(Violation) {
        var holders: UInt32 = 0
        for nodeIndex in 0..<nodeCount {
            let summary = nodes.summaries[Int(next[nodeIndex])]
            if summary.durableCount >= history.committedCount,
                nodes.durableEntries[summary.durableStart + history.committedCount - 1] == history.lastCommitted
            {
                holders |= 1 << UInt32(nodeIndex)
            }
        }
        for nodeIndex in 0..<nodeCount where nodes.summaries[Int(next[nodeIndex])].isQuorum(holders) { return }
        throw Violation(
            .committedOnceForEver,
            "i\(history.committedCount) of \(nodes.entries[history.lastCommitted].term) is on no quorum of disks")
    }

    // MARK: Emitting the next row

    /// Consumes one unit of a budget in the row being built.
    mutating func use(_ budget: EventBudget) { next[budgetSlot] += 1 << budget.rawValue }

    /// Drops the messages that their receivers would ignore as obsolete, then emits a successor for every choice of
    /// messages within the bound.
    mutating func emit() {
        var kept = 0
        for index in network.indices {
            let message = nodes.messages.summary(network[index])
            if nodes.summaries[Int(next[message.to])].durableTerm >= message.obsoleteFrom { continue }
            network[kept] = network[index]
            kept += 1
        }
        network.removeSubrange(kept...)
        network.sort()
        if network.count <= setting.messagesMax {
            writeNetwork(network)
            return
        }
        overflows += 1
        var chosen: [UInt32] = []
        choose(from: 0, &chosen)
    }

    private mutating func choose(from first: Int, _ chosen: inout [UInt32]) {
        if chosen.count == setting.messagesMax {
            writeNetwork(chosen)
            return
        }
        guard first < network.count, network.count - first >= setting.messagesMax - chosen.count else { return }
        chosen.append(network[first])
        choose(from: first + 1, &chosen)
        chosen.removeLast()
        choose(from: first + 1, &chosen)
    }

    private mutating func writeNetwork(_ messages: [UInt32]) {
        for index in 0..<setting.messagesMax {
            next[nodeCount + 2 + index] = index < messages.count ? messages[index] : .max
        }
        transitions += 1
        let key = key(of: next)
        if let wanted {
            if key == wanted && found == nil { found = (next, event) }
        } else if let number = visited.insert(key, parent: rowNumber) {
            frontier.append(contentsOf: next)
            frontierNumbers.append(number)
        }
    }
}
