import Client
import ClusterTools
import JSON
import Operations
import PersonalNode
import Posix
import StoreAccess

/// Erases a subtree, one shard after the other. That includes the shards which no longer own any of it, because their
/// audit logs name its removed memories.
struct NamespaceErasure {
    let namespace: String
    let cluster: MemoryClient

    func run(_ arguments: ErasureArguments) async throws {
        if !arguments.yes {
            let lists = try await cluster.onAllShards { try await $0.erasable(in: namespace) }
            let count = Set(lists.flatMap { $0.texts("ids") }).count
            try arguments.ask("Erase \(count) memories and requests, and all records, in \(namespace) and below it?")
        }
        var reports: [ErasureReport] = []
        let lists: [JSONValue]
        do {
            lists = try await cluster.onShards(selectedBy: "all", "true") { shard in
                let list = try await shard.erasable(in: namespace)
                try await erase(list, on: shard, &reports)
                return list
            }
        } catch {
            if !reports.isEmpty { Console.error("note: the erasure is incomplete; run this command again") }
            throw error
        }
        func all(_ key: String) -> Set<String> { Set(lists.flatMap { $0.texts(key) }) }
        let records = reports.map { $0.document.integer("records") }.reduce(0, +)
        for id in all("copies").sorted() { Console.error("note: also erased: \(id), a copy in another namespace") }
        for id in all("moved").sorted() { MemoryOutput.warn("not erased: \(id), which was moved out of \(namespace)") }
        for id in all("derived").subtracting(all("ids")).sorted() {
            MemoryOutput.warn("not erased: \(id), which was derived from an erased memory")
        }
        for line in lists.flatMap(\.warningLines) { MemoryOutput.warn(line) }
        warnOfSimilarPlaces(in: lists, of: arguments.client.store)
        let isEmpty = all("ids").isEmpty && records == 0
        if isEmpty, all("moved").isEmpty {
            MemoryOutput.warn("\(namespace) had no memory and no live record; check its spelling")
        }
        let subject = "\(namespace) (\(all("ids").count) memories and requests, \(records) live records)"
        try await arguments.follow(reports, cluster, as: .init(text: subject, isEmpty: isEmpty))
    }

    private func warnOfSimilarPlaces(in lists: [JSONValue], of store: StoreConnection) {
        var commands = lists.flatMap { $0.texts("similar_namespaces") }.map {
            ("the namespace \($0)", store.command(["erase", "--namespace=" + $0]))
        }
        // In a fleet, several shards can have a part of one prefix.
        let sizes = lists.flatMap { zip($0.rows("similar_spaces"), $0.rows("similar_sizes")) }
        for labels in lists.flatMap({ $0.rows("similar_spaces") }) {
            let sum = { (key: String) in sizes.filter { $0.0 == labels }.map { $0.1.integer(key) }.reduce(0, +) }
            let size = sum("spaces") == 0 ? "" : " (records: \(sum("records")), spaces: \(sum("spaces")))"
            let space = RecordsCommand.Space(labels: labels.arrayValue?.compactMap(\.stringValue) ?? []).text
            // A dash would begin an option, and JSON spells a control character more plainly than a shell.
            let argument = space.utf8.starts(with: "-".utf8) || space.escapedLine != space ? labels.text : space
            let command = store.command(["records", "erase", argument, "--subtree", "--labels"])
            commands.append(("the records in \(space)\(size)", command))
        }
        var shown = Set<[UInt8]>()
        for (place, command) in commands where shown.insert(Array(command.utf8)).inserted {
            MemoryOutput.warn("not erased: \(place), under a similar name. If that is the same person, run: \(command)")
        }
    }

    /// Each erasure but the last announces another, so that the shard's nodes rewrite their files once.
    private func erase(_ list: JSONValue, on shard: MemoryClient, _ reports: inout [ErasureReport]) async throws {
        let progress = ProgressLine()
        defer { progress.finish() }
        let ids = list.texts("ids")
        var prefixes = try await recordPrefixes(on: shard.options.shard, labelShards: list.texts("label_shards"))
        for (number, id) in ids.enumerated() {
            progress.show("erasing", done: number, of: ids.count, .rows)
            let hasMore = number + 1 < ids.count || !prefixes.isEmpty
            // An earlier text in the archive has its own id, but is erased with its memory.
            if let report = try await cluster.erase(id: id, body: ["wait_ms": 0, "more": .bool(hasMore)]) {
                reports.append(report)
            }
        }
        while let prefix = prefixes.popLast() {
            let hasMore = !prefixes.isEmpty
            var report: ErasureReport
            do throws(ClientError) {
                report = try await shard.eraseRecords([
                    "prefix": .strings(prefix), "labels": true, "more": .bool(hasMore),
                ])
            } catch {
                // The grant of a subtree need not cover its other spellings.
                guard error.status == 403, hasMore else { throw error }
                continue
            }
            // Only the last report's similar spaces remain.
            if hasMore { report.document = report.document.adding("similar_spaces", []) }
            reports.append(report)
        }
    }

    /// Returns the spellings of the namespace as a space of records, of which a shard owns or has owned a part.
    private func recordPrefixes(on shard: String?, labelShards: [String]) async throws -> [[String]] {
        var prefixes: [[String]] = []
        for name in ComposedText.variants(of: namespace) {
            let labels = name.unicodeScalars.split(separator: "/").map(String.init)
            if labelShards.isEmpty || labelShards.contains(shard ?? "") { prefixes.append(labels) }
            // A program may have given the whole path as one label, whose namespace has backslashes.
            guard labels.count > 1 else { continue }
            let query = JSONObject([("namespaces", [.string(labels.joined(separator: "\\"))])])
            let owners = try await cluster.document("POST", "/api/v2/owners", body: query).texts("owners")
            if owners.first == shard { prefixes.append([name]) }
        }
        return prefixes
    }
}
