import JSON
import MCP
import Operations
import StoreAccess

/// The prompts that the MCP tools and the curator use on memories.
extension LanguageModel {
    fileprivate static let needsTier = " requires smart or autonomous tier with its model"

    /// Asks the model to suggest lower-case tags for a memory.
    package func tags(for memory: JSONValue) async throws -> [String] {
        let task = "Give 3 to 5 short lower-case tags for the note, one on each line, and nothing else."
        let reply = try await complete(task, about: Self.numbered([memory]), purpose: "auto-tagging" + Self.needsTier)
        return ModelReply(reply.lowercased()).items
    }

    /// Asks the model whether two memories contradict each other.
    package func contradict(_ pair: [JSONValue]) async throws -> Bool {
        let reply = try await complete(
            "Do the two notes contradict each other? Answer yes or no.", about: Self.numbered(pair),
            purpose: "contradiction detection" + Self.needsTier)
        guard let verdict = ModelReply(reply).verdict else {
            throw CallFailure(
                "the model answered neither yes nor no; retry, or use another model: \(reply.prefix(200))")
        }
        return verdict
    }

    /// Asks the model to merge several memories into one paragraph.
    package func summary(of memories: [JSONValue]) async throws -> String {
        let reply = try await complete(
            "Merge the numbered notes into one paragraph. Keep every fact, and add none.",
            about: Self.numbered(memories),
            purpose: "LLM summarization failed")
        guard let paragraph = ModelReply(reply).paragraph else {
            throw CallFailure("the model wrote no paragraph; retry, or use another model: \(reply.prefix(200))")
        }
        return paragraph
    }

    private static func numbered(_ memories: [JSONValue]) -> String {
        memories.enumerated().map {
            "\($0 + 1). \($1["title"]?.stringValue ?? ""): \($1["content"]?.stringValue ?? "")"
        }
        .joined(separator: "\n")
    }
}

/// The MCP tools that need a language model.
///
/// The model runs on the agent's machine, so the relay implements these tools by calling other tools. A node therefore
/// never waits for a model.
struct ModelTools {
    private static let names: Set = [
        "memory_expand_query", "memory_auto_tag", "memory_detect_contradiction", "memory_consolidate",
        "memory_session_start", "memory_capabilities",
    ]

    private let model: LanguageModel
    private let link: NodeLink
    private let agentID: String?

    init(_ model: LanguageModel, _ link: NodeLink, agentID: String?) {
        self.model = model
        self.link = link
        self.agentID = agentID
    }

    /// Returns the tool's result, or nil if the node can handle the call without a model.
    func result(of request: RPCMessage) async throws -> JSONValue? {
        guard let name = request.parameters["name"]?.stringValue, Self.names.contains(name) else { return nil }
        if ServerCapabilities.writes(request), request.parameters["arguments"]?.asksForDryRun == true { return nil }
        let arguments = try ToolArguments(of: request)
        return try await result(of: name, .object(arguments.values))?
            .adding("warning", arguments.warning.map { .string($0) })
    }

    private func result(of tool: String, _ arguments: JSONValue) async throws -> JSONValue? {
        switch tool {
        case "memory_expand_query": return try await expand(Self.text("query", arguments))
        case "memory_auto_tag":
            return try await tag(Self.text("id", arguments), lease: arguments["lease"] ?? arguments["if_lease"])
        case "memory_detect_contradiction":
            return try await compare(Self.text("id_a", arguments), Self.text("id_b", arguments))
        case "memory_consolidate" where arguments["summary"]?.stringValue == nil:
            return try await consolidate(arguments)
        case "memory_session_start" where arguments["format"] == "json": return try await startSession(arguments)
        case "memory_capabilities":
            let found = try await call("capabilities", [:])
            let names = ["query_expansion", "auto_consolidation", "auto_tagging", "contradiction_analysis"]
            return found.adding("features", names.reduce(found["features"]) { $0?.adding($1, true) })
                .adding("models", found["models"]?.adding("llm", .string(model.name)))
        default: return nil
        }
    }

    private func expand(_ query: String) async throws -> JSONValue {
        let task = "Give 5 to 8 search terms related to the text, one on each line, and nothing else."
        let reply = try await model.complete(task, about: query, purpose: "query expansion" + LanguageModel.needsTier)
        return ["expanded_terms": .strings(ModelReply(reply).items), "original": .string(query)]
    }

    private func tag(_ id: String, lease: JSONValue?) async throws -> JSONValue {
        let memory = try await memory(id, missing: "memory not found")
        let offered = try await model.tags(for: memory)
        var all = memory["tags"]?.arrayValue?.compactMap(\.stringValue) ?? []
        for tag in offered where !all.contains(tag) && Validation.tags(all + [tag]) == nil { all.append(tag) }
        // Pass the expected version, because another client may have changed the tags during the seconds that the model
        // takes.
        let result = try await call(
            "update",
            [
                "expected_version": memory["version"] ?? .null, "id": .string(id), "lease": lease ?? .null,
                "tags": .strings(all),
            ])
        if result["pending_id"] != nil { return result }
        return [
            "all_tags": .strings(all), "id": .string(id), "new_tags": .strings(offered.filter { all.contains($0) }),
        ]
    }

    private func compare(_ first: String, _ second: String) async throws -> JSONValue {
        let pair = try await [
            memory(first, missing: "memory A not found"), memory(second, missing: "memory B not found"),
        ]
        let contradicts = try await model.contradict(pair)
        let names = pair.map { memory -> JSONValue in ["id": memory["id"] ?? .null, "title": memory["title"] ?? .null] }
        return ["contradicts": .bool(contradicts), "memory_a": names[0], "memory_b": names[1]]
    }

    private func consolidate(_ arguments: JSONValue) async throws -> JSONValue? {
        guard let ids = arguments["ids"]?.arrayValue?.compactMap(\.stringValue) else { return nil }
        let marked = arguments.adding("auto_summary", true)
        var sources: [JSONValue] = []
        for id in ids.prefix(Validation.consolidationMax) {
            guard let source = try await memory(id) else {
                guard arguments["idempotency_key"] != nil else { throw CallFailure("memory not found: \(id)") }
                // A missing source may mean that this is a retry. The node returns the original outcome for a repeated
                // key, and otherwise rejects the call because of the missing memory.
                return try await call("consolidate", marked.adding("summary", "see the archived sources")).adding(
                    "auto_summary", true)
            }
            sources.append(source)
        }
        let summary = try await model.summary(of: sources)
        return try await call("consolidate", marked.adding("summary", .string(summary))).adding("auto_summary", true)
            .adding("summary_preview", .string(String(summary.prefix(200))))
    }

    private func startSession(_ arguments: JSONValue) async throws -> JSONValue {
        let start = try await call("session_start", arguments)
        guard let memories = start["memories"]?.arrayValue, !memories.isEmpty else { return start }
        do {
            let summary = try await model.summary(of: memories)
            return start.adding("summary", .string(summary))
        } catch {
            // The summary is optional, so a model failure does not fail the session start.
            return start
        }
    }

    private func memory(_ id: String, missing: String) async throws -> JSONValue {
        guard let memory = try await memory(id) else { throw CallFailure(missing) }
        return memory
    }

    /// Returns nil if the memory does not exist. A tool result has no error code, so that case is recognized by its
    /// text.
    private func memory(_ id: String) async throws -> JSONValue? {
        do { return try await call("get", ["id": .string(id)]) } catch {
            guard "\(error)" == CallFailure.memoryNotFound.description else { throw error }
            return nil
        }
    }

    private func call(_ tool: String, _ arguments: JSONValue) async throws -> JSONValue {
        let result = try await link.call(
            "tools/call", ["arguments": arguments, "name": .string("memory_" + tool)], as: agentID)
        if result["isError"] == true { throw CallFailure(result.toolText ?? "") }
        return try JSONValue.parse(result.toolText ?? "")
    }

    private static func text(_ key: String, _ arguments: JSONValue) throws(CallFailure) -> String {
        guard let text = arguments[key]?.stringValue else { throw CallFailure("\(key) is required") }
        return text
    }
}
