import JSON

/// The options of one run and their limits.
///
/// They do not change during the run.
public struct RunOptions: Sendable {
    public enum System: String, Sendable, CaseIterable { case mneme, etcd }

    public var database = System.mneme
    public var workload: String
    /// Kinds of faults, drawn from by chance; none is a run without.
    public var faults: [String]
    /// 1 to 9.
    public var nodes = 5
    /// With faults; before it comes a second without.
    public var seconds = 30
    /// Ends the run after so many proven faults instead of so many seconds.
    public var goal: StrikeGoal?
    /// Operations a second of all clients together.
    public var rate = 150
    public var clients = 10
    public var seed: UInt64
    /// Where the run leaves its history and report. The data of the nodes lies in it until the run has passed.
    public var directory: String
    /// Of the executable under test.
    public var executable: String
    /// Older or other build that some nodes begin with; with it an orderly stop changes the build.
    public var otherExecutable: String?
    /// Where the preload libraries are.
    public var libraries: String
    public var modelDirectory: String?
    /// The nodes begin with so much data, on disks that hold 2.5 times their data; nil: on the disk as it is.
    public var smallDisksDataMebibytes: Int?
    /// Network namespaces instead of the proxy.
    public var usesNamespaces = false
    /// Nodes and clients speak TLS.
    public var usesTLS = false
    /// etcd only: reads that may be stale, to see that they are found.
    public var readsAreSerializable = false
    /// Average time between the end of a fault and the next.
    public var quietMilliseconds = 1_500.0
    /// Keeps data and logs of the nodes also when nothing was found.
    public var keepsData = false
    /// A bug that a test build of the nodes is to have, such as `M12`.
    public var mutant: String?
    /// Places of the nodes that have it; nil: all.
    public var mutantPlaces: Set<Int>?
    /// The clients have a bug instead of the nodes.
    public var clientMutant = false
    /// The nodes know named points at which they can be told to die. With a mutant they do in any case.
    public var isTestBuild = false
    /// Further flags for every node.
    public var serveArguments: [String] = []
    /// Makes the harness itself wrong in one way, to see that it is noticed.
    public var sabotage: Sabotage?

    public init(
        workload: String, faults: [String], seed: UInt64, directory: String, executable: String, libraries: String
    ) {
        self.workload = workload
        self.faults = faults
        self.seed = seed
        self.directory = directory
        self.executable = executable
        self.libraries = libraries
    }

    /// The words after `mneme-jepsen` that repeat it.
    public var command: String {
        var words: [String]
        if let goal {
            words = ["power", "--cycles", "\(goal.proven)"]
        } else {
            words = ["run", "--seconds", "\(seconds)"]
            words += ["--faults", faults.isEmpty ? "none" : faults.joined(separator: ",")]
        }
        words += ["--workload", workload, "--seed", "\(seed)", "--nodes", "\(nodes)", "--rate", "\(rate)"]
        words += ["--clients", "\(clients)"]
        if let otherExecutable { words += ["--other-mneme", otherExecutable] }
        if database != .mneme { words += ["--database", database.rawValue] }
        if usesTLS { words.append("--tls") }
        if usesNamespaces { words.append("--namespaces") }
        if let smallDisksDataMebibytes { words += ["--small-disks", "\(smallDisksDataMebibytes)"] }
        if let modelDirectory { words += ["--model", modelDirectory] }
        if readsAreSerializable { words.append("--serializable-reads") }
        if let mutant { words += ["--mutant", mutant] }
        if let mutantPlaces {
            words += ["--mutant-nodes", mutantPlaces.sorted().map { "\($0 + 1)" }.joined(separator: ",")]
        }
        if clientMutant { words.append("--client-mutant") }
        if isTestBuild { words.append("--test-build") }
        if let sabotage { words += ["--sabotage", sabotage.rawValue] }
        return words.joined(separator: " ")
    }

    func problem() -> String? {
        if usesTLS, database != .mneme { return "--tls is for Mneme only" }
        if !(1...9).contains(nodes) { return "--nodes must be 1 to 9 (got \(nodes))" }
        if !(1...86_400).contains(seconds) { return "--seconds must be 1 to 86400 (got \(seconds))" }
        if !(1...100_000).contains(rate) { return "--rate must be 1 to 100000 operations a second (got \(rate))" }
        if !(1...200).contains(clients) { return "--clients must be 1 to 200 (got \(clients))" }
        if let data = smallDisksDataMebibytes, !(1...100_000).contains(data) {
            return "--small-disks must be 1 to 100000 MiB of data (got \(data))"
        }
        return nil
    }
}
