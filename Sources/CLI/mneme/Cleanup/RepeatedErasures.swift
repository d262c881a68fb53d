import Client
import ClusterTools
import Foundation
import JSON
import Operations
import Posix
import StoreAccess

/// Prints the list of erasures, and repeats those of a saved list that a restored store does not have.
struct RepeatedErasures {
    private enum Step {
        case memory(id: String)
        case records(JSONValue)
    }

    private struct Listed {
        let id: String
        let time: Int64

        init?(_ erasure: JSONValue) {
            guard let id = erasure["id"]?.stringValue, let time = Timestamp.parse(erasure.string("at")) else {
                return nil
            }
            self.id = id
            self.time = time
        }
    }

    let cluster: MemoryClient

    func printList() async throws {
        for erasure in try await listed() { print(erasure.text) }
    }

    func run(from path: String, _ arguments: ErasureArguments) async throws {
        // Repeating an erasure that the store has had, then or since, would erase what was written after it.
        let latest = Dictionary(
            try await listed().compactMap(Listed.init).map { ($0.id, $0.time) }, uniquingKeysWith: max)
        let ids = try Self.read(path).filter { $0.time > latest[$0.id] ?? .min }.map(\.id)
        let steps = try await steps(for: ids)
        if !arguments.yes { try arguments.ask("Repeat \(steps.count) erasures?") }
        var reports: [ErasureReport] = []
        for (number, step) in steps.enumerated() {
            let hasMore = JSONValue.bool(number + 1 < steps.count)
            switch step {
            case .memory(let id):
                // A memory that was created after the backup is not found.
                if let report = try await cluster.erase(id: id, body: ["wait_ms": 0, "more": hasMore]) {
                    reports.append(report)
                }
            case .records(let selection):
                reports.append(try await cluster.eraseRecords(selection.adding("more", hasMore)))
            }
        }
        if !reports.isEmpty {
            try await arguments.follow(
                reports, cluster, as: .init(text: "\(reports.count) listed erasures", isEmpty: false))
        }
        let keyCount = ids.count { $0 == EraseRecordsCommand.erasureID }
        guard keyCount == 0 else {
            throw ToolError(
                "not repeated: \(keyCount) erasures of single records, which the list cannot name; "
                    + "repeat them with `mneme records erase`")
        }
        if reports.isEmpty { print("nothing to erase: the store has nothing that the list erased later") }
    }

    private func listed() async throws -> [JSONValue] {
        try await cluster.onAllShards { try await $0.document("GET", "/api/v2/erased") }
            .flatMap { $0.rows("erasures") }
    }

    private static func read(_ path: String) throws -> [Listed] {
        let text = try String(contentsOfFile: path, encoding: .utf8)
        return try text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated()
            .filter { !$0.element.allSatisfy(\.isWhitespace) }
            .map { number, line in
                let problem = ToolError(
                    "line \(number + 1) of \(path) is not from `mneme erase --list`; nothing was erased")
                let erasure: JSONValue
                do { erasure = try JSONValue.parse(String(line)) } catch { throw problem }
                guard let listed = Listed(erasure) else { throw problem }
                return listed
            }
    }

    private func steps(for ids: [String]) async throws -> [Step] {
        let selections = ids.allSatisfy(Erasure.namesOneRow) ? [:] : try await selectionsByListedID()
        return ids.compactMap { id in
            Erasure.namesOneRow(id) ? .memory(id: id) : selections[id].map(Step.records)
        }
    }

    /// Returns each erasure that the store's spaces of records could have had. The list has only their hashes.
    private func selectionsByListedID() async throws -> [String: JSONValue] {
        var selections: [String: JSONValue] = [:]
        func add(_ labels: [String], isPrefix: Bool, includesLabels: Bool = false) {
            var command = EraseRecordsCommand(RecordSelection(RecordSpace(labels), isPrefix: isPrefix))
            command.includesLabels = includesLabels
            selections[command.listedID] = [
                isPrefix ? "prefix" : "space": .strings(labels), "labels": .bool(includesLabels),
            ]
        }
        var cursor: JSONValue?
        repeat {
            let request = JSONValue.object(JSONObject()).adding("cursor", cursor)
            let page = try await cluster.document("POST", "/api/v2/spaces", body: request.objectValue)
            for labels in page.rows("spaces").map({ $0.texts("space") }) {
                add(labels, isPrefix: false)
                for count in 0...labels.count {
                    add(Array(labels.prefix(count)), isPrefix: true)
                    add(Array(labels.prefix(count)), isPrefix: true, includesLabels: true)
                }
            }
            cursor = page["cursor"]?.stringValue.map(JSONValue.string)
        } while cursor != nil
        return selections
    }
}
