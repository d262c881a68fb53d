import API
import Foundation
import MnemeStore
import Raft
import Service
import Version

/// The metrics that the alert rules use: leadership, members, clock, disk latency, retention and the process itself.
enum HealthMetrics {
    static func text(_ status: NodeStatus, featureLevel: UInt16, logSyncs: DurationHistogram) -> String {
        var text = PrometheusText()
        let node = [("node", "\(status.nodeID)")]
        func gauge(_ name: String, _ help: String, _ value: Double) {
            text.family("mneme_" + name, .gauge, help)
            text.sample("mneme_" + name, labels: node, value)
        }
        func followers(_ name: String, _ help: String, _ value: (MembershipView.Member) -> Double?) {
            text.family("mneme_raft_follower_" + name, .gauge, help)
            for member in status.members where member.id != status.nodeID {
                guard let value = value(member) else { continue }
                text.sample("mneme_raft_follower_" + name, labels: node + [("follower", "\(member.id)")], value)
            }
        }

        text.family("mneme_build_info", .gauge, "Always 1; the labels name the build and the cluster.")
        let identity = status.clusterIdentity == 0 ? "" : String(format: "%016llx", status.clusterIdentity)
        let cluster = [("cluster_id", status.clusterID), ("cluster_identity", identity)]
        text.sample("mneme_build_info", labels: node + cluster + [("version", productVersion)], 1)
        gauge("clock_disputed", "1 while no majority agrees on the time.", status.clock.isDisputed ? 1 : 0)
        gauge(
            "clock_offset_seconds", "How far this machine's clock is ahead of the cluster's.",
            Double(status.clock.errorMilliseconds) / 1_000)
        gauge(
            "cluster_available", "1 while this node knows a leader that can commit writes.",
            status.health.state == .unavailable ? 0 : 1)
        if let margin = status.health.margin {
            gauge("cluster_voters_alive", "Voters that are working.", Double(margin.votersAlive))
            gauge("cluster_failures_tolerated", "How many more voters may fail.", Double(margin.failuresTolerated))
        }
        text.family("mneme_cluster_member_alive", .gauge, "1 while the member is working.")
        for member in status.members {
            guard let isAlive = member.isAlive else { continue }
            text.sample("mneme_cluster_member_alive", labels: node + [("member", "\(member.id)")], isAlive ? 1 : 0)
        }
        text.family("mneme_cluster_voters_disconnected", .gauge, "1 for each pair of voters that cannot connect.")
        for pair in status.health.disconnected {
            let names = "\(pair.lower.rawValue) and \(pair.higher.rawValue)"
            text.sample("mneme_cluster_voters_disconnected", labels: node + [("pair", names)], 1)
        }
        gauge("feature_level", "The cluster's feature level.", Double(featureLevel))
        followers("lag_entries", "On the leader: log entries by which the follower is behind.") {
            $0.lagEntries.map { Double($0) }
        }
        followers("silence_seconds", "On the leader: time since the follower last responded.") {
            $0.lastContactMilliseconds.map { Double($0) / 1_000 }
        }
        gauge("raft_has_leader", "1 while this node knows of a leader.", status.leaderID == nil ? 0 : 1)
        text.family("mneme_raft_log_sync_seconds", .histogram, "Duration of one sync of a log file.")
        text.samples("mneme_raft_log_sync_seconds", labels: node, logSyncs)
        gauge("raft_voters", "Number of voting members.", Double(status.members.count { $0.role == .voter }))
        text.family("mneme_touches_dropped_total", .counter, "Accesses by recalls that may not have been recorded.")
        text.sample("mneme_touches_dropped_total", labels: node, Double(status.droppedTouches))
        gauge("writes_queued", "Large writes that wait to enter the log.", Double(status.queuedWrites))
        if let resources = status.resources {
            gauge("cpu_limit_cores", "Cores that the node may use.", resources.cpuLimit)
            gauge("memory_limit_bytes", "Memory of the container or machine.", Double(resources.memoryLimitBytes))
            gauge("memory_private_bytes", "Resident memory that no file backs.", Double(resources.privateBytes))
        }
        ProcessMetrics.write(to: &text)
        return text.string
    }

    /// How far back retries and the readers of the change stream can reach.
    static func text(
        _ oldest: OldestRetained?, _ evictions: Evictions, nowNanoseconds now: Int64, nodeID: UInt64
    ) -> String {
        var text = PrometheusText(prefix: "mneme_", labels: [("node", "\(nodeID)")])
        func age(_ time: Int64?) -> Int64 { time.map { max(0, now / 1_000_000_000 - $0 / 1_000_000_000) } ?? 0 }
        text.metric(
            "changes_evicted_total", .counter, "Changes that left the stream because it was full.", evictions.changes)
        text.metric(
            "changes_oldest_age_seconds", .gauge, "Age of the oldest change in the stream.",
            oldest.map { age($0.changeNanoseconds) })
        text.metric(
            "outcomes_evicted_age_seconds", .gauge, "Age of the outcome that was last evicted, at that time.",
            evictions.lastOutcomeAgeSeconds)
        text.metric(
            "outcomes_evicted_total", .counter, "Outcomes of idempotent writes evicted before their expiry.",
            evictions.outcomes)
        text.metric(
            "outcomes_oldest_age_seconds", .gauge, "Age of the oldest outcome of an idempotent write.",
            oldest.map { age($0.outcomeNanoseconds) })
        return text.string
    }
}
