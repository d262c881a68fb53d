import ArgumentParser
import Drills

/// The options of `mneme drill membership` and `mneme drill upgrade`, which change a cluster under load.
struct ChangeDrillFlags: ParsableArguments {
    @Option(name: .long, help: "Concurrent writers, 1 to 256.")
    var writers = 8
    @Option(name: .long, help: "Concurrent readers, 1 to 256.")
    var readers = 5
    @Option(name: .long, help: "Writes to acknowledge between steps.")
    var writes = 200
    @Flag(name: .long, help: "Print one line of JSON instead of the table.")
    var json = false
    @Flag(name: .long, help: "Keep the directory with data and logs.")
    var keep = false

    func validate() throws {
        try require("--writers", writers, in: 1...256)
        try require("--readers", readers, in: 1...256)
        try require("--writes", writes, in: 1...100_000)
    }

    var options: DrillOptions {
        DrillOptions(
            writers: writers, readers: readers, writesPerStep: writes, printsJSON: json, keepsDirectory: keep)
    }
}

struct MembershipDrillCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "membership",
        abstract: "Add, remove and replace nodes under load.",
        discussion: """
            mneme drill membership
            mneme drill membership --writers 16 --writes 1000 --json

            Two nodes join, two leave (including the leader) and one is replaced, while clients write and read \
            linearizably through all nodes. The exit code is 1 after a wrong or failed read, a lost, changed or \
            duplicated write, or a failed step.
            """)

    @OptionGroup var flags: ChangeDrillFlags

    func run() async throws {
        try end(with: await ChangeDrill.membership(flags.options).run())
    }
}

struct UpgradeDrillCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade",
        abstract: "Upgrade a cluster from another build under load.",
        discussion: """
            mneme drill upgrade --from OTHER-BUILD/mneme

            Three nodes start with the --from executable. The current leader is always upgraded next, so that each \
            build leads the other for a while, and the first node is downgraded once in between. Writes and \
            linearizable reads continue throughout. The exit code is 1 after a wrong or failed read, a lost, changed \
            or duplicated write, or a failed step.
            """)

    @Option(name: .long, help: ArgumentHelp("The executable to upgrade from.", valueName: "path"))
    var from: String
    @OptionGroup var flags: ChangeDrillFlags

    func run() async throws {
        try end(with: await ChangeDrill.upgrade(from: from, flags.options).run())
    }
}
