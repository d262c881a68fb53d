import Client
import ClusterTools
import JSON
import Operations
import Posix
import StoreAccess

/// Erases a subtree, one shard after the other. That includes the shards which no longer own any of it, because their
/// audit logs have its labels.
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
                try await erase(list.texts("ids"), on: shard, &reports)
                return list
            }
        } catch {
            if !reports.isEmpty { Console.error("note: the erasure is incomplete; run this command again") }
            throw error
        }
        func all(_ key: String) -> Set<String> { Set(lists.flatMap { $0.texts(key) }) }
        let records = reports.map { $0.document.integer("records") }.reduce(0, +)
        for id in all("moved").sorted() { MemoryOutput.warn("not erased: \(id), which was moved out of \(namespace)") }
        for id in all("derived").subtracting(all("ids")).sorted() {
            MemoryOutput.warn("not erased: \(id), which was derived from an erased memory")
        }
        for list in lists { MemoryOutput.warn(list["warning"]?.stringValue) }
        if all("ids").isEmpty, all("moved").isEmpty, records == 0 {
            MemoryOutput.warn("\(namespace) had no memory and no live record; check its spelling")
        }
        let subject = "\(namespace) (\(all("ids").count) memories and requests, \(records) live records)"
        try await arguments.follow(reports, cluster, as: subject)
    }

    /// Each erasure but the last announces another, so that the shard's nodes rewrite their files once.
    private func erase(_ ids: [String], on shard: MemoryClient, _ reports: inout [ErasureReport]) async throws {
        let progress = ProgressLine()
        defer { progress.finish() }
        for (number, id) in ids.enumerated() {
            progress.show("erasing", done: number, of: ids.count, .rows)
            // An earlier text in the archive has its own id, but is erased with its memory.
            if let report = try await cluster.erase(id: id, body: ["wait_ms": 0, "more": true]) {
                reports.append(report)
            }
        }
        // A program may have given the whole path as one label.
        var prefixes = ComposedText.variants(of: namespace).flatMap { name in
            let labels = name.unicodeScalars.split(separator: "/").map(String.init)
            return labels.count > 1 ? [labels, [name]] : [labels]
        }
        while let prefix = prefixes.popLast() {
            let hasMore = !prefixes.isEmpty
            var report = try await shard.eraseRecords([
                "prefix": .strings(prefix), "labels": true, "more": .bool(hasMore),
            ])
            // Only the last report's similar spaces remain.
            if hasMore { report.document = report.document.adding("similar_spaces", []) }
            reports.append(report)
        }
    }
}
