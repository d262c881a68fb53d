import ArgumentParser
import Client
import ClusterTools
import JSON
import Posix
import StoreAccess

/// `mneme search`: full-text search for memories that contain all given words.
struct SearchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "search",
        abstract: "Find memories that contain all given words.",
        discussion: """
            mneme search "deploy tuesday" -n my-project
            mneme search deploy --tags ops --limit 5 --json
            """)

    @Argument(help: ArgumentHelp("Words that must all occur. Quotes are optional.", valueName: "query"))
    var words: [String]

    @Option(name: .shortAndLong, help: "Only this namespace. (default: all)") var namespace: String?
    @Option(name: .shortAndLong, help: "Only this tier: short, mid or long.") var tier: String?
    @Option(name: .long, help: "Maximum number of results.") var limit = 20
    @Option(name: .long, help: LocalTime.sinceHelp, transform: LocalTime.begin) var since: String?
    @Option(name: .long, help: LocalTime.untilHelp, transform: LocalTime.end) var until: String?
    @Option(name: .long, help: "Only memories with this tag.") var tags: String?
    @Option(name: .long, help: "Only memories written by this agent.") var agentId: String?
    @Option(name: .long, help: "Only memories visible to an agent in this namespace.") var asAgent: String?
    @Flag(name: .long, help: "Include the namespaces below --namespace.") var subtree = false
    @OptionGroup var metadata: FilterArgument
    @OptionGroup var fleet: PartialArgument
    @OptionGroup var read: ReadArguments
    @OptionGroup var client: ClientArguments

    func run() async throws {
        let query = words.joined(separator: " ")
        var filter = MemoryFilter(
            namespace: namespace, tier: try tier.map(MemoryInput.validTier), limit: MemoryPage.probing(limit),
            since: since,
            until: until,
            tag: tags, agentID: agentId, asAgent: asAgent)
        filter.reachesSubtree = subtree
        filter.metadata = metadata.filter
        filter.acceptsPartial = fleet.partial
        let cluster = try await client.memoryClient()
        filter.wantsSuccessors = read.marksCorrections && !client.json
        let page = try await cluster.search(query, filter, consistency: read.consistency)
            .cut("results", to: limit, beyondPage: "narrow the search")
        MemoryOutput.warnOfMissingShards(in: .object(page.document))
        if client.json {
            var document = JSONObject()
            document["count"] = page.document["count"]
            document["hint"] = page.document["hint"]
            document["missing_shards"] = page.document["missing_shards"]
            document["warning"] = page.document["warning"]
            document["results"] = page.document["results"]
            print(document.text)
            return
        }
        try await RecalledText.printList(page, read, cluster) { MemoryOutput.found($0, query: query) }
        page.printHint()
    }
}

/// `mneme recall`: finds the memories most relevant to a context.
struct RecallCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recall",
        abstract: "Find the memories most relevant to a question.",
        discussion: """
            mneme recall when do we deploy
            mneme recall "deploy" -n team/project --limit 3 --budget-tokens 800 --json
            mneme recall "who fixed the build" -n team --subtree --tier long --explain --no-touch
            """)

    @Argument(help: ArgumentHelp("A question or topic. Quotes are optional.", valueName: "context"))
    var words: [String]

    @Option(name: .shortAndLong, help: "Only this namespace and, if it contains a slash, its ancestors. (default: all)")
    var namespace: String?
    @Option(name: .long, help: "Maximum number of results.") var limit = 10
    @Option(name: .long, help: "Only memories with this tag.") var tags: String?
    @Option(name: .long, help: LocalTime.sinceHelp, transform: LocalTime.begin) var since: String?
    @Option(name: .long, help: LocalTime.untilHelp, transform: LocalTime.end) var until: String?
    @Option(name: .long, help: "Only memories visible to an agent in this namespace.") var asAgent: String?
    @Option(name: .long, help: "Maximum total size of the results, in tokens.") var budgetTokens: Int?
    @Option(name: .shortAndLong, help: "Only this tier: short, mid or long.") var tier: String?
    @Option(name: .long, help: "Omit memories with a lower relevance, 0 to 1; 0.33 suits the default model.")
    var minScore: Double?
    @Option(name: .long, help: "Ranking method: default, compat, keyword or vector.") var ranking: String?
    @Flag(name: .long, help: "Include the namespaces below --namespace.") var subtree = false
    @Flag(name: .long, help: "Show the components of each score.") var explain = false
    @Flag(name: .long, help: "Show the most relevant passage instead of the beginning, as on a terminal.") var snippet =
        false
    @Flag(name: .long, help: "Do not count this recall as an access.") var noTouch = false
    @Flag(inversion: .prefixedNo, help: "Rerank the best candidates. (default: the node's setting)")
    var rerank: Bool?
    @Flag(
        inversion: .prefixedNo, help: "Add later facts that may replace a result. (default: with the default ranking)")
    var laterFacts: Bool?
    @OptionGroup var metadata: FilterArgument
    @OptionGroup var fleet: PartialArgument
    @OptionGroup var read: ReadArguments
    @OptionGroup var client: ClientArguments

    func run() async throws {
        let context = words.joined(separator: " ")
        var filter = MemoryFilter(
            namespace: namespace, tier: try tier.map(MemoryInput.validTier), limit: limit, since: since, until: until,
            tag: tags, asAgent: asAgent)
        filter.metadata = metadata.filter
        filter.acceptsPartial = fleet.partial
        let isForPerson = MemoryText.current.usesColor && !client.json
        var manner = RecallManner(
            ranking: ranking, explains: explain, touches: !noTouch, reachesSubtree: subtree, reranks: rerank,
            quotes: snippet || isForPerson)
        manner.minScore = minScore
        manner.includesSuperseded = true
        manner.addsLaterFacts = laterFacts ?? (ranking ?? "default" == "default" ? true : nil)
        manner.utcOffsetMinutes = SystemText.utcOffsetMinutes()
        let page = try await client.memoryClient().recall(
            context, filter, budgetTokens: budgetTokens, manner: manner, consistency: read.consistency)
        MemoryOutput.warnOfMissingShards(in: .object(page.document))
        if client.json {
            print(page.document.text)
            return
        }
        let mode = page.document["mode"]?.stringValue ?? "keyword"
        if isForPerson, !explain, !page.memories.isEmpty {
            Console.write(page.memories.map { RecalledText.line($0) + "\n" }.joined())
        } else {
            MemoryOutput.recalled(page.memories, context: context, mode: mode, barShowsScore: true)
            for memory in page.memories {
                RecalledText.notePath(of: memory)
                guard let later = memory.followedBy.map(MemoryText.shortID) else { continue }
                Console.error("note: \(MemoryText.shortID(memory.id)) may be outdated: see \(later)")
            }
        }
        page.printHint()
    }
}

/// `mneme list`: lists memories by priority.
struct ListCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List memories, highest priority first.",
        discussion: """
            mneme list -n my-project --limit 50
            mneme list --tags ops --json
            mneme list --filter '{"user":"ann","year":{"$gte":2025}}'
            """)

    @Option(name: .shortAndLong, help: "Only this namespace. (default: all)") var namespace: String?
    @Option(name: .shortAndLong, help: "Only this tier: short, mid or long.") var tier: String?
    @Option(name: .long, help: "Maximum number of results.") var limit = 20
    @Option(name: .long, help: "Number of results to skip.") var offset = 0
    @Option(name: .long, help: LocalTime.sinceHelp, transform: LocalTime.begin) var since: String?
    @Option(name: .long, help: LocalTime.untilHelp, transform: LocalTime.end) var until: String?
    @Option(name: .long, help: "Only memories with this tag.") var tags: String?
    @Option(name: .long, help: "Only memories written by this agent.") var agentId: String?
    @Flag(name: .long, help: "Include the namespaces below --namespace.") var subtree = false
    @OptionGroup var metadata: FilterArgument
    @OptionGroup var fleet: PartialArgument
    @OptionGroup var read: ReadArguments
    @OptionGroup var client: ClientArguments

    func run() async throws {
        var filter = MemoryFilter(
            namespace: namespace, tier: try tier.map(MemoryInput.validTier), limit: MemoryPage.probing(limit),
            offset: offset,
            since: since,
            until: until, tag: tags, agentID: agentId)
        filter.reachesSubtree = subtree
        filter.metadata = metadata.filter
        filter.acceptsPartial = fleet.partial
        let cluster = try await client.memoryClient()
        filter.wantsSuccessors = read.marksCorrections && !client.json
        let page = try await cluster.list(filter, consistency: read.consistency)
            .cut("memories", to: limit, beyondPage: "continue with --offset")
        MemoryOutput.warnOfMissingShards(in: .object(page.document))
        if client.json {
            print(page.document.text)
            return
        }
        let hasConditions = [tier, since, until, tags, agentId].contains { $0 != nil } || metadata.filter != nil
        if page.memories.isEmpty, hasConditions || offset > 0 {
            MemoryOutput.noneMatches(in: namespace)
        } else {
            try await RecalledText.printList(page, read, cluster) { MemoryOutput.listed($0, in: namespace) }
        }
        page.printHint()
    }
}

/// The option `--filter`. The node checks the operators.
struct FilterArgument: ParsableArguments {
    @Option(
        name: .long, help: ArgumentHelp("Only memories whose metadata matches this filter.", valueName: "json"),
        transform: FilterArgument.parse)
    var filter: JSONValue?

    @Sendable static func parse(_ text: String) throws -> JSONValue {
        do { return try JSONValue.parse(text) } catch {
            throw ValidationError(#"give a JSON object in single quotes, such as '{"user":"ann"}' (\#(error))"#)
        }
    }
}

/// The flag `--partial`.
struct PartialArgument: ParsableArguments {
    @Flag(inversion: .prefixedNo, help: "In a fleet, leave out the shards that do not answer, or never do so.")
    var partial: Bool?
}

extension ReadArguments {
    /// If a shard does not respond, that takes further reads. They need a leader, which a weaker consistency does not.
    var marksCorrections: Bool { consistency == .linearizable }
}

extension MemoryPage {
    /// The most rows that a node returns at once.
    private static let rowsMax = 1_000

    /// The limit to ask for: one more row shows whether the list is cut.
    fileprivate static func probing(_ limit: Int) -> Int { (0..<rowsMax).contains(limit) ? limit + 1 : limit }

    /// Drops that row from the list `member`, and says that there are more.
    fileprivate func cut(_ member: String, to limit: Int, beyondPage advice: String) -> MemoryPage {
        var page = self
        if (0..<memories.count).contains(limit) {
            page.memories = Array(memories.prefix(limit))
            page.document[member] = document[member]?.arrayValue.map { .array(Array($0.prefix(limit))) }
            page.document["count"] = .count(limit)
            MemoryOutput.noteCut(at: limit)
        } else if memories.count == Self.rowsMax {
            Console.error("note: a node returns at most \(Self.rowsMax) results, and there may be more; \(advice)")
        }
        return page
    }

    fileprivate func printHint() {
        MemoryOutput.warn(document["warning"]?.stringValue)
        if missingShards.isEmpty, let hint = document["hint"]?.stringValue { Console.error("note: \(hint)") }
    }
}
