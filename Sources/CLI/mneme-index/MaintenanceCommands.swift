// The commands for the operator of the index.

import ArgumentParser
import ClusterTools
import JSON
import SharedIndex

struct StatusCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "List the clusters in the index, with their lag.")

    @OptionGroup var options: IndexArguments

    func run() throws {
        let database = try options.database(writes: false)
        let sources = try Source.all(in: database)
        var table = TextTable([
            ("CLUSTER", .left), ("LAG", .right), ("MEMORIES", .right), ("VECTORS", .right), ("REFUSED", .right),
            ("MODEL", .left), ("ENDPOINTS", .left),
        ])
        for source in sources {
            let counts = try source.counts(in: database)
            let lag =
                source.completeIndex == nil
                ? "copying, \(Int((source.progress ?? 0) * 100)) %"
                : Console.fixed(source.lagSeconds, decimals: 1) + " s"
            table.add([
                source.name, lag, "\(counts.memories)", "\(counts.vectors)", "\(counts.refused)",
                source.model ?? "none",
                source.endpoints,
            ])
        }
        print(block: sources.isEmpty ? "The index is empty. Start: mneme-index run" : table.text)
        for warning in sources.compactMap(\.silenceWarning) { Console.error("Note: \(warning)") }
    }
}

struct VerifyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Compare a cluster with the index, row by row.",
        discussion: "Exits with 1 if they differ. It works during writes, and needs room for a temporary copy.")

    @OptionGroup var options: IndexArguments
    @Flag(help: "Print one line of JSON for each cluster.") var json = false

    func run() async throws {
        var differenceCount = 0
        for feed in try await options.feed().ofEachShard() { differenceCount += try await verify(feed) }
        guard differenceCount == 0 else { throw ExitCode.failure }
    }

    /// Prints the report of one cluster, and returns its number of differences.
    private func verify(_ feed: Feed) async throws -> Int {
        var verification = try await Verification(feed, try options.database(writes: true))
        let progress = ProgressLine()
        defer { progress.finish() }
        let report = try await verification.run(patience: options.timeout) {
            progress.show("Reading the cluster (\(Int($0 * 100)) %)")
        }
        progress.finish()
        for note in report.notes { Console.error("Note: \(note)") }
        if json { print(Self.document(report).text) } else { Self.describe(report) }
        return report.differenceCount
    }

    private static func document(_ report: Verification.Report) -> JSONValue {
        let listed = report.differences.map { difference -> JSONValue in
            ["kind": .string(difference.kind), "key": .string(difference.key), "problem": .string(difference.problem)]
        }
        return [
            "cluster": .string(report.name), "memories": .count(report.memories), "links": .count(report.links),
            "vectors": .count(report.vectors), "differences": .count(report.differenceCount),
            "first_differences": .array(listed), "notes": .strings(report.notes),
        ]
    }

    private static func describe(_ report: Verification.Report) {
        for difference in report.differences { print("\(difference.problem): \(difference.kind) \(difference.key)") }
        print(
            "Compared '\(report.name)' (memories: \(report.memories), links: \(report.links), vectors: \(report.vectors)). "
                + (report.differenceCount == 0 ? "No differences." : "Differences: \(report.differenceCount)."))
        if report.differences.contains(where: { $0.problem == "refused" }) {
            print("The table mneme.refused says why PostgreSQL refused a row.")
        }
        if report.differenceCount > 0 {
            print("To write these rows again, run: mneme-index repair \(report.name.shellWord)")
        }
    }
}

struct RepairCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "repair", abstract: "Copy a cluster again, and correct what differs.")

    @OptionGroup var options: IndexArguments
    @Argument(help: "The cluster's name in the index.") var name: String

    func run() throws {
        try Source.rewind(name, in: try options.database(writes: true))
        print("`mneme-index run` now copies '\(name)' again. `mneme-index wait` returns when it has finished.")
    }
}

struct RemoveCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Delete a cluster's rows from the index.",
        discussion: "Stop its `mneme-index run` first, which would copy it again.")

    @OptionGroup var options: IndexArguments
    @Argument(help: "The cluster's name in the index.") var name: String

    func run() throws {
        try Source.remove(name, in: try options.database(writes: true))
        print("Removed '\(name)' from the index.")
    }
}
