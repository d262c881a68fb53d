import ArgumentParser
import ClusterTools
import Foundation
import Harness
import Posix

/// Flags that every command with a cluster has.
///
/// They locate the executable under test, the preload libraries and the directory of results.
struct CommonOptions: ParsableArguments {
    @Option(help: "Executable of the nodes. (default: mneme beside this program)")
    var mneme: String?
    @Option(help: "Where histories and reports go; one directory for each run is made in it.")
    var results = ".build/jepsen"
    @Option(help: "Repeats the same choices. (default: another one each time)")
    var seed: UInt64?
    @Option(help: "Nodes that found the cluster, 1 to 9.")
    var nodes = 5
    @Option(help: "Operations a second of all clients together.")
    var rate = 150
    @Option(help: "Clients, 1 to 200.")
    var clients = 10
    @Option(help: "Directory of the embedding model, for searches by meaning. (default: none)")
    var model: String?
    @Option(help: "An earlier build that half of the nodes begin with.")
    var otherMneme: String?
    @Option(help: ArgumentHelp("Begin with so much data, on disks that hold 2.5 times the data.", valueName: "MiB"))
    var smallDisks: Int?
    @Flag(help: "Cut the kernel's own network between namespaces instead of a proxy; needs root.")
    var namespaces = false
    @Flag(help: "Nodes speak mutual TLS with each other, and TLS with clients.")
    var tls = false
    @Flag(help: "Keep data and logs of the nodes also when nothing was found.")
    var keep = false
    @Flag(help: "The nodes are a test build (MNEME_MUTANTS=1), which the fault 'failpoint' needs.")
    var testBuild = false

    var executableDirectory: String { (SystemText.ownExecutable() as NSString).deletingLastPathComponent }

    /// - Parameter name: of the run's own directory.
    func runOptions(workload: String, faults: [String], seed: UInt64, name: String) throws -> RunOptions {
        let executable = mneme ?? executableDirectory + "/mneme"
        guard FileManager.default.isExecutableFile(atPath: executable) else {
            throw ValidationError("--mneme: \(executable) is not an executable; build it with 'make build'")
        }
        let directory = URL(fileURLWithPath: results).appendingPathComponent(name).path
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        var options = RunOptions(
            workload: workload, faults: faults, seed: seed, directory: directory,
            executable: URL(fileURLWithPath: executable).path, libraries: executableDirectory)
        options.nodes = nodes
        options.rate = rate
        options.clients = clients
        options.modelDirectory = model
        options.otherExecutable = otherMneme
        options.usesNamespaces = namespaces
        options.usesTLS = tls
        options.smallDisksDataMebibytes = smallDisks
        options.keepsData = keep
        options.isTestBuild = testBuild
        return options
    }

    func freshSeed() -> UInt64 { seed ?? UInt64.random(in: 1...999_999_999) }
}

/// The exit code that a verdict stands for.
extension ExitCode {
    static let broken = ExitCode(1)
    static let undecided = ExitCode(2)
    static let harnessFailed = ExitCode(70)
}
