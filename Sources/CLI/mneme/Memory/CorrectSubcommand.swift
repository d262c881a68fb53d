import ArgumentParser
import Client
import ClusterTools
import JSON
import StoreAccess

/// `mneme correct` stores a text that supersedes a memory, as the agent tool of that name does.
struct CorrectSubcommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "correct", abstract: "Replace a wrong or outdated memory.",
        discussion: """
            mneme correct 3b77768a "We deploy on Thursdays"

            Recall then returns the new text in the place of the old one, which is kept.
            """)

    @Argument(help: "Id of the memory, or a unique prefix of it.")
    var id: String
    @Argument(help: "The complete new statement, in quotes; - reads standard input.")
    var text: String
    @Option(name: .long, help: ClientArguments.agentHelp)
    var agentId: String?
    @Option(name: .long, help: "Idempotency key that makes it safe to repeat this command. (default: a random key)")
    var idempotencyKey: String?
    @OptionGroup var client: ClientArguments

    func run() async throws {
        let content = try Input.content(text)
        let cluster = try await client.memoryClient(agentID: try CallerIdentity.agentID(flag: agentId))
        switch try await cluster.requestCorrection(id: id, content: content, idempotencyKey: idempotencyKey) {
        case .queued(let action, _):
            print(client.json ? action.document.text : "queued for approval: pending_id=\(action.pendingID)")
        case .corrected(let memory):
            print(client.json ? memory.fields.text : "corrected: \(memory.id) (ns=\(memory.namespace))")
            guard !client.json else { return }
            RecalledText.printNotes(
                WriteNotes(memory.fields), advice: "these resemble the old text, and are still current:")
        }
    }
}
