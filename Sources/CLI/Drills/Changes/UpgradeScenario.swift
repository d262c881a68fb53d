import Client
import ClusterTools
import Posix

/// The steps of the upgrade drill.
///
/// The current leader is upgraded next whenever it still runs the old build, so that each build leads the other at some
/// point. One node is also rolled back once. A node counts as upgraded when it has restarted and caught up with the
/// leader's commit index.
struct UpgradeScenario: Sendable {
    private static let exitLimit = Duration.seconds(20)
    private static let catchUpLimit = Duration.seconds(60)

    let context: ChangeDrillContext
    let before: String
    let after: String

    /// - Parameter ended: Called with each step's measurements as the step ends.
    func play(_ ended: (ChangeDrillReport.Step) -> Void) async throws(ToolError) {
        let count = context.cluster.layout.initialMemberCount
        ended(try await context.step("\(count) nodes on the old build") { () throws(ToolError) in })
        let first = try await context.nodeIndex(isLeader: true)
        ended(try await restart(first, on: after, "restarts on the new build"))
        ended(try await restart(first, on: before, "rolls back to the old build"))
        ended(try await restart(first, on: after, "is upgraded again"))
        var left = Set(context.nodes.current).subtracting([first])
        while let some = left.min() {
            let leader = try await context.nodeIndex(isLeader: true)
            let next = left.contains(leader) ? leader : some
            ended(try await restart(next, on: after, "restarts on the new build"))
            left.remove(next)
        }
        ended(
            try await context.step("leadership is handed over") { () throws(ToolError) in
                try await context.call("hand over leadership") { () throws(ClientError) in
                    _ = try await context.client.transferLeadership(
                        to: nil, waitMilliseconds: ChangeDrillContext.stepMilliseconds)
                }
            })
    }

    private func restart(
        _ index: Int, on executable: String, _ action: String
    ) async throws(ToolError) -> ChangeDrillReport.Step {
        let id = context.id(index)
        return try await context.step("node \(id) \(action)") { () throws(ToolError) in
            // Stop routing new requests to this node. Requests already in flight fail over to another node.
            context.nodes.remove(index)
            try await context.cluster.stop(index, within: Self.exitLimit)
            try context.cluster.start(index, executable: executable)
            let cluster = context.cluster
            _ = try await ClusterPoller(endpoints: cluster.endpoints).wait(
                for: "node \(id) caught up", within: Self.catchUpLimit, abort: { cluster.unexpectedExits().first },
                until: { results in
                    guard let leader = ClusterPoller.leader(results), let leading = results[leader].report,
                        let returned = results[index].report
                    else { return false }
                    return returned.appliedIndex >= leading.commitIndex
                })
            context.nodes.add(index)
        }
    }
}
