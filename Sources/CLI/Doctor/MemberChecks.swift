import Client
import ClusterTools

/// Cluster-wide checks that compare the status reports of all nodes.
enum MemberChecks {
    /// The silence after which a member counts as failed, while a starting leader does not report that itself.
    private static let silenceMillisecondsMax: UInt64 = 3_000
    private static let lagEntriesMax: UInt64 = 10_000

    /// - Parameters:
    ///   - reports: Must not be empty.
    ///   - unreachable: The failures of the endpoints that the finding about silent members stands for.
    static func findings(_ reports: [NodeReport], ownVersion: String, unreachable: [String] = []) -> [Finding] {
        if let problem = MixedClusters.problem(reports) { return [.problem(.cluster, problem.text, problem.advice)] }
        return members(reports, unreachable) + digests(reports) + [versions(reports, own: ownVersion)]
    }

    /// The members that neither the leader nor this command can reach.
    static func missingCount(_ reports: [NodeReport]) -> Int {
        guard MixedClusters.problem(reports) == nil else { return 0 }
        return ReportedHealth(reports)?.silent.count { peer in !reports.contains { $0.nodeID == peer.id } } ?? 0
    }

    private static func silence(of peers: [NodeReport.Peer], _ text: String, _ unreachable: [String]) -> Finding {
        let advice = peers.map { peer in
            (peer.address.isEmpty
                ? "start node \(peer.id) with the others' new addresses in --peer; "
                : "start node \(peer.id) (raft \(peer.address)), or check the network to it; ")
                + "if its data is lost: mneme serve --join URL --replaces \(peer.id) --raft-port PORT"
        }
        return Finding(
            level: unreachable.isEmpty ? .warning : .problem, check: .cluster,
            text: ([text] + unreachable).joined(separator: "; "), advice: advice.joined(separator: "; "))
    }

    private static func stalls(_ health: ReportedHealth) -> [Finding] {
        guard !health.stalled.isEmpty else { return [] }
        let names = health.stalled.map { "node \($0.id)" }.joined(separator: ", ")
        let advice = "check the disk, CPU load and network of \(names), and stop or remove no other node until then"
        let level: Finding.Level = health.state == "unavailable" ? .problem : .warning
        return [Finding(level: level, check: .cluster, text: health.summary, advice: advice)]
    }

    private static func disconnections(_ health: ReportedHealth, _ reports: [NodeReport]) -> [Finding] {
        guard !health.disconnected.isEmpty else { return [] }
        let names = health.disconnected.map { "node \($0.id) (raft \($0.address))" }.joined(separator: ", ")
        let text = ([health.summary] + reports.flatMap(\.failedDials)).joined(separator: "; ")
        let advice = "check the firewalls and --peer flags of \(names), and stop no other node until they connect"
        return [.problem(.cluster, text, advice)]
    }

    private static func members(_ reports: [NodeReport], _ unreachable: [String]) -> [Finding] {
        let health = ReportedHealth(reports).flatMap { $0.state == "unknown" ? nil : $0 }
        let newest = reports.filter { $0.role == "leader" }.max { $0.term < $1.term }
        guard let view = health?.source ?? newest else {
            guard let id = reports.compactMap(\.leaderID).first else { return [] }
            return [.ok(.cluster, "node \(id) is the leader; add it to --endpoints to check all members")]
        }
        var found = health.map { stalls($0) + disconnections($0, reports) } ?? []
        // Each node reports the lack of a leader itself.
        guard health?.state != "unavailable" else { return found }
        let silent =
            health?.silent
            ?? view.peers.filter { $0.id != view.nodeID && $0.lastContactMilliseconds ?? .max > silenceMillisecondsMax }
        if !silent.isEmpty {
            let names = silent.map { "node \($0.id)" }.joined(separator: ", ")
            let text = [health?.summary ?? "the leader has not heard from \(names)"] + view.failedDials
            found.append(silence(of: silent, text.joined(separator: "; "), unreachable))
        }
        for peer in view.peers where !silent.contains(peer) {
            guard let lag = peer.lagEntries, lag > lagEntriesMax else { continue }
            found.append(
                .warning(
                    .cluster, "node \(peer.id) at \(peer.address) is \(lag) entries behind",
                    "run mneme cluster status --watch to see whether it is catching up"))
        }
        let voters = view.peers.count { $0.role == "voter" }
        if voters == 2 {
            found.append(
                .warning(
                    .cluster, "with only two voters, the cluster cannot tolerate the failure of either",
                    "add a third: mneme serve --join URL --raft-port PORT"))
        }
        if let text = health?.zoneWarning {
            found.append(
                .warning(.cluster, text, "replace a voter: mneme serve --join URL --replaces ID --zone OTHER"))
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
        let versions = reports.map { $0.document["version"]?.stringValue ?? "an unknown version" }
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
