import Client
import ClusterTools
import Posix

/// The steps of the upgrade drill.
///
/// The leader is always upgraded next, so that each build leads the other, and one node is rolled back once. A node
/// counts as upgraded when it has applied everything that was committed at its return.
struct UpgradeStory: Sendable {
    private static let exitLimit = Duration.seconds(20)
    private static let catchUpLimit = Duration.seconds(60)

    let stage: ChangeStage
    let before: String
    let after: String

    /// - Parameter ended: told of each step as it ends.
    func play(_ ended: (ChangeDrillReport.Step) -> Void) async throws(ToolError) {
        let count = stage.cluster.layout.founderCount
        ended(try await stage.step("\(count) nodes of the build before") { () throws(ToolError) in })
        let first = try await stage.place(leading: true)
        ended(try await restart(first, on: after, "comes back with the new build"))
        ended(try await restart(first, on: before, "goes back to the build before"))
        ended(try await restart(first, on: after, "takes the new build again"))
        var left = Set(stage.nodes.current).subtracting([first])
        while let some = left.min() {
            let leader = try await stage.place(leading: true)
            let next = left.contains(leader) ? leader : some
            ended(try await restart(next, on: after, "comes back with the new build", isLast: left.count == 1))
            left.remove(next)
        }
        ended(
            try await stage.step("leadership is handed over") { () throws(ToolError) in
                try await stage.call("hand over leadership") { () throws(ClientError) in
                    _ = try await stage.client.transferLeadership(
                        to: nil, waitMilliseconds: ChangeStage.stepMilliseconds)
                }
            })
    }

    private func restart(
        _ place: Int, on executable: String, _ what: String, isLast: Bool = false
    ) async throws(ToolError) -> ChangeDrillReport.Step {
        let id = stage.id(place)
        return try await stage.step("node \(id) \(what)") { () throws(ToolError) in
            // Nobody is sent to a node that is about to stop; whoever is there already is sent on.
            stage.nodes.remove(place)
            try await stage.cluster.stop(place, within: Self.exitLimit)
            let watch = isLast ? IdentityWatch(stage: stage, returning: place) : nil
            try await watch?.prepare()
            try stage.cluster.start(place, executable: executable)
            try await watch?.run()
            let cluster = stage.cluster
            _ = try await ClusterWatcher(endpoints: cluster.endpoints).wait(
                for: "node \(id) caught up", within: Self.catchUpLimit, abort: { cluster.deaths().first },
                until: { sights in
                    guard let leader = ClusterWatcher.leader(sights), let leading = sights[leader].report,
                        let returned = sights[place].report
                    else { return false }
                    return returned.appliedIndex >= leading.commitIndex
                })
            stage.nodes.add(place)
        }
    }
}
