import ArgumentParser
import Client
import ClusterTools
import JSON
import Posix

/// The commands that give a subtree to a shard. Placing and moving are the same procedure in the fleet.
extension FleetCommands {
    struct Place: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Give a subtree of namespaces to a shard.",
            discussion: """
                mneme fleet place org/eu --shard s2
                mneme fleet place agents --shard s3 --buckets 128-255

                What the subtree holds already moves with it, as with `mneme fleet move`.
                """)

        @Option(help: ArgumentHelp("The shard that is to own the subtree.", valueName: "name"))
        var shard: String
        @OptionGroup var move: MoveArguments

        func run() async throws { try await move.run(to: shard) }
    }

    struct Move: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Move a subtree to another shard while clients work.",
            discussion: """
                mneme fleet move org/eu --to s3 --dry-run
                mneme fleet move org/eu --to s3
                mneme fleet move agents --to s2 --buckets 0-63

                Writes to the subtree wait during the last step, and --dry-run estimates for how long. The move goes \
                on if this command is interrupted; `mneme fleet abort` stops it.
                """)

        @Option(help: ArgumentHelp("The shard that is to own the subtree.", valueName: "name"))
        var to: String
        @OptionGroup var move: MoveArguments

        func run() async throws { try await move.run(to: to) }
    }

    struct Abort: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stop a move; its subtree stays where it was.",
            discussion: "This fails once the source has released the subtree. The move then finishes.")

        @Argument(help: "Number of the move. (default: the running one)")
        var number: Int?
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let fleet = FleetClient(try client.client())
            let chosen = number == nil ? try await fleet.rootStatus().move?.number : number
            guard let number = chosen else { throw ToolError("no move is running") }
            let move = try await fleet.follow(fleet.abort(number))
            print(client.json ? move.document.text : "\(move.state): move \(number), \(move.summary)")
        }
    }
}

/// What `fleet place` and `fleet move` share.
struct MoveArguments: ParsableArguments {
    @Argument(help: "A namespace, which stands for itself and all below it. org/eu/** means the same as org/eu.")
    var pattern: String
    @Option(
        help: ArgumentHelp(
            "Only this part of 0-255. Each child of the subtree is in one bucket, by a hash of its name.",
            valueName: "first-last"))
    var buckets: String?
    @Flag(help: "Change nothing; print the size, the estimated write pause and any problems.")
    var dryRun = false
    @Flag(help: "Return once the move has started.")
    var noWait = false
    @OptionGroup var client: ClientArguments

    func run(to shard: String) async throws {
        let fleet = FleetClient(try client.client())
        var move = try await fleet.startMove(pattern, buckets: buckets, to: shard, isDryRun: dryRun)
        if !dryRun, !noWait { move = try await follow(move, in: fleet) }
        if client.json { print(move.document.text) } else { print(outcome(move)) }
        for warning in move.warnings { Console.error("warning: \(warning)") }
        for problem in move.problems { Console.error("problem: \(problem)") }
        if move.state == .aborted || !move.problems.isEmpty { throw ExitCode(ExitStatus.failure) }
    }

    private func follow(_ move: FleetMove, in fleet: FleetClient) async throws -> FleetMove {
        let progress = ProgressLine()
        let reminder = "move \(move.number) goes on; see `mneme fleet status`, or stop it with `mneme fleet abort`"
        return try await progress.showing(onSignal: { Console.error(reminder) }) {
            do throws(ClientError) {
                return try await fleet.follow(move) {
                    progress.show(
                        "move \($0.number): \($0.phase)" + ($0.copiedItems.map { ", \($0) items copied" } ?? ""))
                }
            } catch {
                throw ToolError("\(error)\n\(reminder)")
            }
        }
    }

    private func outcome(_ move: FleetMove) -> String {
        guard move.document["from"] != move.document["to"] else {
            return "nothing to move: \(move.document.cell("to")) already owns the subtree"
        }
        guard dryRun else { return "\(move.state): move \(move.number), \(move.summary)" }
        return """
            would move \(move.summary): \(move.document.cell("memories")) memories and \
            \(move.document.cell("records")) records; writes to it would pause for about \
            \(move.document.cell("estimated_pause_ms")) ms
            """
    }
}
