import Foundation
import Posix

/// Interprets the values that users type for tiers and ids, in the same way for `mneme` and `ai-memory`.
public enum MemoryInput {
    public static let tiers = ["short", "mid", "long"]

    /// Returns `tier`, or throws if there is no such tier.
    public static func validTier(_ tier: String) throws(ToolError) -> String {
        guard tiers.contains(tier) else { throw ToolError("invalid tier: \(tier) (use short, mid, long)") }
        return tier
    }

    /// Whether `id` can be an abbreviation. A complete UUID needs no lookup.
    public static func mayBePrefix(_ id: String) -> Bool { !id.isEmpty && UUID(uuidString: id) == nil }

    /// Expands `prefix` to the one id in `ids` that starts with it, ignoring case. An exact match always wins.
    /// - Returns: `prefix` itself if nothing matches, so that the command reports the missing item as it normally does.
    /// - Throws: if several ids match.
    public static func expand(_ prefix: String, among ids: [String]) throws(ToolError) -> String {
        let matches = Set(ids.filter { $0.lowercased().hasPrefix(prefix.lowercased()) }).sorted()
        guard !matches.contains(prefix) else { return prefix }
        guard matches.count > 1 else { return matches.first ?? prefix }
        let examples = matches.prefix(5).joined(separator: ", ") + (matches.count > 5 ? ", …" : "")
        throw ToolError("ambiguous ID prefix '\(prefix)': \(matches.count) matches (\(examples)); type more of the id")
    }
}
