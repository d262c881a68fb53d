import Testing

@testable import RaftCore

/// Membership support for `TestCluster`: starting new nodes, proposing changes and inspecting the result.
extension TestCluster {
    /// Starts a node without a configuration and returns its index.
    @discardableResult
    mutating func startJoiner(disk: SimulatedDisk = SimulatedDisk()) -> Int {
        let id = NodeID(UInt64(nodes.count) + 1)
        var options = options
        if nodes[0].options.incarnation != 0 { options.incarnation = TestCluster.incarnation(of: id, generation: 1) }
        var disk = disk
        let core = RaftCore(
            options: options, nodeID: id, configuration: .none, seed: random.next(),
            recovered: disk.recover(applied: disk.base))
        nodes.append(TestNode(id: id, options: options, initialConfiguration: .none, core: core, disk: disk))
        for row in cut.indices { cut[row].append(false) }
        cut.append(Array(repeating: false, count: nodes.count))
        return nodes.count - 1
    }

    static func incarnation(of id: NodeID, generation: UInt64) -> UInt64 { id.rawValue * 1000 + generation }

    /// Restarts every node with a non-zero incarnation, as in a real cluster.
    mutating func assignIncarnations() {
        for nodeIndex in nodes.indices {
            nodes[nodeIndex].options.incarnation = TestCluster.incarnation(of: nodes[nodeIndex].id, generation: 1)
            nodes[nodeIndex].isRunning = false
            restart(nodeIndex)
        }
    }

    @discardableResult
    mutating func change(_ nodeIndex: Int, _ change: MembershipChange) -> ProposalID {
        let id = ProposalID(origin: nodes[nodeIndex].id, nonce: nextNonce)
        nextNonce += 1
        step(nodeIndex, .propose([Proposal(id: id, kind: .membershipChange, payload: change.encode())]))
        return id
    }

    func joiner(_ id: UInt64, replaces: UInt64? = nil, isJoining: Bool = true) -> Member {
        Member(id: NodeID(id), isJoining: isJoining, replaces: replaces.map { NodeID($0) })
    }

    /// Returns the voters, outgoing voters and learners in the current configuration of the node at `nodeIndex`.
    func members(_ nodeIndex: Int) -> [[UInt64]] {
        let configuration = nodes[nodeIndex].core.configuration
        return [configuration.voters, configuration.outgoing, configuration.learners].map { $0.map(\.rawValue) }
    }

    /// One line per node, for failure messages.
    var summary: String {
        nodes.map { node in
            let core = node.core
            return "\(node.id) \(node.isRunning ? core.role.rawValue : "down") \(core.term) last \(core.log.last) "
                + "commit \(core.commit) leader \(core.leader?.description ?? "-") voters \(core.configuration.voters) "
                + "outgoing \(core.configuration.outgoing) at \(core.history.newestIndex) "
                + "excluded \(core.status.isExcluded) low \(core.storageIsLow) applied \(core.applied)"
        }.joined(separator: "\n")
    }
}

/// Returns a configuration entry.
func entry(_ index: UInt64, _ term: UInt64, _ configuration: Configuration) -> Entry {
    Entry(index: LogIndex(index), term: Term(term), kind: .configuration, payload: configuration.encode())
}

func voters(_ ids: UInt64..., outgoing: [UInt64] = []) -> Configuration {
    Configuration(voters: ids.map { NodeID($0) }, outgoing: outgoing.map { NodeID($0) })
}
