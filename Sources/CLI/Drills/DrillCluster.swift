import ClusterTools
import Posix

/// The cluster of a demo or a drill, which leaves no process behind, and no file unless it is asked to.
enum DrillCluster {
    /// Runs a drill on a cluster in a temporary directory. The data is disposable, so Ctrl-C kills the nodes at once.
    /// - Parameters:
    ///   - directory: A directory to use and keep instead.
    ///   - report: Prints the outcome once the nodes have stopped, and returns the exit code.
    /// - Returns: That code, 1 if the cluster cannot be laid out, or 128 plus the number of an interrupting signal.
    static func run<Outcome: Sendable>(
        _ name: String, in directory: String? = nil, keeps: Bool, layout: (String) throws -> LocalCluster,
        drill: @escaping @Sendable (LocalCluster) async -> Outcome, report: (Outcome) -> Int32
    ) async -> Int32 {
        var temporary: TemporaryDirectory?
        let cluster: LocalCluster
        do {
            if directory == nil { temporary = try TemporaryDirectory(prefix: name) }
            cluster = try layout(temporary?.path ?? directory ?? ".")
        } catch {
            if let temporary { clean(temporary, keeps: false) }
            Console.error(block: "Error: \(error)")
            return 1
        }
        let (outcome, signal) = await SignalTrap.run(onSignal: { _ in cluster.signalAll(SignalNumber.kill) }) {
            await drill(cluster)
        }
        await cluster.stopAll()
        if let temporary { clean(temporary, keeps: keeps) }
        guard let signal else { return report(outcome) }
        Console.error("interrupted; all nodes are stopped")
        return 128 + signal
    }

    private static func clean(_ directory: TemporaryDirectory, keeps: Bool) {
        guard !keeps else { return Console().line("data and logs are in \(directory.path)") }
        do { try directory.remove() } catch { Console.error(block: "warning: \(error)") }
    }
}
