import ArgumentParser
import Client
import ClusterTools
import JSON

/// `mneme model status`: shows a cluster's embedding model, checks its endpoint, and lists the texts that it refused.
struct ModelStatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show the model in use, and check its endpoint.",
        discussion: """
            The node checks an external model's endpoint. The exit code is 1 if that fails, or if real requests keep \
            failing. An administrator also sees the memories and records whose texts the endpoint refused.
            """)

    @OptionGroup var client: ClientArguments

    func run() async throws {
        let model = try await client.memoryClient().document("GET", "/cluster/v1/model")
        let external = model["external"]?.arrayValue ?? []
        if client.json {
            print(model.text)
        } else {
            for line in Self.summary(model) + external.flatMap(Self.lines) { print(line) }
        }
        if external.contains(where: { $0["problem"]?.stringValue != nil }) { throw ExitCode(ExitStatus.failure) }
    }

    private static func summary(_ model: JSONValue) -> [String] {
        let next = model["next"]?.stringValue.map { ", changing to \($0)" } ?? ""
        let warnings = (model["warnings"]?.arrayValue ?? []) + [model["hint"] ?? .null]
        return [
            "cluster: \(model["current"]?.stringValue ?? "each node chooses its own model")\(next)",
            "this node: \(model["answering"]?.stringValue ?? "no model, so recall matches words only")",
        ] + warnings.compactMap(\.stringValue).map { "warning: \($0)" }
    }

    private static func lines(ofExternal model: JSONValue) -> [String] {
        let count = model["refused_count"]?.integerValue ?? 0
        let listed = model["refused"]?.arrayValue ?? []
        var lines = [
            "\(model["model"]?.stringValue ?? ""): \(model["dimensions"]?.integerValue ?? 0) dimensions",
            "  " + (model["problem"]?.stringValue ?? "\(model["endpoint"]?.stringValue ?? "") responds"),
        ]
        if count > 0 { lines.append("  refused texts, which are found by their words only: \(count)") }
        lines += listed.map { text in
            text["id"]?.stringValue.map { "    memory \($0)" }
                ?? "    record \(text["key"]?.text ?? "") in \(text["space"]?.text ?? "")"
        }
        if (1..<max(1, count)).contains(listed.count) { lines.append("    and \(count - listed.count) more") }
        return lines
    }
}

/// `mneme model clear`: withdraws a cluster's choice of an embedding model.
struct ModelClearCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "clear", abstract: "Let each node's own settings choose its model again.",
        discussion: """
            The nodes stop using the chosen model and its endpoint at once. Memories are found by their words until the \
            nodes' own model has embedded them. To avoid that gap, first change to that model with `mneme model use`.
            """)

    @OptionGroup var client: ClientArguments

    func run() async throws {
        let response = try await client.memoryClient().document("DELETE", "/cluster/v1/model")
        response.warnOfPendingShards()
        guard !client.json else { return print(response.text) }
        let outcome = response["cleared"]?.boolValue == true ? "done" : "no model was chosen"
        print("\(outcome): each node uses the model that its own settings name")
    }
}
