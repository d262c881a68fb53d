import APICodec
import Client
import ClusterTools
import JSON

/// Prints the text results of the memory commands, which have the same format for `mneme` and `ai-memory`.
///
/// Scripts parse these lines, so their format is that of v0.6.3. "Nothing found" goes to standard error.
public enum MemoryOutput {
    /// Prints the result of `store`, and warns about `similarCount` possible contradictions.
    public static func stored(id: String, tier: String, namespace: String, similarCount: Int = 0) {
        write(["stored: \(id) [\(tier)] (ns=\(namespace))"])
        guard similarCount > 0 else { return }
        Console.error("warning: \(similarCount) similar memories found in same namespace (potential contradictions)")
    }

    /// Prints a node's warning, if there is one.
    public static func warn(_ warning: String?) { if let warning { Console.error("warning: " + warning) } }

    /// Warns if the answer of a fleet lacks shards.
    public static func warnOfMissingShards(in answer: JSONValue) {
        let shards = answer.texts("missing_shards").joined(separator: ", ")
        guard !shards.isEmpty else { return }
        Console.error("warning: the result is incomplete, because these shards did not answer: \(shards)")
    }

    /// Says that a list has more rows than its limit.
    public static func noteCut(at limit: Int) {
        Console.error("note: there are more results than these \(limit); raise --limit to see them")
    }

    /// Prints the result of `get`: the memory, then its links.
    public static func memory(_ memory: MemoryRecord, links: [JSONValue]) {
        Console.write(FieldOrderJSON.text(memory) + "\n")
        if !links.isEmpty { write(["", "links:"] + links.map { "  " + arrow($0) }) }
    }

    /// Formats a link as `source --[relation]--> target`.
    public static func arrow(_ link: JSONValue) -> String {
        func field(_ name: String) -> String { link[name]?.stringValue ?? "" }
        return "\(field("source_id")) --[\(field("relation"))]--> \(field("target_id"))"
            + (link["valid_until"]?.stringValue.map { " (valid until \($0))" } ?? "")
    }

    /// Prints the result of `list`.
    public static func listed(_ memories: [MemoryRecord], in namespace: String? = nil) {
        rows(memories, unit: "memory(ies)", ifEmpty: "no memories stored" + place(namespace))
    }

    /// Says that the options of `list` have ruled out every memory.
    package static func noneMatches(in namespace: String?) {
        Console.error("of the memories\(place(namespace)), none matches these options")
    }

    private static func place(_ namespace: String?) -> String { namespace.map { " in the namespace '\($0)'" } ?? "" }

    /// Prints the result of `search`.
    public static func found(_ memories: [MemoryRecord], query: String) {
        rows(memories, unit: "result(s)", ifEmpty: "no results for: \(query)")
    }

    /// Prints the result of `recall`, with the score breakdown of each hit that has one.
    public static func recalled(_ memories: [MemoryRecord], context: String, mode: String, barShowsScore: Bool) {
        guard !memories.isEmpty else { return Console.error("no memories found for: \(context)") }
        let text = MemoryText.current
        for memory in memories {
            Console.write(styled: text.recallLines(memory.withShownTitle, barShowsScore: barShowsScore) + "\n")
            write((memory.fields["explain"].map { ["  " + $0.text] } ?? []) + [""])
        }
        write(["\(memories.count) memory(ies) recalled [\(mode)]"])
    }

    private static func rows(_ memories: [MemoryRecord], unit: String, ifEmpty message: String) {
        guard !memories.isEmpty else { return Console.error(message) }
        write(memories.map(\.withShownTitle).map(MemoryText.current.line) + ["", "\(memories.count) \(unit)"])
    }

    private static func write(_ lines: [String]) { Console.write(lines.map { $0.escapedLine + "\n" }.joined()) }
}

extension MemoryRecord {
    package var withShownTitle: MemoryRecord {
        var memory = self
        memory.fields["title"] = .string(JSONValue.object(fields).shownTitle)
        return memory
    }
}
