import Client
import ClusterTools
import Posix

/// Implements `mneme demo`: starts three real nodes, stores real text, kills the leader during the writes, and verifies
/// that nothing was lost.
///
/// The demo reports success only if the verification passed, and removes its processes and files.
public struct Demo: Sendable {
    static let namespace = "demo"
    static let writers = 6

    /// The maximum number of memories to store.
    let memories: Int
    let keepsDirectory: Bool
    let console = Console()

    public init(memories: Int, keepsDirectory: Bool) {
        self.memories = memories
        self.keepsDirectory = keepsDirectory
    }

    /// Runs the demo and prints its narration.
    /// - Returns: The exit code: 0 if verification passed, 1 on any failure, or 130 after Ctrl-C.
    public func run() async -> Int32 {
        let texts: SourceTexts
        do { texts = try SourceTexts.find(memories) } catch {
            Console.error(block: "Error: \(error)")
            return 1
        }
        return await DrillCluster.run("mneme-demo", keeps: keepsDirectory) { directory in
            let layout = try ClusterLayout(nodes: 3, directory: directory, clusterID: "mneme-demo", basePort: nil)
            return LocalCluster(layout: layout, executable: SystemText.ownExecutable(), embeds: false)
        } drill: {
            await playAndCheck(texts, $0)
        } report: { failure in
            guard let failure else { return 0 }
            console.line()
            Console.error(block: "DEMO FAILED\n\(failure)")
            if !keepsDirectory {
                Console.error("Run the demo with --keep to inspect the nodes' logs afterwards.")
            }
            return 1
        }
    }

    /// - Returns: A description of the failure, or nil if verification passed.
    private func playAndCheck(_ texts: SourceTexts, _ cluster: LocalCluster) async -> String? {
        do throws(ToolError) {
            let report = try await play(texts, cluster)
            return report.passed ? nil : report.list()
        } catch {
            return error.description
        }
    }
}
