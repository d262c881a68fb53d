import ArgumentParser
import Client
import ClusterTools
import JSON
import StoreAccess

/// `mneme remember` stores a bare text, as the agent tool of that name does.
struct RememberSubcommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remember", abstract: "Keep a text until you remove it.",
        discussion: """
            mneme remember "We deploy on Tuesdays"
            mneme remember -n global "I prefer short answers"
            git log -1 | mneme remember -

            The text replaces no other, and the same text twice is one memory. Agents see the memories of their \
            project and those in the namespace global. For a title, tags or an expiry, use 'mneme store'.
            """)

    @Argument(help: ArgumentHelp("The text, in quotes; - reads standard input.", valueName: "text"))
    var words: [String] = []
    @Option(name: .shortAndLong, help: "Namespace. (default: name of the project; global in your home directory)")
    var namespace: String?
    @Flag(help: "Give it to agents at the start of every conversation.") var pin = false
    @Option(name: .long, help: ClientArguments.agentHelp)
    var agentId: String?
    @Option(name: .long, help: "Idempotency key that makes it safe to repeat this command. (default: a random key)")
    var idempotencyKey: String?
    @OptionGroup var client: ClientArguments

    func validate() throws {
        if words.isEmpty {
            throw ValidationError("give the text to remember; put -- before a text that starts with a dash")
        }
    }

    func run() async throws {
        try UsageError.refuse(unquoted: words.dropFirst(), of: "remember")
        let content = try Input.content(words.joined())
        let namespace = try await client.namespace(namespace)
        let cluster = try await client.memoryClient(agentID: try CallerIdentity.agentID(flag: agentId))
        let (result, notes) = try await cluster.remember(
            content, in: namespace, source: "cli", pins: pin, idempotencyKey: idempotencyKey)
        switch result {
        case .queued(let action):
            let text = "queued for approval: pending_id=\(action.pendingID) ns=\(namespace)"
            print(client.json ? action.document.text : text)
        case .remembered(let id, let isNew):
            let document: JSONValue = [
                "created": .bool(isNew), "id": .string(id), "namespace": .string(namespace),
                "related": .array(notes.related.map { .object($0.fields) }),
            ]
            if client.json { return print(document.adding("warning", notes.warning.map(JSONValue.string)).text) }
            print("\(isNew ? "" : "already ")remembered: \(id) (ns=\(namespace))")
            var advice = "related; if one is now outdated, run: mneme correct ID 'the same text'"
            if notes.related.contains(where: { $0.namespace != namespace }) {
                advice += "\ncorrecting a memory of another namespace changes it for every project that reads it"
            }
            RecalledText.printNotes(notes, advice: advice)
        }
    }
}
