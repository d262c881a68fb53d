import ArgumentParser
import Client
import ClusterTools
import JSON

/// `mneme model use`: changes a cluster's embedding model.
struct ModelUseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "use", abstract: "Change the embedding model of a running cluster or node.",
        discussion: """
            mneme model fetch e5-small-v2      # on every machine
            mneme model use e5-small-v2
            mneme model use nomic-embed-text --endpoint http://127.0.0.1:11434/v1

            The previous model serves recalls until every memory has been embedded again. That continues after this \
            command exits, and `mneme cluster status` shows the progress.

            For an endpoint on another machine, or one that needs a key, start every node with its URL in \
            $MNEME_EMBEDDING_ENDPOINT, and any key in $MNEME_EMBEDDING_KEY or the file $MNEME_EMBEDDING_KEY_FILE.
            """)

    @Argument(help: "A name from `mneme model list`, or with --endpoint the model's name there.")
    var name: String
    @Option(help: ArgumentHelp("The OpenAI-compatible API that serves the model.", valueName: "url"))
    var endpoint: String?
    @Option(help: "Text to put before each query, for an external model that expects one.")
    var queryPrefix: String?
    @Option(help: "Text to put before each stored text, for an external model that expects one.")
    var documentPrefix: String?
    @Option(help: "Send longer texts to the endpoint in pieces, 64 to 32768. (default: 1024)")
    var maxInputBytes: Int?
    @Flag(help: "Continue even if some nodes lack the model. They use keyword recall until they have it.")
    var force = false
    @OptionGroup var change: ChangeArguments

    func run() async throws {
        let client = try await change.client.memoryClient()
        var body = JSONObject([("name", .string(name)), ("force", .bool(force))])
        body["endpoint"] = endpoint.map(JSONValue.string)
        body["query_prefix"] = queryPrefix.map(JSONValue.string)
        body["document_prefix"] = documentPrefix.map(JSONValue.string)
        body["max_input_bytes"] = maxInputBytes.map { .integer(Int64($0)) }
        let response = try await client.document("PUT", "/cluster/v1/model", body: body)
        let tag = response["model"]?.stringValue ?? name
        if let warning = response["warning"]?.stringValue { Console.error("warning: \(warning)") }
        response.warnOfPendingShards()
        var isDone = response["state"]?.stringValue == "done"
        if !isDone, change.wait > 0 { isDone = try await wait(for: tag, client) }
        if change.client.json {
            var object = response.objectValue ?? JSONObject()
            object["state"] = .string(isDone ? "done" : "under way")
            print(JSONValue.object(object).text)
        } else if isDone {
            print("done: the cluster uses \(tag)")
        } else {
            print("under way: the cluster is switching to \(tag); `mneme cluster status` shows the progress")
        }
        if !isDone, change.wait > 0 { throw ExitCode(ExitStatus.failure) }
    }

    /// - Returns: whether the cluster has switched to the model in time.
    private func wait(for tag: String, _ client: MemoryClient) async throws -> Bool {
        let deadline = ContinuousClock.now + .seconds(change.wait)
        // A lagging node may not know of the change yet, so its absence means that it was cancelled only if an earlier
        // poll saw it.
        var wasSeen = false
        while ContinuousClock.now < deadline {
            let model = try await client.document("GET", "/cluster/v1/status")["model"]
            if model?["current"]?.stringValue == tag {
                // Members can try an endpoint only once it has been chosen.
                let warnings = endpoint == nil ? [] : model?["warnings"]?.arrayValue ?? []
                for warning in warnings.compactMap(\.stringValue) { Console.error("warning: \(warning)") }
                return true
            }
            if model?["next"]?.stringValue == tag {
                wasSeen = true
            } else if wasSeen {
                Console.error("the change to \(tag) was cancelled or replaced by another `mneme model` command")
                throw ExitCode(ExitStatus.failure)
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        return false
    }
}
