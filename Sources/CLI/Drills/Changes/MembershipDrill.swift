import ClusterTools
import Posix

/// Changes a cluster's membership under load: two nodes join, two are removed (including the leader), and one is
/// replaced.
public struct MembershipDrill: Sendable {
    private let drill: ChangeDrill

    public init(options: ChangeDrillOptions, executable: String = SystemText.ownExecutable()) {
        drill = ChangeDrill(
            plan: ChangeDrill.Plan(
                name: "membership", initialMembers: 5, joiners: 3, executable: executable,
                play: { (context, ended) async throws(ToolError) in
                    try await MembershipScenario(context: context).play(ended)
                }),
            options: options)
    }

    /// Runs the drill and prints its report.
    /// - Returns: The exit code: 0 on success, 1 on any violation or error, or 128 plus the signal number if
    ///   interrupted.
    public func run() async -> Int32 { await drill.run() }
}
