import Client
import JSON

/// Formats cluster members and membership changes for the terminal.
public enum MembershipText {
    /// Formats the output of `mneme cluster members`.
    public static func table(_ cluster: ClusterMembers) -> String {
        var table = TextTable([
            ("NODE", .right), ("ADDRESS", .left), ("ROLE", .left), ("PRIORITY", .right), ("MATCH", .right),
            ("LAG", .right), ("CONTACT", .right), ("DIRECTORY", .left),
        ])
        for member in cluster.members {
            table.add([
                "\(member.id)", member.address.isEmpty ? "-" : member.address, role(member, cluster),
                "\(member.priority)", member.matchIndex.map { "\($0)" } ?? "-",
                member.lagEntries.map { "\($0)" } ?? "-",
                member.lastContactMilliseconds.map { "\($0) ms" } ?? "-", member.incarnation ?? "unknown",
            ])
        }
        var lines = ["cluster \(cluster.clusterID), term \(cluster.term), as reported by node \(cluster.nodeID)"]
        if let identity = cluster.identity { lines[0] += "; identity \(identity)" }
        if cluster.isJoint { lines.append("a membership change is in progress (joint consensus)") }
        return lines.map(\.escapedLine).joined(separator: "\n") + "\n" + table.text
    }

    private static func role(_ member: ClusterMember, _ cluster: ClusterMembers) -> String {
        var text = member.role
        if cluster.leaderID == member.id { text += ", leader" }
        if let replaced = member.replaces { text += ", replaces \(replaced)" }
        return text
    }

    /// Describes the result of a membership change, distinguishing a finished change from one in progress.
    /// - Parameter change: the change, such as "node 4 is added".
    public static func outcome(_ response: MembershipAnswer, _ change: String) -> String {
        let voters = response.cluster.members.filter { $0.role == "voter" }.map { "\($0.id)" }.joined(separator: " ")
        guard response.isFinished else {
            return "under way: \(change); \(response.pending). Check the progress with: mneme cluster members"
        }
        return "done: \(change); voters are \(voters)"
    }
}
