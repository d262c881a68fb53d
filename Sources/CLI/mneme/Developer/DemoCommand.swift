import ArgumentParser
import Drills

/// `mneme demo`: kills the leader of a local cluster under load, explaining each step.
struct DemoCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Watch a cluster survive the loss of its leader.",
        discussion: """
            mneme demo
            mneme demo --memories 2000

            Starts three nodes in a temporary directory on free ports, kills the leader while memories are being \
            stored, and checks that nothing was lost. The exit code is 1 if any node lacks an acknowledged memory.
            """)

    @Option(name: .long, help: "Maximum number of memories to store.")
    var memories = 600
    @Flag(name: .long, help: "Keep the directory with data and logs.")
    var keep = false

    func validate() throws {
        try require("--memories", memories, in: 60...100_000)
    }

    func run() async throws {
        try end(with: await Demo(memories: memories, keepsDirectory: keep).run())
    }
}

struct DrillCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drill",
        abstract: "Inject faults and check the cluster's guarantees.",
        subcommands: [
            KillLeaderCommand.self, MembershipDrillCommand.self, UpgradeDrillCommand.self, FreshnessDrillCommand.self,
        ])
}

struct KillLeaderCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kill-leader",
        abstract: "Repeatedly kill the leader under load.",
        discussion: """
            mneme drill kill-leader --repetitions 20
            mneme drill kill-leader --repetitions 3 --writers 32 --json

            The exit code is 1 after a lost, changed or duplicated write, or if the nodes' states differ.
            """)

    @Option(name: .long, help: "Number of kills, 1 to 1000.")
    var repetitions = 20
    @Option(name: .long, help: "Concurrent writers, 1 to 256.")
    var writers = 12
    @Option(name: .long, help: "Writes to acknowledge before and after each kill.")
    var writes = 200
    @Flag(name: .long, help: "Print one line of JSON instead of the table.")
    var json = false
    @Flag(name: .long, help: "Keep the directory with data and logs.")
    var keep = false

    func validate() throws {
        try require("--repetitions", repetitions, in: 1...1000)
        try require("--writers", writers, in: 1...256)
        try require("--writes", writes, in: 1...100_000)
    }

    func run() async throws {
        let options = DrillOptions(
            writers: writers, readers: 0, writesPerStep: writes, printsJSON: json, keepsDirectory: keep)
        try end(with: await KillLeaderDrill(killCount: repetitions, options: options).run())
    }
}
