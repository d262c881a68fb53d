import ArgumentParser
import Client
import ClusterTools
import Foundation
import JSON
import Operations
import Projects
import StoreAccess

/// `mneme store` writes one memory and prints the outcome.
struct StoreSubcommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "store",
        abstract: "Store a memory with a title, tags or an expiry.",
        discussion: """
            mneme store "We deploy on Tuesdays"
            mneme store -T "Deploy day" -c "We deploy on Tuesdays" --tags ops
            git log -1 | mneme store -T "Last commit" -c - -n my-project --json

            Storing under an existing title in the same namespace gives that memory the text and the fields that you \
            name, and leaves its others. Without --title, the title is made from the text, so that different texts get \
            different titles.
            """)

    @Argument(
        help: ArgumentHelp("The content, in quotes, as an alternative to --content.", valueName: "text"))
    var words: [String] = []

    @Option(
        name: [.customShort("T"), .long], parsing: .unconditional,
        help: "Title, unique in its namespace. (default: made from the content)")
    var title: String?

    @Option(name: .shortAndLong, parsing: .unconditional, help: "Content; - reads standard input.")
    var content: String?

    @Option(
        name: .shortAndLong,
        help: "Tier, which sets the default TTL: short (6 hours), mid (7 days) or long (no expiry). (default: long)")
    var tier: String?

    @Option(name: .shortAndLong, help: "Namespace. (default: name of the git repository, else of the directory)")
    var namespace: String?

    @Option(name: .long, help: "Comma-separated tags.")
    var tags: String?

    @Option(name: .shortAndLong, help: "Priority, 1 to 10. (default: 5)")
    var priority: Int?

    @Option(name: .long, help: "Confidence, 0 to 1. (default: 1)")
    var confidence: Double?

    @Option(name: [.customShort("S"), .long], help: "Origin of the memory: user, claude, hook, api, cli and others.")
    var source = "cli"

    @Option(
        name: .long, help: "Expiry time, which must be in the future (local time unless an offset is given).",
        transform: LocalTime.begin)
    var expiresAt: String?

    @Option(name: .long, help: "Seconds until it expires.")
    var ttlSecs: Int?

    @Option(name: .long, help: "Visibility: private, team, unit, org or collective.")
    var scope: String?

    @Option(name: .long, help: ClientArguments.agentHelp)
    var agentId: String?

    @Option(name: .long, help: "Idempotency key that makes it safe to repeat this command. (default: a random key)")
    var idempotencyKey: String?

    @Option(
        name: .long,
        help: ArgumentHelp("Sign the memory with this private key; see 'mneme signers'.", valueName: "file"))
    var sign: String?

    @OptionGroup var client: ClientArguments

    func validate() throws {
        if content == nil, words.isEmpty {
            throw ValidationError(
                "give the text to store, as an argument or with --content; put -- before a text that starts with a dash"
            )
        }
    }

    private func chosenNamespace() async throws -> String {
        if let namespace { return namespace }
        let checkout = Checkout()
        guard await checkout.replacesDefaultNamespace(in: try client.memoryClient()) else {
            return CallerIdentity.defaultNamespace()
        }
        return try await client.namespace(nil, orProjectOf: checkout)
    }

    func run() async throws {
        try UsageError.refuse(unquoted: words.dropFirst(content == nil ? 1 : 0), of: "store")
        let tier = try tier.map(MemoryInput.validTier)
        let content = try Input.content(content ?? words.joined())
        let namespace = try await chosenNamespace()
        let cluster = try await client.memoryClient(agentID: try CallerIdentity.agentID(flag: agentId))
        let tagList = tags?.split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }
        var request = StoreRequest(
            title: title ?? "", content: content, tier: tier, namespace: namespace,
            tags: tagList?.filter { !$0.isEmpty },
            priority: priority, confidence: confidence, source: source, expiresAt: expiresAt, ttlSeconds: ttlSecs,
            scope: scope, idempotencyKey: idempotencyKey)
        if title == nil { request.title = try await GeneratedTitle.make(for: content, in: namespace, cluster) }
        if let sign { request.signature = try await SigningKey.signature(of: request, file: sign, cluster) }
        switch try await cluster.store(request) {
        case .queued(let action):
            if client.json {
                print(action.document.text)
            } else {
                print("store queued for approval: pending_id=\(action.pendingID) ns=\(request.namespace ?? "")")
            }
        case .stored(let receipt):
            if client.json {
                print(await Self.document(receipt, cluster).text)
            } else {
                MemoryOutput.stored(id: receipt.id, tier: receipt.tier, namespace: receipt.namespace)
                for note in await notes(on: receipt, cluster) { Console.error("note: \(note)") }
            }
            MemoryOutput.warn(receipt.warning)
            if let title { MemoryOutput.warn(await Self.warning(ofTitle: title, in: namespace, cluster)) }
        }
    }

    private static func warning(ofTitle title: String, in namespace: String, _ cluster: MemoryClient) async -> String? {
        let search = ShownTitleSearch(title)
        do {
            let filter = MemoryFilter(namespace: namespace, limit: ShownTitleSearch.limit)
            return search.warning(
                among: try await cluster.search(search.words, filter).memories.map { .object($0.fields) })
        } catch {
            // For example, the key may write but not read.
            return nil
        }
    }

    /// Says whether the store replaced a text, and when the memory expires.
    private func notes(on receipt: StoreReceipt, _ cluster: MemoryClient) async -> [String] {
        let version = receipt.entityTag.flatMap { Int($0.filter(\.isNumber)) }
        let keeping = "'\(client.command(["promote", receipt.id]))' keeps it"
        var versions: [VersionRecord] = []
        do throws(ClientError) {
            let page = try await cluster.history(id: receipt.id, before: version.map { $0 + 1 }, limit: 2)
            versions = page?.versions ?? []
        } catch {
            // The write was acknowledged. The key may not read, or the cluster does not keep history yet.
        }
        guard let stored = versions.first?.memory else {
            let isMerged = receipt.potentialContradictions.contains(receipt.id)
            return (isMerged ? ["this overwrote the memory with the same title"] : [])
                + (receipt.tier == "long" ? [] : ["a new \(receipt.tier) memory expires; \(keeping)"])
        }
        var notes: [String] = []
        if let earlier = versions.dropFirst().first, earlier.memory.content != stored.content {
            let command = client.command(["revert", receipt.id])
            notes.append("this replaced another text with the same title; '\(command)' brings it back")
        }
        if let expiry = stored.fields["expires_at"]?.stringValue {
            notes.append("this memory expires at \(expiry.replacing(/\.\d+/, with: "")); \(keeping)")
        }
        return notes
    }

    /// Returns the stored row, or what the receipt says of it if the key may not read.
    private static func document(_ receipt: StoreReceipt, _ cluster: MemoryClient) async -> JSONObject {
        var fields = JSONObject([
            ("id", .string(receipt.id)), ("namespace", .string(receipt.namespace)), ("tier", .string(receipt.tier)),
            ("title", .string(receipt.title)),
        ])
        do throws(ClientError) {
            if let stored = try await cluster.memory(id: receipt.id) { fields = stored.memory.fields }
        } catch {
            Console.error(block: "warning: stored, but the row could not be read back: \(error)")
        }
        if !receipt.potentialContradictions.isEmpty {
            fields["potential_contradictions"] = .array(receipt.potentialContradictions.map(JSONValue.string))
        }
        return fields
    }
}
