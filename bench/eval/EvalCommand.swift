import ArgumentParser
import Client
import ClusterTools
import Foundation
import JSON
import Posix

/// `mneme-eval`: generates a labelled set, runs its queries against a node, and reports recall at k, mean reciprocal
/// rank and latency.
///
/// It stops any node that it started.
@main
struct EvalCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mneme-eval", abstract: "Measure a node's retrieval quality on a generated, labelled set.",
        discussion: "Without --endpoint or --serve, the set is only generated, checked and, with --write, saved.")

    @Option(help: "The host:port of a running node whose store is empty.")
    var endpoint: String?
    @Option(help: "The path of a mneme executable to run as a temporary node during the evaluation.")
    var serve: String?
    @Option(parsing: .unconditional, help: "Additional flags for the --serve node, separated by spaces.")
    var serveFlags = ""
    @Option(help: "The seed from which the set is generated.")
    var seed: UInt64 = 1
    @Option(
        help: "The split of the word tables: all, development or held-out. Tune on development, then test on held-out.")
    var split = "all"
    @Option(help: "The minimum number of memories.")
    var memories = 8000
    @Option(name: .customLong("questions"), help: "The maximum number of queries of each generated kind.")
    var questionsPerKind = 80
    @Option(help: "The number of two-person conversations. All have the same stories, in varying layouts.")
    var conversations = 3
    @Flag(help: "Run a small set in about a minute. Overrides the size options and sets --rounds to 0.")
    var quick = false
    @Flag(help: "Use the multilingual set instead of the English one.")
    var languages = false
    @Option(help: "Run only these kinds of query, separated by commas. A prefix, such as talk, selects every match.")
    var kinds: String?
    @Option(help: "The last day of the simulated period, as YYYY-MM-DD.")
    var until = "2026-10-31"
    @Option(help: "The rankings to measure, separated by commas; settings is what the node does by default.")
    var modes = RecallMode.usual.joined(separator: ",")
    @Option(help: "The min_score to measure in the first mode, with unanswerable questions. 0 skips this.")
    var minScore = 0.33
    @Option(help: "The number of times that all queries run with access tracking before the second measurement.")
    var rounds = 4
    @Option(help: "The ranking to use during those rounds.")
    var useMode = "default"
    @Option(help: "Also measure a fleet of this many --serve nodes, and fail if its R@10 is over 2 points lower.")
    var shards = 1
    @Flag(help: "Omit the request fields ranking, rerank, touch and explain.")
    var plain = false
    @Flag(help: "Also request score explanations, which make responses larger.")
    var explain = false
    @Flag(help: "Print a table by kind of query for every mode.")
    var details = false
    @Option(help: "Write the set to this file, one JSON document per line.")
    var write: String?
    @Option(help: "Write the result to this file as JSON.")
    var json: String?

    mutating func validate() throws {
        if quick { (memories, questionsPerKind, conversations, rounds) = (1_500, 20, 1, 0) }
        guard (0...10).contains(conversations) else { throw ValidationError("--conversations must be 0 to 10") }
        if kindList.isEmpty {
            throw ValidationError("--kinds takes \(QueryKind.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        if endpoint != nil && serve != nil { throw ValidationError("give --endpoint or --serve, not both") }
        if WordSplit(rawValue: split) == nil {
            throw ValidationError("--split is one of \(WordSplit.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        guard memories >= 1, memories <= 100_000, questionsPerKind >= 1, rounds >= 0 else {
            throw ValidationError("--memories must be 1 to 100000, --questions at least 1, --rounds at least 0")
        }
        if EvalCommand.day(until) == nil { throw ValidationError("--until must be a date such as 2026-10-31") }
        guard (0...1).contains(minScore) else { throw ValidationError("--min-score must be 0 to 1") }
        guard (1...64).contains(shards) else { throw ValidationError("--shards must be 1 to 64") }
        if shards > 1, serve == nil || plain { throw ValidationError("--shards needs --serve, and excludes --plain") }
        if modeList.isEmpty { throw ValidationError("--modes names no ranking") }
    }

    var modeList: [RecallMode] { Words.list(modes).map { RecallMode(ranking: $0) } }

    var kindList: [QueryKind] {
        guard let kinds else { return QueryKind.allCases }
        return QueryKind.allCases.filter { kind in Words.list(kinds).contains(where: kind.rawValue.hasPrefix) }
    }

    /// Converts a YYYY-MM-DD date to days since 1970. The range of days is small enough for a linear search.
    static func day(_ text: String) -> Int? {
        (10_000...40_000).first { CalendarTime.isoDate($0 * CalendarTime.secondsPerDay) == text }
    }

    func run() async throws {
        let made = try makeSet()
        guard endpoint != nil || serve != nil else { return }
        let (failure, signal) = await SignalTrap.run(onSignal: { _ in }) { () -> String? in
            do {
                try await evaluate(made)
                return nil
            } catch {
                return "\(error)"
            }
        }
        if let signal { throw ExitCode(128 + signal) }
        if let failure {
            FileHandle.standardError.write(Data("mneme-eval: \(failure)\n".utf8))
            throw ExitCode.failure
        }
    }
}
