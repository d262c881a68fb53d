import ArgumentParser
import ClusterTools
import Foundation
import Harness
import Posix

/// The flags shared by all commands that start a cluster.
///
/// They also locate the executable under test and the preload libraries.
struct CommonOptions: ParsableArguments {
    @Option(help: "Node executable to test. (default: mneme in this program's directory)")
    var mneme: String?
    @OptionGroup var load: LoadOptions
    @Option(help: "Number of nodes in the initial cluster, or in each shard, 1 to 9.")
    var nodes = 5
    @Option(help: "Directory of the embedding model, for vector search. (default: none)")
    var model: String?
    @Option(help: "Executable of an earlier build on which half of the nodes start.")
    var otherMneme: String?
    @Option(help: ArgumentHelp("Preload this much data, on disks that hold 2.5 times the data.", valueName: "MiB"))
    var smallDisks: Int?
    @Flag(help: "Partition with network namespaces and packet filters instead of the proxy; needs root.")
    var namespaces = false
    @Flag(help: "Use mutual TLS between nodes, and TLS for clients.")
    var tls = false
    @Flag(help: "Keep the nodes' data and logs even if the run passes.")
    var keep = false
    @Flag(help: "The executable is a test build (MNEME_MUTANTS=1), which the 'failpoint' fault requires.")
    var testBuild = false

    var executableDirectory: String { (SystemText.ownExecutable() as NSString).deletingLastPathComponent }

    /// - Parameter name: The name of the run's subdirectory, to which a number is added if it is taken.
    func runOptions(workload: String, faults: [String], seed: UInt64, name: String) throws -> RunOptions {
        let executable = mneme ?? executableDirectory + "/mneme"
        guard FileManager.default.isExecutableFile(atPath: executable) else {
            throw ValidationError("--mneme: \(executable) is not an executable; build it with 'make build'")
        }
        var options = load.runOptions(workload: workload, faults: faults, seed: seed)
        options.executable = URL(fileURLWithPath: executable).path
        options.libraries = executableDirectory
        if let mneme { options.pathArguments += ["--mneme", mneme] }
        options.nodes = nodes
        options.modelDirectory = model
        options.otherExecutable = otherMneme
        options.usesNamespaces = namespaces
        options.usesTLS = tls
        options.smallDisksDataMebibytes = smallDisks
        options.keepsData = keep
        options.isTestBuild = testBuild
        return try load.claimingDirectory(options, name)
    }

    func freshSeed() -> UInt64 { load.freshSeed() }
}

/// The exit codes for a violation, an inconclusive run and a failure of the harness.
extension ExitCode {
    static let broken = ExitCode(1)
    static let undecided = ExitCode(2)
    static let harnessFailed = ExitCode(70)
}
