import MnemeStore
import Raft
import Service

/// The node's counters and gauges in Prometheus text format 0.0.4.
enum ClusterMetrics {
    /// - Parameters:
    ///   - vectors: Nil on a node that has no vector index.
    ///   - pendingVectors: The number of memories that wait for a vector.
    static func text(
        core: CoreStatus, applied: AppliedState, gauges: NodeGauges.Values, vectors: VectorReport?, pendingVectors: Int,
        nodeID: UInt64
    ) -> String {
        var text = PrometheusText(prefix: "mneme_", labels: [("node", "\(nodeID)")])
        text.metric("raft_applied_entries_total", .counter, "Entries applied since start.", gauges.appliedEntries)
        text.metric("raft_applied_index", .gauge, "Last index applied to the state machine.", applied.index)
        text.metric(
            "raft_apply_batches_total", .counter, "State-machine transactions since start.", gauges.applyBatches)
        text.metric("raft_commit_index", .gauge, "Last index known to be committed.", core.commit.rawValue)
        text.metric(
            "raft_elections_won_total", .counter, "Times this node became leader since start.", gauges.elections)
        text.metric("raft_is_leader", .gauge, "1 while this node is the leader.", core.role == .leader ? 1 : 0)
        text.metric("raft_last_index", .gauge, "Last index in the log.", core.lastIndex.rawValue)
        text.metric("raft_log_bytes", .gauge, "Bytes of log files on disk.", gauges.logBytes)
        text.metric("raft_log_requests_total", .counter, "Persist requests since start.", gauges.logRequests)
        text.metric(
            "raft_log_syncs_total", .counter, "Log syncs since start; one sync can cover several requests.",
            gauges.logSyncs)
        text.metric(
            "raft_snapshots_installed_total", .counter, "Snapshots installed on this node.", gauges.snapshotsInstalled)
        text.metric("raft_snapshots_sent_total", .counter, "Snapshots sent to other nodes.", gauges.snapshotsSent)
        if let storage = gauges.storage {
            if let free = storage.freeBytes {
                text.metric("raft_storage_free_bytes", .gauge, "Free space on the log's file system.", free)
            }
            text.metric(
                "raft_storage_wanted_bytes", .gauge, "Minimum free space; below it, new writes are refused.",
                storage.wantedBytes)
        }
        text.metric("raft_term", .gauge, "Current term.", core.term.rawValue)
        text.metric(
            "vectors_pending", .gauge, "Memories that wait for a vector; all of them without a model.",
            pendingVectors)
        if let vectors {
            text.metric("vectors", .gauge, "Memories with a vector of this node's model.", vectors.vectors)
            text.metric(
                "record_vectors_pending", .gauge, "Texts of records that are queued for a vector.",
                vectors.queuedRecords)
            text.metric("vectors_bytes", .gauge, "Memory used by the vectors and their graph index.", vectors.bytes)
            text.metric("vectors_refused_total", .counter, "Vectors rejected by the index.", vectors.refused)
            text.metric(
                "vectors_unlinked", .gauge, "Vectors that wait to be linked into the graph index.",
                vectors.unlinked)
        }
        return text.string
    }

    static func text(_ storage: StorageReport, problems: [StorageProblems.Problem], nodeID: UInt64) -> String {
        var text = PrometheusText(prefix: "mneme_storage_", labels: [("node", "\(nodeID)")])
        func byPart(_ name: String, _ help: String, _ bytes: [StorageReport.Part: UInt64]) {
            text.family(name, .gauge, help)
            for part in StorageReport.Part.allCases {
                text.sample(name, labels: [("part", part.rawValue)], bytes[part, default: 0])
            }
        }
        text.metric(
            "background_checkpoints_total", .counter, "Checkpoints of SQLite that ran beside apply, since start.",
            MemoryStore.backgroundCheckpointCount)
        byPart("budget_bytes", "Disk space that each part may use.", storage.budgetBytes)
        byPart("bytes", "Disk space that each part uses.", storage.bytes)
        text.metric(
            "low", .gauge, "1 while this node refuses new writes because disk space is low.", storage.isLow ? 1 : 0)
        text.family(
            "problem", .gauge,
            "1 while this kind of storage work is blocked or failing; the node status gives the reason.")
        for kind in StorageProblems.Kind.allCases {
            text.sample("problem", labels: [("kind", kind.rawValue)], problems.contains { $0.kind == kind } ? 1 : 0)
        }
        text.metric(
            "room_bytes", .gauge, "Disk capacity for this node: its data plus free space, measured at start-up.",
            storage.capacityBytes)
        return text.string
    }
}
