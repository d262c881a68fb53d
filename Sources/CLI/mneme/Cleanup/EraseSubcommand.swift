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

            The memory may be live, archived or deleted. Its copies go too, if they still have its text. Erasing needs \
            admin in **, overrides policies and cannot be undone. Earlier backups and exports keep the text. The nodes \
            continue if this command is interrupted, but one with --namespace must be repeated.
            """)

    @Argument(help: ArgumentHelp("Ids of the memories, or unique prefixes.", valueName: "id"))
    var ids: [String] = []
    @Option(name: .shortAndLong, help: "Erase all memories, approval requests and records in it and below it.")
    var namespace: [String] = []
    @Flag(name: .long, help: "Erase nothing; show the progress of recent erasures.")
    var status = false
    @OptionGroup var erasure: ErasureArguments

    func validate() throws {
        if !namespace.isEmpty {
            guard namespace.count == 1, ids.isEmpty, !status else {
                throw ValidationError("give one --namespace, without ids or --status")
            }
        } else if ids.isEmpty != status {
            throw ValidationError(
                status ? "--status takes no id" : "give the id of a memory to erase, --namespace or --status")
        }
    }

    func run() async throws {
        let cluster = try await erasure.connect()
        if status {
            let reports = try await cluster.onAllShards { try await $0.erasures() }
            return await erasure.show(Array(reports.joined()), cluster, isStatus: true)
        }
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
