import JSON
import Randomness

/// Makes the fields of new memories, and selects the fields of a response that the checkers compare.
enum MemoryFields {
    private static let compared = [
        "id", "title", "content", "namespace", "tags", "priority", "tier", "confidence", "source", "created_at",
        "expires_at",
    ]
    /// The metadata that a node adds, besides the names that begin with `mneme_`.
    private static let reserved: Set<String> = ["agent_id", "derived_title", "updated_by"]

    /// Returns the fields that `remember` takes.
    static func remembered(_ number: Int, _ content: String, in namespace: String) -> JSONValue {
        [
            "content": .string(content), "namespace": .string(namespace), "tags": [.string("t\(number)"), "naïve"],
            "metadata": ["number": .count(number), "nested": ["ratio": 0.25]],
        ]
    }

    /// Returns the fields that a store takes.
    static func stored(_ number: Int, title: String, _ content: String, in namespace: String) -> JSONValue {
        remembered(number, content, in: namespace)
            .adding("title", .string(title))
            .adding("priority", .count(1 + number % 9))
            .adding("tier", number.isMultiple(of: 2) ? "long" : "mid")
            .adding("expires_at", number.isMultiple(of: 2) ? nil : "2999-01-01T00:00:00+00:00")
            .adding("confidence", 0.75)
            .adding("source", "user")
    }

    /// Returns every field that a new memory must have: those of its request, and the defaults of `remember`.
    static func promised(by body: JSONValue, author: String) -> JSONValue {
        let defaults: JSONValue = [
            "tier": "long", "expires_at": .null, "priority": 5, "confidence": 1.0, "source": "api",
            "author": .string(author),
        ]
        return (body.objectValue?.members ?? []).reduce(defaults) { $0.adding($1.key, $1.value) }
    }

    /// Returns the compared fields of a memory. A field that it lacks becomes null, except for the version.
    static func shown(_ memory: JSONValue) -> JSONValue {
        let metadata = (memory["metadata"]?.objectValue?.members ?? [])
            .filter { !reserved.contains($0.key) && !$0.key.hasPrefix("mneme_") }
        return JSONValue.object(JSONObject(compared.map { ($0, memory[$0] ?? .null) }))
            .adding("metadata", .object(JSONObject(metadata.map { ($0.key, $0.value) })))
            .adding("author", memory["metadata"]?["agent_id"] ?? .null)
            .adding("version", memory["version"])
    }

    /// Returns the same for the response to a `GET` of one memory. Any other response is returned as it is.
    static func shown(in response: JSONValue) -> JSONValue {
        response["memory"].map { shown($0.adding("version", response["version"])) } ?? response
    }

    /// Returns the compared fields of a request that needs approval.
    static func shownProposal(_ row: JSONValue) -> JSONValue {
        [
            // One command both approves and executes an action.
            "status": row["status"] == "approved" ? "executed" : row["status"] ?? .null,
            "approvals": .array((row["approvals"]?.arrayValue ?? []).compactMap { $0["agent_id"] }),
            "decided_by": row["decided_by"] ?? .null,
            "request": shown(row["payload"] ?? .null).adding("author", row["requested_by"] ?? .null),
        ]
    }
}
