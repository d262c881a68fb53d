import Client
import ClusterTools
import Posix

/// Implements `mneme demo`: starts three real nodes, stores real text, kills the leader during the writes, and verifies
/// that nothing was lost.
///
/// The demo reports success only if the verification passed, and removes its processes and files.
public struct Demo: Sendable {
    /// The size of the demo, and whether its data and logs are kept afterwards.
    public struct Options: Hashable, Sendable {
        /// The maximum number of memories to store.
        public var memories: Int
        public var keepsDirectory: Bool
        public init(memories: Int, keepsDirectory: Bool) {
            self.memories = memories
            self.keepsDirectory = keepsDirectory
        }
    }
    static let namespace = "demo"
    static let writers = 6

    let options: Options
    let executable: String
    let console = Console()

    public init(options: Options, executable: String = SystemText.ownExecutable()) {
        self.options = options
        self.executable = executable
    }

    /// Runs the demo and prints its narration.
    /// - Returns: The exit code: 0 if verification passed, 1 on any failure, or 130 after Ctrl-C.
    public func run() async -> Int32 {
        let directory: TemporaryDirectory
        let cluster: LocalCluster
        let texts: SourceTexts
        do throws(ToolError) {
            texts = try SourceTexts.find(options.memories)
            let layout: ClusterLayout
            (directory, layout) = try Demo.prepare(prefix: "mneme-demo")
            cluster = LocalCluster(layout: layout, executable: executable, embeds: false)
        } catch {
            Console.error(block: "Error: \(error)")
            return 1
        }
        // The demo's data is disposable, so Ctrl-C kills the nodes at once. Pending requests then fail and the cleanup
        // below runs.
        let (failure, signal) = await SignalTrap.run(onSignal: { _ in cluster.signalAll(SignalNumber.kill) }) {
            await self.playAndCheck(texts, cluster)
        }
        await cluster.stopAll()
        Demo.clean(directory, keeps: options.keepsDirectory, console: console)
        if let signal {
            Console.error("interrupted; all nodes are stopped")
            return 128 + signal
        }
        guard let failure else { return 0 }
        console.line()
        Console.error(block: "DEMO FAILED\n\(failure)")
        if !options.keepsDirectory { Console.error("Run the demo with --keep to inspect the nodes' logs afterwards.") }
        return 1
    }

    /// Creates a temporary directory and a layout for three nodes on free ports.
    static func prepare(prefix: String) throws(ToolError) -> (TemporaryDirectory, ClusterLayout) {
        let directory = try TemporaryDirectory(prefix: prefix)
        do throws(ToolError) {
            let layout = try ClusterLayout(nodes: 3, directory: directory.path, clusterID: prefix, basePort: nil)
            return (directory, layout)
        } catch {
            try directory.remove()
            throw error
        }
    }

    static func clean(_ directory: TemporaryDirectory, keeps: Bool, console: Console) {
        guard !keeps else {
            console.line("data and logs are in \(directory.path)")
            return
        }
        do throws(ToolError) {
            try directory.remove()
        } catch {
            Console.error(block: "warning: \(error)")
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
