import ClusterTools
import Foundation
import Posix

/// Performs a rolling upgrade of a three-node cluster under load, so that two builds temporarily run in one cluster.
public struct UpgradeDrill: Sendable {
    private let drill: ChangeDrill
    private let before: String
    private let after: String

    /// - Parameters:
    ///   - before: The executable that bootstraps the cluster.
    ///   - after: The executable to upgrade to.
    public init(options: ChangeDrillOptions, before: String, after: String = SystemText.ownExecutable()) {
        self.before = before
        self.after = after
        drill = ChangeDrill(
            plan: ChangeDrill.Plan(
                name: "upgrade", initialMembers: 3, joiners: 0, executable: before,
                play: { (context, ended) async throws(ToolError) in
                    try await UpgradeScenario(context: context, before: before, after: after).play(ended)
                }),
            options: options)
    }

    /// Runs the drill and prints its report.
    /// - Returns: The exit code: 0 on success, 1 on any violation or error, or 128 plus the signal number if
    ///   interrupted.
    public func run() async -> Int32 {
        let files = FileManager.default
        guard files.isExecutableFile(atPath: before) else {
            Console.error("Error: \(before) is not an executable file")
            return 1
        }
        guard !files.contentsEqual(atPath: before, andPath: after) else {
            Console.error("Error: \(before) is the same build as \(after); the drill needs two different builds")
            return 1
        }
        return await drill.run()
    }
}
