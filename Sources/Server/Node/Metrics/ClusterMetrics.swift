import Raft
import Service
import StateMachine

/// The node's counters and gauges in Prometheus text format 0.0.4.
enum ClusterMetrics {
    /// - Parameters:
    ///   - vectors: Nil on a node that has no vector index.
    ///   - pendingVectors: The number of memories that wait for a vector.
    static func text(
        core: CoreStatus, applied: AppliedState, gauges: NodeGauges.Values, vectors: VectorReport?, pendingVectors: Int,
        nodeID: UInt64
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
        metric("raft_is_leader", "gauge", "1 while this node is the leader.", core.role == .leader ? 1 : 0)
        metric("raft_last_index", "gauge", "Last index in the log.", core.lastIndex.rawValue)
        metric("raft_log_bytes", "gauge", "Bytes of log files on disk.", gauges.logBytes)
        metric("raft_log_requests_total", "counter", "Persist requests since start.", gauges.logRequests)
        metric(
            "raft_log_syncs_total", "counter", "Log syncs since start; one sync can cover several requests.",
            gauges.logSyncs)
        metric(
            "raft_snapshots_installed_total", "counter", "Snapshots installed on this node.", gauges.snapshotsInstalled)
        metric("raft_snapshots_sent_total", "counter", "Snapshots sent to other nodes.", gauges.snapshotsSent)
        if let storage = gauges.storage {
            if let free = storage.freeBytes {
                metric("raft_storage_free_bytes", "gauge", "Free space on the log's file system.", free)
            }
            metric(
                "raft_storage_wanted_bytes", "gauge", "Minimum free space; below it, new writes are refused.",
                storage.wantedBytes)
        }
        metric("raft_term", "gauge", "Current term.", core.term.rawValue)
        metric(
            "vectors_pending", "gauge", "Memories that wait for a vector; all of them without a model.",
            UInt64(pendingVectors))
        if let vectors {
            metric("vectors", "gauge", "Memories with a vector of this node's model.", UInt64(vectors.vectors))
            metric(
                "record_vectors_pending", "gauge", "Texts of records that are queued for a vector.",
                UInt64(vectors.queuedRecords))
            metric("vectors_bytes", "gauge", "Memory used by the vectors and their graph index.", UInt64(vectors.bytes))
            metric("vectors_refused_total", "counter", "Vectors rejected by the index.", UInt64(vectors.refused))
            metric(
                "vectors_unlinked", "gauge", "Vectors not yet in the graph index, which every search scans.",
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
        gauge("budget_bytes", "Disk space that each part may use.", byPart(storage.budgetBytes))
        gauge("bytes", "Disk space that each part uses.", byPart(storage.bytes))
        gauge("low", "1 while this node refuses new writes because disk space is low.", [("", storage.isLow ? 1 : 0)])
        gauge(
            "problem", "1 while this kind of storage work is blocked or failing; the node status gives the reason.",
            byKind)
        gauge(
            "room_bytes", "Disk capacity for this node: its data plus free space, measured at start-up.",
            [("", storage.capacityBytes)])
        return text
    }
}
