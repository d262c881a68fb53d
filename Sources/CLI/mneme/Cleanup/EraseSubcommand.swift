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
            mneme erase --list > erasures.jsonl

            The memory may be live, archived or deleted. Its copies go too, if they have one of its texts. Erasing \
            needs admin in its namespace, overrides policies and cannot be undone. Earlier backups and exports keep \
            the text. The nodes continue if this command is interrupted, but one with --namespace must be repeated.
            """)

    @Argument(help: ArgumentHelp("Ids of the memories, or unique prefixes.", valueName: "id"))
    var ids: [String] = []
    @Option(name: .shortAndLong, help: "Erase all memories, approval requests and records in it and below it.")
    var namespace: [String] = []
    @Flag(name: .long, help: "Erase nothing; show the progress of recent erasures.")
    var status = false
    @Flag(name: .long, help: "Erase nothing; print all erasures, without texts, for --repeat.")
    var list = false
    @Option(
        name: .customLong("repeat"),
        help: ArgumentHelp(
            "After a restore, repeat the erasures of a list that came after the backup.", valueName: "file"))
    var repeated: String?
    @OptionGroup var erasure: ErasureArguments

    func validate() throws {
        guard [!ids.isEmpty, status, list, repeated != nil].count(where: \.self) + namespace.count == 1 else {
            throw ValidationError("give either ids of memories, one --namespace, --status, --list or --repeat")
        }
    }

    func run() async throws {
        let cluster = try await erasure.connect()
        if status {
            let reports = try await cluster.onAllShards { try await $0.erasures() }
            return await erasure.show(Array(reports.joined()), cluster, isStatus: true)
        }
        if list { return try await RepeatedErasures(cluster: cluster).printList() }
        if let repeated { return try await RepeatedErasures(cluster: cluster).run(from: repeated, erasure) }
        if let name = namespace.first {
            return try await NamespaceErasure(namespace: WrittenText.trimmed(name), cluster: cluster).run(erasure)
        }
        for id in ids where erasure.asks {
            let memory = try await cluster.memory(id: id)?.memory
            Console.error(
                memory.map { "\($0.id)  \($0.namespace)  \($0.withShownTitle.title)" } ?? "\(id)  (not a live memory)")
        }
        try erasure.confirm(
            "Erase \(ids.count == 1 ? "this memory" : "these memories") with all history and identical copies?")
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
}
