import ArgumentParser
import Client
import ClusterTools
import JSON
import Posix
import StoreAccess
import TextFormats

/// `mneme erase`: removes the text of memories from the files of all nodes.
struct EraseSubcommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "erase",
        abstract: "Remove a memory from the files of all nodes.",
        discussion: """
            mneme erase 3f2a91c0
            mneme erase 3f2a91c0 77b0e2d4 --yes --no-wait
            mneme erase --namespace users/ann
            mneme erase --status

            The memory may be live, archived or deleted. Erasing needs admin in **, overrides policies and cannot be \
            undone. Earlier backups and exports keep the text. The nodes continue if this command is interrupted.
            """)

    @Argument(help: ArgumentHelp("Ids of the memories, or unique prefixes.", valueName: "id"))
    var ids: [String] = []
    @Option(name: .long, help: "Erase all memories, approval requests and records in this namespace and below it.")
    var namespace: String?
    @Flag(name: .long, help: "Erase nothing; show the progress of recent erasures.")
    var status = false
    @OptionGroup var erasure: ErasureArguments

    func validate() throws {
        if namespace != nil {
            guard ids.isEmpty, !status else { throw ValidationError("--namespace takes no id and no --status") }
        } else if ids.isEmpty != status {
            throw ValidationError(status ? "--status takes no id" : "give the id of a memory to erase, or --status")
        }
    }

    func run() async throws {
        let cluster = try await erasure.connect()
        if status {
            let reports = try await cluster.onAllShards { try await $0.erasures() }
            return await erasure.show(Array(reports.joined()), cluster, isStatus: true)
        }
        if let namespace { return try await erase(WrittenText.trimmed(namespace), in: cluster) }
        for id in ids where erasure.asks {
            let memory = try await cluster.memory(id: id)?.memory
            Console.error(
                memory.map { "\($0.id)  \($0.namespace)  \($0.withShownTitle.title)" } ?? "\(id)  (not a live memory)")
        }
        try erasure.confirm("Erase \(ids.count == 1 ? "this memory" : "these memories") with all history?")
        var reports: [ErasureReport] = []
        for id in ids {
            guard let report = try await cluster.erase(id: id, waitMilliseconds: 0) else {
                Console.error("not found: \(id)")
                continue
            }
            reports.append(report)
        }
        try await erasure.follow(reports, cluster)
        if reports.count < ids.count { throw ExitCode(ExitStatus.failure) }
    }

    private func erasable(
        in namespace: String, _ cluster: MemoryClient
    ) async throws -> (ids: [String], warnings: [String]) {
        let lists = try await cluster.onEachShard(within: namespace) { try await $0.erasable(in: namespace) }
        func all(_ key: String) -> Set<String> { Set(lists.flatMap { $0.texts(key) }) }
        let ids = all("ids").subtracting(all("moved"))
        let moved = all("moved").map { "not erased: \($0), which was moved out of \(namespace)" }
        let derived = all("derived").subtracting(ids).map {
            "not erased: \($0), which was derived from an erased memory"
        }
        return (ids.sorted(), (moved + derived).sorted() + lists.compactMap { $0["warning"]?.stringValue })
    }

    /// Each erasure but a shard's last announces another, so that the nodes rewrite their files once.
    private func erase(_ namespace: String, in cluster: MemoryClient) async throws {
        if !erasure.yes {
            let count = try await erasable(in: namespace, cluster).ids.count
            try erasure.ask("Erase \(count) memories and requests, and all records, in \(namespace) and below it?")
        }
        let (ids, warnings) = try await erasable(in: namespace, cluster)
        let labels = namespace.unicodeScalars.split(separator: "/").map(String.init)
        var reports: [ErasureReport] = []
        let progress = ProgressLine()
        do {
            defer { progress.finish() }
            for (number, id) in ids.enumerated() {
                progress.show("erasing", done: number, of: ids.count, .rows)
                // An earlier text in the archive has its own id, but is erased with its memory.
                if let report = try await cluster.erase(id: id, body: ["wait_ms": 0, "more": true]) {
                    reports.append(report)
                }
            }
            // A program may have given the whole path as one label.
            if labels.count > 1 {
                var report = try await cluster.eraseRecords([
                    "prefix": [.string(namespace)], "labels": true, "more": true,
                ])
                // The similar space is erased next.
                report.document = report.document.adding("similar_spaces", [])
                reports.append(report)
            }
            reports += try await cluster.onEachShard(within: namespace) {
                try await $0.eraseRecords(["prefix": .strings(labels), "labels": true])
            }
        } catch {
            Console.error("note: the erasure of \(namespace) is incomplete; run this command again")
            throw error
        }
        for warning in warnings { MemoryOutput.warn(warning) }
        let records = reports.map { $0.document.integer("records") }.reduce(0, +)
        let subject = "\(namespace) (\(ids.count) memories and requests, \(records) live records)"
        try await erasure.follow(reports, cluster, as: subject)
        if ids.isEmpty, records == 0 { Console.error("warning: nothing was found in \(namespace); check its spelling") }
    }
}
