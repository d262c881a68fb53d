import JSON

/// The two prompts of v0.6.3. They mention only tools in the active profile, the set of tools that the server lists.
enum Prompts {
    static var list: JSONValue {
        let namespace: JSONValue = [
            "description": "The namespace to recall from.", "name": "namespace", "required": false,
        ]
        let rules: JSONValue = [
            "arguments": [namespace], "description": "Working rules for an assistant that has this memory.",
            "name": "recall-first",
        ]
        let sheet: JSONValue = ["description": "A short tool reference.", "name": "memory-workflow"]
        return ["prompts": [rules, sheet]]
    }

    static func prompt(_ request: RPCMessage, _ profile: ServerCapabilities.Profile) throws(RPCError) -> JSONValue {
        let arguments = try request.arguments()
        var text: String
        switch request.parameters["name"]?.stringValue ?? "" {
        case "": throw RPCError(.invalidParameters, "missing or empty prompt name")
        case "recall-first":
            text = profile == .agent ? ProjectTools.instructions : rules
            if !profile.isShort { text += "\n- Call memory_capabilities once, to learn what this server can do." }
            if let namespace = arguments["namespace"], !namespace.isNull {
                guard namespace.stringValue != nil else {
                    throw RPCError(.invalidParameters, "namespace must be a string")
                }
                text += "\nScope every recall to the namespace \(namespace.text)."
            }
        case "memory-workflow":
            text = (workflow.compactMap { Tool.named["memory_" + $0] } + ProjectTools.all).filter { $0.isIn(profile) }
                .map { "- \($0.name): \($0.summary)" }.joined(separator: "\n")
        case let name: throw RPCError(.invalidParameters, "unknown prompt: \(name.prefix(128))")
        }
        let content: JSONValue = ["text": .string(text), "type": "text"]
        return ["messages": [["content": content, "role": "user"]]]
    }

    private static let rules = """
        You have a memory that outlasts this conversation.
        - Call memory_recall before you answer a question about earlier work.
        - When the user corrects you, keep the correction with memory_store, tier "long" and priority 9.
        - Lists come as compact TOON tables without content. Use memory_get or format "json" for the text.
        - Tier short lasts 6 hours, mid 7 days, long forever. Mid becomes long at 5 accesses.
        - Storing a title again in the same namespace updates that memory.
        - Always give a namespace, such as the project's name, and add tags.
        """
    private static let workflow = [
        "store", "recall", "search", "list", "get", "promote", "consolidate", "link", "auto_tag", "expand_query",
        "detect_contradiction",
    ]
}
