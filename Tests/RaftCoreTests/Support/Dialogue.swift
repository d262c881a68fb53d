@testable import RaftCore

/// Runs the commands of a dialogue script on a `TestCluster` and prints their effects.
///
/// The cluster advances only in response to a command.
struct Dialogue {
    var cluster = TestCluster()
    private(set) var output: [String] = []
    var isQuiet = false

    static func play(_ script: DialogueScript) throws -> [[String]] {
        var dialogue = Dialogue()
        return try script.blocks.map { block in
            dialogue.output = []
            for command in block.commands { try dialogue.run(command) }
            return dialogue.output.isEmpty ? ["nothing"] : dialogue.output
        }
    }

    mutating func emit(_ line: String) { output.append(line) }

    // MARK: Single events and their effects

    /// The values that one step can change, captured for comparison.
    private struct Observation {
        var messages: Int
        var problems: Int
        var nodes:
            [(
                roles: Int, configurations: Int, commit: LogIndex, writes: UInt64, ready: Int, refusedReads: Int,
                refusedProposals: Int, snapshots: Int, isRemoved: Bool
            )]
    }

    private var observation: Observation {
        Observation(
            messages: cluster.network.count, problems: cluster.problems.count,
            nodes: cluster.nodes.map {
                (
                    $0.roles.count, $0.configurations.count, $0.core.commit, $0.core.nextSequence, $0.ready.count,
                    $0.readsRefused.count, $0.proposalsRefused.count, $0.pendingSnapshots.count, $0.wasNotifiedOfRemoval
                )
            })
    }

    /// Runs `body` and prints its effects below `title`. An event without effects is printed only if `alwaysPrint` is
    /// set.
    mutating func event(_ title: String, alwaysPrint: Bool = true, _ body: (inout TestCluster) -> Void) {
        let before = observation
        body(&cluster)
        var lines: [String] = []
        for nodeIndex in cluster.nodes.indices where nodeIndex < before.nodes.count {
            lines += changes(of: cluster.nodes[nodeIndex], since: before.nodes[nodeIndex]).map {
                "  \(cluster.nodes[nodeIndex].id) \($0)"
            }
        }
        let found = cluster.problems.dropFirst(before.problems).map { "BROKEN: \($0)" }
        if !isQuiet && (alwaysPrint || !lines.isEmpty) { output += [title] + lines }
        output += found
    }

    private func changes(
        of node: TestNode,
        since before: (
            roles: Int, configurations: Int, commit: LogIndex, writes: UInt64, ready: Int, refusedReads: Int,
            refusedProposals: Int, snapshots: Int, isRemoved: Bool
        )
    ) -> [String] {
        var lines: [String] = []
        for role in node.roles.dropFirst(before.roles) {
            lines.append("is \(role.role) \(role.term), leader \(role.leader?.description ?? "-")")
        }
        for configuration in node.configurations.dropFirst(before.configurations) {
            lines.append("goes by \(DialogueText.configuration(configuration))")
        }
        for request in node.disk.waiting where request.sequence >= before.writes {
            lines.append("writes \(DialogueText.write(request))")
        }
        if node.isRunning, node.core.commit > before.commit { lines.append("commits \(node.core.commit.rawValue)") }
        if node.ready.count > before.ready {
            let newest = node.ready.keys.sorted().suffix(node.ready.count - before.ready)
            for read in newest {
                if let index = node.ready[read] { lines.append("may read \(read.rawValue) at \(index.rawValue)") }
            }
        }
        if node.readsRefused.count > before.refusedReads {
            let reasons = node.readsRefused.keys.sorted().suffix(node.readsRefused.count - before.refusedReads)
            for read in reasons {
                if let reason = node.readsRefused[read] { lines.append("refuses read \(read.rawValue): \(reason)") }
            }
        }
        if node.proposalsRefused.count > before.refusedProposals {
            let newest = node.proposalsRefused.keys.sorted { $0.nonce < $1.nonce }
            for id in newest.suffix(node.proposalsRefused.count - before.refusedProposals) {
                if let reason = node.proposalsRefused[id] { lines.append("refuses proposal \(id): \(reason)") }
            }
        }
        if node.pendingSnapshots.count > before.snapshots {
            lines += node.pendingSnapshots.suffix(node.pendingSnapshots.count - before.snapshots).map {
                "owes \($0) a snapshot"
            }
        }
        if node.wasNotifiedOfRemoval && !before.isRemoved { lines.append("was removed") }
        return lines
    }

    mutating func deliver(_ offset: Int) {
        let message = cluster.network[offset]
        let isLost = cluster.isCut(message) || !cluster.nodes[cluster.nodeIndex(of: message.to)].isActive
        let title = DialogueText.message(message) + (isLost ? " ✗" : "")
        event(title) { $0.deliver(offset) }
    }

    mutating func write(_ nodeIndex: Int) {
        guard !cluster.nodes[nodeIndex].disk.waiting.isEmpty else { return }
        event("\(cluster.nodes[nodeIndex].id) has written", alwaysPrint: false) { $0.write(nodeIndex) }
    }

    mutating func apply(_ nodeIndex: Int) {
        guard let last = cluster.nodes[nodeIndex].toApply.last else { return }
        event("\(cluster.nodes[nodeIndex].id) has applied \(last.index.rawValue)", alwaysPrint: false) {
            $0.apply(nodeIndex)
        }
    }

    mutating func load(_ nodeIndex: Int) {
        guard let load = cluster.nodes[nodeIndex].loads.first else { return }
        event("\(cluster.nodes[nodeIndex].id) has read from \(load.from.rawValue) on for \(load.peer)") {
            $0.load(nodeIndex)
        }
    }

    mutating func sendSnapshot(_ nodeIndex: Int) {
        guard let peer = cluster.nodes[nodeIndex].pendingSnapshots.first else { return }
        let position = DialogueText.position(cluster.nodes[nodeIndex].appliedPosition)
        event("\(cluster.nodes[nodeIndex].id) → \(peer) snapshot of \(position)") { $0.sendSnapshot(nodeIndex) }
    }

    /// Runs the pending local work of every active node. Returns whether there was any.
    mutating func work() -> Bool {
        var worked = false
        for nodeIndex in cluster.nodes.indices where cluster.nodes[nodeIndex].isActive {
            let node = cluster.nodes[nodeIndex]
            if node.disk.waiting.isEmpty && node.toApply.isEmpty && node.loads.isEmpty && node.pendingSnapshots.isEmpty
            {
                continue
            }
            worked = true
            write(nodeIndex)
            apply(nodeIndex)
            load(nodeIndex)
            sendSnapshot(nodeIndex)
        }
        return worked
    }

    /// Delivers messages and runs local work, in order, until none is left. Time does not advance.
    mutating func settle() {
        for _ in 0..<2_000 {
            if !cluster.network.isEmpty {
                deliver(0)
            } else if !work() {
                return
            }
        }
        emit("BROKEN: the cluster does not settle")
    }
}
