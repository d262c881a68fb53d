import RaftCore

/// Enumerates the events that are enabled in a state and computes their successor states.
extension Explorer {
    /// Explores every event that is enabled in `row`.
    mutating func expand() throws(Violation) {
        for nodeIndex in 0..<nodeCount {
            let summary = nodes.summaries[Int(row[nodeIndex])]
            try deliveries(to: nodeIndex)
            try timeouts(nodeIndex, summary)
            if summary.role == .leader { try leaderTimers(nodeIndex, summary) }
            try requests(nodeIndex, summary)
            try storage(nodeIndex, summary)
        }
    }

    private mutating func begin(_ newEvent: ClusterEvent, without message: UInt32? = nil) {
        event = newEvent
        next = row
        network.removeAll(keepingCapacity: true)
        for slot in (nodeCount + 2)..<stride where row[slot] != .max && row[slot] != message {
            network.append(row[slot])
        }
    }

    /// Explores an event that is a single step of one node, unless the step has no effect.
    private mutating func follow(_ newEvent: ClusterEvent, uses budget: EventBudget? = nil) throws(Violation) {
        begin(newEvent)
        guard try advance(newEvent.nodeIndex, newEvent.event, newEvent.parameter) else { return }
        if let budget { use(budget) }
        emit()
    }

    private mutating func deliveries(to nodeIndex: Int) throws(Violation) {
        for slot in (nodeCount + 2)..<stride
        where row[slot] != .max && nodes.messages.summary(row[slot]).to == nodeIndex {
            let message = row[slot]
            begin(ClusterEvent(nodeIndex: nodeIndex, event: .deliver, parameter: message), without: message)
            // A delivery that changes nothing is equivalent to a loss, which needs no event.
            guard try advance(nodeIndex, .deliver, message) else { continue }
            emit()
            guard used(.duplicates) < setting.duplicatesMax else { continue }
            begin(ClusterEvent(nodeIndex: nodeIndex, event: .deliver, parameter: message, isDuplicate: true))
            _ = try advance(nodeIndex, .deliver, message)
            use(.duplicates)
            emit()
        }
    }

    private mutating func timeouts(_ nodeIndex: Int, _ summary: NodeStateSummary) throws(Violation) {
        guard summary.role != .leader else { return }
        if summary.leader != 0 && summary.hearsLeader && !setting.electionsAreAtomic {
            try follow(ClusterEvent(nodeIndex: nodeIndex, event: .leaderSilence))
        }
        guard summary.mayCampaign, summary.term.rawValue < setting.termMax else { return }
        if setting.electionsAreAtomic {
            let others = (1 << UInt32(nodeCount)) - 1 - (1 << UInt32(nodeIndex))
            for helpers in 1..<UInt32(1 << nodeCount) where helpers & UInt32(others) == helpers {
                try elect(nodeIndex, helpers: helpers)
            }
        } else if !summary.hearsLeader {
            try follow(ClusterEvent(nodeIndex: nodeIndex, event: .electionTimeout))
        }
    }

    private mutating func leaderTimers(_ nodeIndex: Int, _ summary: NodeStateSummary) throws(Violation) {
        if setting.heartbeats && summary.round < setting.roundsMax {
            try follow(ClusterEvent(nodeIndex: nodeIndex, event: .heartbeat))
        }
        if !setting.changes.isEmpty { try follow(ClusterEvent(nodeIndex: nodeIndex, event: .leaderTick)) }
        if summary.isTransferring { try follow(ClusterEvent(nodeIndex: nodeIndex, event: .transferDeadline)) }
        if summary.awaitsProbes && !setting.losesAppends {
            try follow(ClusterEvent(nodeIndex: nodeIndex, event: .probeAgain))
        }
        if setting.quorumChecks { try follow(ClusterEvent(nodeIndex: nodeIndex, event: .quorumCheck)) }
        if setting.givesUp && summary.awaitsAcknowledgements {
            try follow(ClusterEvent(nodeIndex: nodeIndex, event: .giveUp))
        }
    }

    private mutating func requests(_ nodeIndex: Int, _ summary: NodeStateSummary) throws(Violation) {
        let leads = summary.role == .leader
        guard leads || (setting.forwards && summary.leader != 0) else { return }
        if used(.proposals) < setting.proposalsMax {
            let number = UInt32(used(.proposals))
            try follow(ClusterEvent(nodeIndex: nodeIndex, event: .propose, parameter: number), uses: .proposals)
        }
        if leads && used(.changes) < setting.changes.count {
            let number = UInt32(used(.changes))
            try follow(ClusterEvent(nodeIndex: nodeIndex, event: .change, parameter: number), uses: .changes)
        }
        if used(.reads) < setting.readsMax {
            let number = UInt32(used(.reads))
            begin(ClusterEvent(nodeIndex: nodeIndex, event: .read, parameter: number))
            next[historySlot] = histories.addingRead(next[historySlot], nodes.entries)
            if try advance(nodeIndex, .read, number) {
                use(.reads)
                emit()
            }
        }
        if leads && used(.transfers) < setting.transfersMax {
            for target in 0..<nodeCount where target != nodeIndex && summary.voters >> UInt32(target) & 1 == 1 {
                let number = UInt32(target) + 1
                try follow(ClusterEvent(nodeIndex: nodeIndex, event: .transfer, parameter: number), uses: .transfers)
            }
        }
    }

    private mutating func storage(_ nodeIndex: Int, _ summary: NodeStateSummary) throws(Violation) {
        if summary.writesWaiting > 0 { try follow(ClusterEvent(nodeIndex: nodeIndex, event: .write)) }
        guard used(.restarts) < setting.restartsMax else { return }
        for kept in 0...summary.writesWaiting {
            try follow(ClusterEvent(nodeIndex: nodeIndex, event: .restart, parameter: UInt32(kept)), uses: .restarts)
        }
    }

    // MARK: Atomic elections

    /// Runs a whole election in which the node campaigns and only `helpers` receive its messages. The result is
    /// explored only if the node wins.
    private mutating func elect(_ nodeIndex: Int, helpers: UInt32) throws(Violation) {
        begin(ClusterEvent(nodeIndex: nodeIndex, event: .electionTimeout, helpers: helpers))
        let inFlight = network
        network.removeAll(keepingCapacity: true)
        _ = try advance(nodeIndex, .electionTimeout, 0)
        var waiting = takeElectionMessages(nodeIndex, helpers)
        while !waiting.isEmpty {
            let message = waiting.removeFirst()
            let receiver = nodes.messages.summary(message).to
            let summary = nodes.summaries[Int(next[receiver])]
            if summary.role != .leader && summary.hearsLeader && summary.leader != UInt64(nodeIndex) + 1 {
                _ = try advance(receiver, .leaderSilence, 0)
            }
            _ = try advance(receiver, .deliver, message)
            waiting.append(contentsOf: takeElectionMessages(nodeIndex, helpers))
        }
        guard nodes.summaries[Int(next[nodeIndex])].role == .leader else { return }
        for message in inFlight where !network.contains(message) { network.append(message) }
        emit()
    }

    /// Removes all election messages from `network`, and returns those addressed to the candidate or a helper.
    private mutating func takeElectionMessages(_ nodeIndex: Int, _ helpers: UInt32) -> [UInt32] {
        var result: [UInt32] = []
        for message in network where nodes.messages.summary(message).isElection {
            let receiver = nodes.messages.summary(message).to
            if receiver == nodeIndex || helpers >> UInt32(receiver) & 1 == 1 { result.append(message) }
        }
        var kept: [UInt32] = []
        for message in network where !nodes.messages.summary(message).isElection { kept.append(message) }
        network = kept
        return result
    }
}
