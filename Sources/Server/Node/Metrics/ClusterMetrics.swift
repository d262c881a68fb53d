import Raft
import Service
import StateMachine

/// The node's counters and gauges in Prometheus text format 0.0.4.
enum ClusterMetrics {
    /// - Parameter vectors: nil on a node that keeps none.
    static func text(
        core: CoreStatus, applied: AppliedState, gauges: NodeGauges.Values, vectors: VectorReport?, nodeID: UInt64
    ) -> String {
        var lines: [String] = []
        func metric(_ name: String, _ kind: String, _ help: String, _ value: UInt64) {
            lines.append("# HELP mneme_\(name) \(help)")
            lines.append("# TYPE mneme_\(name) \(kind)")
            lines.append("mneme_\(name){node=\"\(nodeID)\"} \(value)")
        }
        metric("raft_applied_entries_total", "counter", "Entries applied since start.", gauges.appliedEntries)
        metric("raft_applied_index", "gauge", "Last index applied to the state machine.", applied.index)
        metric("raft_apply_batches_total", "counter", "State-machine transactions since start.", gauges.applyBatches)
        metric("raft_commit_index", "gauge", "Last index known to be committed.", core.commit.rawValue)
        metric("raft_elections_won_total", "counter", "Times this node became leader since start.", gauges.elections)
        metric("raft_is_leader", "gauge", "1 while this node leads.", core.role == .leader ? 1 : 0)
        metric("raft_last_index", "gauge", "Last index in the log.", core.lastIndex.rawValue)
        metric("raft_log_bytes", "gauge", "Bytes of log files on disk.", gauges.logBytes)
        metric("raft_log_requests_total", "counter", "Persist requests since start.", gauges.logRequests)
        metric("raft_log_syncs_total", "counter", "Log syncs since start; requests share them.", gauges.logSyncs)
        metric("raft_snapshots_installed_total", "counter", "Snapshots installed here.", gauges.snapshotsInstalled)
        metric("raft_snapshots_sent_total", "counter", "Snapshots sent to others.", gauges.snapshotsSent)
        if let storage = gauges.storage {
            if let free = storage.freeBytes { metric("raft_storage_free_bytes", "gauge", "Free beside the log.", free) }
            metric(
                "raft_storage_wanted_bytes", "gauge", "Free bytes without which new writes are refused.",
                storage.wantedBytes)
        }
        metric("raft_term", "gauge", "Current term.", core.term.rawValue)
        if let vectors {
            metric("vectors", "gauge", "Memories with a vector of this node's model.", UInt64(vectors.vectors))
            metric("vectors_bytes", "gauge", "Memory of the vectors and their graph.", UInt64(vectors.bytes))
            metric("vectors_refused_total", "counter", "Vectors that could not be taken.", UInt64(vectors.refused))
            metric(
                "vectors_unlinked", "gauge", "Vectors that every search still compares one by one.",
                UInt64(vectors.unlinked))
        }
        return lines.joined(separator: "\n") + "\n"
    }

    static func text(_ storage: StorageReport, problems: [StorageProblems.Problem], nodeID: UInt64) -> String {
        var text = ""
        func gauge(_ name: String, _ help: String, _ samples: [(label: String, value: UInt64)]) {
            text += "# HELP mneme_storage_\(name) \(help)\n# TYPE mneme_storage_\(name) gauge\n"
            for (label, value) in samples { text += "mneme_storage_\(name){node=\"\(nodeID)\"\(label)} \(value)\n" }
        }
        func byPart(_ bytes: [StorageReport.Part: UInt64]) -> [(label: String, value: UInt64)] {
            StorageReport.Part.allCases.map { (",part=\"\($0.rawValue)\"", bytes[$0, default: 0]) }
        }
        let byKind = StorageProblems.Kind.allCases.map { kind -> (label: String, value: UInt64) in
            (",kind=\"\(kind.rawValue)\"", problems.contains { $0.kind == kind } ? 1 : 0)
        }
        gauge("budget_bytes", "What each part may take of the disk.", byPart(storage.budgetBytes))
        gauge("bytes", "What each part takes of the disk.", byPart(storage.bytes))
        gauge("low", "1 while this node takes no new writes for want of room.", [("", storage.isLow ? 1 : 0)])
        gauge("problem", "1 while this work waits or fails; the status says why.", byKind)
        gauge("room_bytes", "What the node held at its start, plus what was free.", [("", storage.roomBytes)])
        return text
    }
}
