import ArgumentParser
import Client
import ClusterTools
import JSON

/// `mneme model use`: the embedding model of a cluster.
struct ModelUseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "use", abstract: "Change the embedding model of a running cluster, or of a single node.",
        discussion: """
            mneme model fetch e5-small-v2      # on every machine
            mneme model use e5-small-v2

            The model before answers until every memory has its new vectors. The cluster goes on with that when this
            command has ended; `mneme cluster status` shows how far it is.
            """)

    @Argument(help: "As in `mneme model list`.")
    var name: String
    @Flag(help: "Go on although nodes lack the model. They recall by words alone until they have it.")
    var force = false
    @OptionGroup var change: ChangeArguments

    func run() async throws {
        let client = try await change.client.memoryClient()
        let answer = try await client.document(
            "PUT", "/cluster/v1/model", body: JSONObject([("name", .string(name)), ("force", .bool(force))]))
        let tag = answer["model"]?.stringValue ?? name
        if let warning = answer["warning"]?.stringValue { Console.error("warning: \(warning)") }
        var isDone = answer["state"]?.stringValue == "done"
        if !isDone, change.wait > 0 { isDone = try await wait(for: tag, client) }
        if change.client.json {
            var object = answer.objectValue ?? JSONObject()
            object["state"] = .string(isDone ? "done" : "under way")
            Output.json(JSONValue.object(object).text)
        } else if isDone {
            print("done: the cluster uses \(tag)")
        } else {
            print("under way: the cluster changes to \(tag) by itself; `mneme cluster status` shows how far it is")
        }
        if !isDone, change.wait > 0 { throw ExitCode(ExitStatus.failure) }
    }

    /// - Returns: whether the cluster has switched to the model in time.
    private func wait(for tag: String, _ client: MemoryClient) async throws -> Bool {
        let deadline = ContinuousClock.now + .seconds(change.wait)
        // A node that is behind may not know of the change yet, so only one that was seen can be called off.
        var wasSeen = false
        while ContinuousClock.now < deadline {
            let model = try await client.document("GET", "/cluster/v1/status")["model"]
            if model?["current"]?.stringValue == tag { return true }
            if model?["next"]?.stringValue == tag {
                wasSeen = true
            } else if wasSeen {
                Console.error("the change to \(tag) was called off or replaced by another `mneme model use`")
                throw ExitCode(ExitStatus.failure)
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        return false
    }
}
