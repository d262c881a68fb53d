import ArgumentParser
import Client
import ClusterTools
import Foundation
import JSON
import Posix

/// `mneme records`: reads, writes and erases the records that programs keep.
struct RecordsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "records", abstract: "Read and write values under exact names.",
        discussion: """
            mneme records put users/ann settings '{"theme":"dark"}'
            mneme records get users/ann settings
            mneme records list users --filter '{"theme":"dark"}'

            A space is written as its labels with slashes between them, or as a JSON array such as '["a/b","c"]'.
            """,
        subcommands: [Get.self, Put.self, List.self, Delete.self, Spaces.self, Erase.self])

    /// One record's space and key.
    struct Name: ParsableArguments {
        @Argument(help: "The record's space, such as users/ann.") var space: Space
        @Argument(help: "The record's key.") var key: String

        var json: JSONValue { ["space": space.json, "key": .string(key)] }
        var missing: ToolError { ToolError("there is no record '\(key.escapedLine)' in \(space.text.escapedLine)") }
    }

    struct Get: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print a record's value; bytes as base64.")

        @OptionGroup var name: Name
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let body: JSONValue = ["reads": [name.json]]
            let response = try await client.memoryClient().records("read", body.encoded())
            // This keeps `results[0].records[0].value` as a string with its JSON text.
            let parsed = try JSONValue.parse(response, verbatim: .init(key: "value", depth: 4))
            guard var record = parsed.firstResult["records"]?.arrayValue?.first?.objectValue else { throw name.missing }
            let value = record["value"]?.stringValue
            guard client.json else { return print(block: Self.line(value ?? record["bytes"]?.stringValue ?? "")) }
            record["value"] = nil
            print(block: Self.line(objectText(JSONValue.object(record).memberTexts + [("value", value)])))
        }

        /// Puts JSON on one line. It has line ends only between tokens, where escaping them would make it invalid.
        private static func line(_ json: String) -> String {
            String(decoding: json.utf8.map { $0 < 0x20 ? 0x20 : $0 }, as: UTF8.self)
        }
    }

    struct Put: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Store a JSON value, and print its version.")

        @OptionGroup var name: Name
        @Argument(help: "The value as JSON, or - to read it from standard input.") var value: String
        @Option(help: "The text by which a query finds the record.") var text: String?
        @Option(help: "Seconds until the record expires. (default: never)") var ttl: Double?
        @Option(help: "Write only if the record has this version.") var ifVersion: Int?
        @Flag(help: "Write only if there is no such record.") var ifAbsent = false
        @OptionGroup var client: ClientArguments

        func run() async throws {
            guard ttl?.isFinite != false else { throw ValidationError("--ttl must be a number of seconds") }
            let bytes = value == "-" ? Array(try FileHandle.standardInput.readToEnd() ?? Data()) : Array(value.utf8)
            guard let json = String(validating: bytes, as: UTF8.self), JSONValue.isOneValue(json) else {
                throw ValidationError(
                    #"the value is not JSON; a text needs double quotes inside single ones: '"hello"'"#)
            }
            let step = name.json.adding("op", "put").adding("text", text.map(JSONValue.string))
                .adding("ttl_secs", ttl.map(JSONValue.double)).adding("if_version", ifVersion.map(JSONValue.count))
                .adding("if_absent", ifAbsent ? true : nil)
            let result = try await client.write(objectText(step.memberTexts + [("value", json)]))
            print(client.json ? result.text : result["version"]?.text ?? "")
        }
    }

    struct Delete: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Delete a record.")

        @OptionGroup var name: Name
        @Option(help: "Delete only if the record has this version.") var ifVersion: Int?
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let step = name.json.adding("op", "delete").adding("if_version", ifVersion.map(JSONValue.count))
            let result = try await client.write(step.text)
            guard result["deleted"] == 1 else { throw name.missing }
            print(client.json ? result.text : "deleted")
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List the records in a space and below it.")

        @Argument(help: "A space. (default: all)") var space: Space?
        @Option(help: "Only keys that begin with this text.") var keyPrefix: String?
        @Option(help: ArgumentHelp("Only values that match this filter.", valueName: "json")) var filter: String?
        @Option(help: "Only records with a text, the most relevant to this question first.") var query: String?
        @Option(help: "Maximum number of results.") var limit = 100
        @OptionGroup var client: ClientArguments

        func run() async throws {
            if let filter { _ = try FilterArgument.parse(filter) }
            let read: JSONValue = ["prefix": space?.json ?? [], "values": false]
            let narrowed = read.adding("key_prefix", keyPrefix.map(JSONValue.string))
                .adding("query", query.map(JSONValue.string))
            try await client.list(
                "records", narrowed, filter: filter, limit: limit, columns: ["key", "version", "size", "updated_at"])
        }
    }

    struct Spaces: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List spaces with their numbers of records.")

        @Argument(help: "Only this space and those below it.") var space: Space?
        @Option(help: "Shorten spaces to this many labels.") var depth: Int?
        @Option(help: "Maximum number of results.") var limit = 1_000
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let request: JSONValue = ["prefix": space?.json ?? []]
            try await client.list(
                "spaces", request.adding("depth", depth.map(JSONValue.count)), limit: limit, columns: ["count"])
        }
    }

    struct Erase: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove records from the files of all nodes.",
            discussion: """
                mneme records erase users/ann settings
                mneme records erase users/ann --subtree

                Erasing needs admin in the space and cannot be undone. Earlier backups and exports keep the records.
                """)

        @Argument(help: "The space.") var space: Space
        @Argument(help: "The key of one record. (default: all records of the space)") var key: String?
        @Flag(help: "Include the spaces below it.") var subtree = false
        @Flag(help: "With --subtree, also erase the space's last label and those below it.") var labels = false
        @OptionGroup var erasure: ErasureArguments

        func run() async throws {
            let cluster = try await erasure.connect()
            let subject = key.map { "the record '\($0)'" } ?? "all records"
            try erasure.confirm("Erase \(subject) in \(space.text)\(subtree ? " and below it" : "")?")
            let selection: JSONValue = [subtree ? "prefix" : "space": space.json]
            var visited: [String?] = []
            let erase = { (client: MemoryClient) in
                visited.append(client.options.shard)
                return try await client.eraseRecords(
                    selection.adding("key", key.map(JSONValue.string)).adding("labels", labels ? true : nil))
            }
            let prefix = space.labels.joined(separator: "/")
            var reports = subtree ? try await cluster.onEachShard(within: prefix, erase) : [try await erase(cluster)]
            // A shard that owned the space before a move still has its labels in its audit log.
            for former in reports.last?.document.texts("label_shards") ?? [] where !visited.contains(former) {
                do {
                    var report = try await erase(cluster.confined(to: former))
                    report.document = report.document.adding("records", .null)
                    reports.append(report)
                } catch {
                    Console.error(
                        "note: the records are erased, but the audit log of the former owner \(former) still has their "
                            + "labels; run this command again when that shard responds")
                    throw error
                }
            }
            try await erasure.follow(reports, cluster)
        }
    }

    /// A list of at least one label, as the command line writes it.
    struct Space: ExpressibleByArgument {
        let labels: [String]

        init(labels: [String]) { self.labels = labels }

        init?(argument: String) {
            if argument.hasPrefix("[") {
                do { labels = try JSONValue.parse(argument).arrayValue?.map { $0.stringValue ?? "" } ?? [] } catch {
                    return nil
                }
            } else {
                labels = argument.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
                    .map { String(decoding: $0, as: UTF8.self) }
            }
            if labels.isEmpty || labels.contains("") { return nil }
        }

        var json: JSONValue { .strings(labels) }

        var text: String {
            let joined = labels.joined(separator: "/")
            return Space(argument: joined)?.labels == labels ? joined : json.text
        }
    }
}

/// Encodes an object from keys and JSON texts, in the given order, and omits a key without a text. Values and filters
/// pass through as text, because a `JSONValue` would round their numbers.
private func objectText(_ members: [(String, String?)]) -> String {
    var texts: [String] = []
    for case (let key, let json?) in members { texts.append("\(JSONValue.string(key).text):\(json)") }
    return "{" + texts.joined(separator: ",") + "}"
}

extension JSONValue {
    /// The result of a request's only step or read. A list of spaces has no such wrapper.
    fileprivate var firstResult: JSONValue { self["results"]?.arrayValue?.first ?? self }
    fileprivate var memberTexts: [(String, String?)] { (objectValue?.members ?? []).map { ($0.key, $0.value.text) } }
}

extension ClientArguments {
    fileprivate func write(_ stepJSON: String) async throws -> JSONValue {
        let cluster = try await memoryClient(agentID: try CallerIdentity.agentID(flag: nil))
        let body = objectText([("steps", "[\(stepJSON)]")])
        return try JSONValue.parse(await cluster.records("write", Array(body.utf8))).firstResult
    }

    /// Prints up to `limit` records or spaces, from as many responses as that takes.
    /// - Parameter filter: JSON text. It is sent as it is, so that its numbers keep all their digits.
    fileprivate func list(
        _ name: String, _ request: JSONValue, filter: String? = nil, limit: Int, columns: [String]
    ) async throws {
        guard limit > 0 else { throw ValidationError("--limit must be at least 1") }
        let cluster = try await memoryClient()
        let route = name == "spaces" ? "spaces" : "read"
        var rows: [JSONValue] = []
        var cursor: JSONValue?
        repeat {
            let next = request.adding("limit", .count(limit - rows.count)).adding("cursor", cursor)
            let read = objectText([("filter", filter)] + next.memberTexts)
            let body = route == "read" ? objectText([("reads", "[\(read)]")]) : read
            let page = try JSONValue.parse(await cluster.records(route, Array(body.utf8))).firstResult
            rows += page[name]?.arrayValue ?? []
            cursor = page["cursor"]?.stringValue.map(JSONValue.string)
        } while cursor != nil && rows.count < limit
        if json {
            return print(JSONValue.object(JSONObject([(name, .array(rows)), ("more", .bool(cursor != nil))])).text)
        }
        var table = TextTable((["space"] + columns).map { ($0.uppercased(), .left) })
        for row in rows {
            let space = RecordsCommand.Space(labels: row["space"]?.arrayValue?.compactMap(\.stringValue) ?? [])
            table.add([space.text] + columns.map(row.cell))
        }
        print(block: rows.isEmpty ? "no \(name)" : table.text)
        if cursor != nil { Console.error("there are more \(name); raise --limit to see them") }
    }
}
