import Client
import ClusterTools

/// Cluster-wide checks that compare the status reports of all nodes.
enum MemberChecks {
    /// A leader hears from a healthy member many times a second.
    private static let silenceMillisecondsMax: UInt64 = 3_000
    private static let lagEntriesMax: UInt64 = 10_000

    /// - Parameter reports: Must not be empty.
    static func findings(_ reports: [NodeReport], ownVersion: String) -> [Finding] {
        if let problem = MixedClusters.problem(reports) { return [.problem(.cluster, problem, MixedClusters.advice)] }
        return members(reports) + digests(reports) + [versions(reports, own: ownVersion)]
    }

    private static func members(_ reports: [NodeReport]) -> [Finding] {
        guard let leader = reports.filter({ $0.role == "leader" }).max(by: { $0.term < $1.term }) else {
            guard let id = reports.compactMap(\.leaderID).first else { return [] }
            return [.ok(.cluster, "node \(id) is the leader; add it to --endpoints to check all members")]
        }
        var found: [Finding] = []
        for peer in leader.peers where peer.id != leader.nodeID {
            let name = "node \(peer.id) at \(peer.address)"
            if peer.lastContactMilliseconds ?? .max > silenceMillisecondsMax {
                let since = peer.lastContactMilliseconds.map {
                    " for \(ProgressEstimate.text(seconds: Int($0 / 1_000)))"
                }
                found.append(
                    .warning(
                        .cluster, "the leader has not heard from \(name)\(since ?? "")",
                        "start it; if its data is lost: mneme serve --join URL --replaces \(peer.id) --raft-port PORT"))
            } else if let lag = peer.lagEntries, lag > lagEntriesMax {
                found.append(
                    .warning(
                        .cluster, "\(name) is \(lag) entries behind",
                        "run mneme cluster status --watch to see whether it is catching up"))
            }
        }
        let voters = leader.peers.count { $0.role == "voter" }
        if voters == 2 {
            found.append(
                .warning(
                    .cluster, "with only two voters, the cluster cannot tolerate the failure of either",
                    "add a third: mneme serve --join URL --raft-port PORT"))
        }
        guard found.isEmpty else { return found }
        let text =
            voters > 1
            ? "\(voters) voters, of which \((voters - 1) / 2) may fail"
            : "a single node holds the only copy of the data"
        return [.ok(.cluster, text)]
    }

    private static func digests(_ reports: [NodeReport]) -> [Finding] {
        for one in reports {
            guard let other = reports.first(where: { $0.appliedIndex == one.appliedIndex && $0.digest != one.digest })
            else { continue }
            return [
                .problem(
                    .cluster, "nodes \(one.nodeID) and \(other.nodeID) differ at index \(one.appliedIndex)",
                    "run mneme cluster verify --content to find the differing rows")
            ]
        }
        return []
    }

    private static func versions(_ reports: [NodeReport], own: String) -> Finding {
        let versions = reports.map { $0.document["version"]?.stringValue ?? "an earlier build" }
        guard Set(versions).count == 1 else {
            let each = zip(reports, versions).map { "node \($0.nodeID) runs \($1)" }.joined(separator: ", ")
            return .warning(
                .version, each, "finish the upgrade: restart the older nodes with the new build, one at a time")
        }
        guard versions[0] != own else { return .ok(.version, "all nodes that responded run \(own)") }
        return .warning(
            .version, "the nodes run \(versions[0]), but this command is version \(own)",
            "if you have just upgraded, restart the nodes one at a time; otherwise install the nodes' version here")
    }
}
