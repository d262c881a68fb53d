// The commands for readers of the index.

import ArgumentParser
import ClusterTools
import Foundation
import JSON
import SharedIndex

struct WaitCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "wait", abstract: "Wait until earlier writes are visible in SQL.")

    @OptionGroup var options: IndexArguments

    @Argument(
        help: ArgumentHelp(
            "A write's X-Mneme-Applied-Index. With NAME: no node is asked. By default, all writes so far.",
            valueName: "[name:]index"))
    var target: String?

    @Flag(help: "Also wait until each of these memories has its vectors.")
    var vectors = false

    func run() async throws {
        let match = target?.wholeMatch(of: /(?:(.+):)?([0-9]{1,18})/)
        guard target == nil || match != nil else { throw ValidationError("give a log index, as 812 or NAME:812") }
        let index = match.flatMap { Int($0.2) }
        let seconds = options.timeout
        // The deadline also holds while a connection hangs. A private queue always gets a thread.
        DispatchQueue(label: "deadline").asyncAfter(deadline: .now() + .seconds(seconds + 2)) {
            MnemeIndex.end(1, saying: "Error: timed out, because PostgreSQL or the cluster does not respond")
        }
        let wait = IndexWait(try options.database(writes: false), seconds: seconds)
        if let name = match?.1, let index {
            try await wait.run(index: index, withVectors: vectors) { Source.named(String(name), among: $0) }
        } else {
            let feeds = try await options.feed().ofEachShard()
            guard index == nil || feeds.count == 1 else {
                throw IndexError("each shard of a fleet has its own log; give the write's X-Mneme-Shard too, as s2:812")
            }
            try await wait.run(feeds, index: index, withVectors: vectors)
        }
    }
}

struct SearchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "search", abstract: "Search all clusters in the index by meaning.",
        discussion: "The cluster at --endpoints computes the vector of the text. Clusters that have no vectors of its "
            + "model are searched by words.")

    @OptionGroup var options: IndexArguments
    @Argument(help: "What to search for.") var text: [String]
    @Option(name: .shortAndLong, help: "Search only this namespace and those below it.") var namespace: String?
    @Option(help: "Number of results, at most 100.") var limit = 10
    @Flag(help: "Print one line of JSON.") var json = false

    func validate() throws {
        guard (1...100).contains(limit) else { throw ValidationError("--limit must be 1 to 100 (got \(limit))") }
    }

    func run() async throws {
        let search = IndexSearch(try options.database(writes: false), namespace: namespace, limit: limit)
        let (hits, notes) = try search.run(try await options.feed().query(text.joined(separator: " ")))
        for note in notes { Console.error("Note: \(note)") }
        guard !json else {
            let results = hits.map { hit -> JSONValue in
                [
                    "cluster": .string(hit.cluster), "id": .string(hit.id), "namespace": .string(hit.namespace),
                    "title": .string(hit.title), "content": .string(hit.content), "score": .double(hit.score),
                    "match": .string(hit.match),
                ]
            }
            return print((["results": .array(results), "notes": .strings(notes)] as JSONValue).text)
        }
        var table = TextTable([
            ("SCORE", .right), ("MATCH", .left), ("CLUSTER", .left), ("NAMESPACE", .left), ("ID", .left),
            ("TITLE", .left),
        ])
        for hit in hits {
            table.add([Console.fixed(hit.score, decimals: 3), hit.match, hit.cluster, hit.namespace, hit.id, hit.title])
        }
        print(block: hits.isEmpty ? "No memory matches." : table.text)
    }
}

struct EmbedCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "embed", abstract: "Print the vector of a query, for use in SQL.")

    @OptionGroup var options: IndexArguments
    @Argument(help: "The text of the query.") var text: [String]

    func run() async throws {
        guard let vector = try await options.feed().query(text.joined(separator: " ")).vector else {
            throw IndexError("the cluster has no model; on its nodes, run: mneme model fetch")
        }
        print(vector)
    }
}
