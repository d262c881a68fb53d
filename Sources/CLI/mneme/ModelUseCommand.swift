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

            The previous model serves recalls until every memory has been embedded again. That continues after this \
            command exits, and `mneme cluster status` shows the progress.
            """)

    @Argument(help: "A name from `mneme model list`.")
    var name: String
    @Flag(help: "Continue even if some nodes lack the model. They use keyword recall until they have it.")
    var force = false
    @OptionGroup var change: ChangeArguments

    func run() async throws {
        let client = try await change.client.memoryClient()
        let response = try await client.document(
            "PUT", "/cluster/v1/model", body: JSONObject([("name", .string(name)), ("force", .bool(force))]))
        let tag = response["model"]?.stringValue ?? name
        if let warning = response["warning"]?.stringValue { Console.error("warning: \(warning)") }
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
            if model?["current"]?.stringValue == tag { return true }
            if model?["next"]?.stringValue == tag {
                wasSeen = true
            } else if wasSeen {
                Console.error("the change to \(tag) was cancelled or replaced by another `mneme model use`")
                throw ExitCode(ExitStatus.failure)
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        return false
    }
}
