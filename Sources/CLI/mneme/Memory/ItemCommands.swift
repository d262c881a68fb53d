import ArgumentParser
import Client
import ClusterTools
import JSON
import StoreAccess

/// `mneme get`: prints one memory and its links.
struct GetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "get",
        abstract: "Show a memory and its links.",
        discussion: """
            mneme get 3f2a91c0
            mneme get 3f2a91c0-4b1d-4c9e-9a52-7f3c0f1f2e11 --json --consistency stale
            """)

    @Argument(help: "Id of the memory, or a unique prefix.")
    var id: String
    @OptionGroup var read: ReadArguments
    @OptionGroup var client: ClientArguments

    func run() async throws {
        guard let found = try await client.memoryClient().memory(id: id, consistency: read.consistency) else {
            Console.error("not found: \(id)")
            throw ExitCode(ExitStatus.failure)
        }
        if client.json {
            var document = JSONObject()
            document["links"] = .array(found.links.map { .object($0.fields) })
            document["memory"] = .object(found.memory.fields)
            print(document.text)
            return
        }
        MemoryOutput.memory(found.memory, links: found.links.map { .object($0.fields) })
    }
}

/// `mneme delete`: deletes one memory without archiving it.
struct DeleteSubcommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete",
        abstract: "Delete a memory ('mneme revert' undoes it).",
        discussion: """
            mneme delete 3f2a91c0
            mneme delete 3f2a91c0-4b1d-4c9e-9a52-7f3c0f1f2e11 --json
            """)

    @Argument(help: "Id of the memory, or a unique prefix.")
    var id: String
    @Option(name: .long, help: ClientArguments.agentHelp)
    var agentId: String?
    @OptionGroup var client: ClientArguments

    func run() async throws {
        let cluster = try await client.editingClient(agentID: agentId)
        // Resolve the full id first: the output shows it, and a retry must not match a different memory.
        guard let found = try await cluster.memory(id: id) else { try notFound() }
        let fullID = found.memory.id
        let (result, warning) = try await cluster.deleteWithWarning(id: fullID)
        defer { MemoryOutput.warn(warning) }
        switch result {
        case .deleted:
            if client.json {
                let document: JSONValue = ["deleted": true, "id": .string(fullID)]
                print(document.text)
            } else {
                print("deleted: \(fullID)")
            }
        case .notFound: try notFound()
        case .queued(let action):
            if client.json {
                print(action.document.text)
            } else {
                print("delete queued for approval: pending_id=\(action.pendingID) id=\(fullID)")
            }
        }
    }

    private func notFound() throws -> Never {
        Console.error("not found: \(id)")
        throw ExitCode(ExitStatus.failure)
    }
}
