import Client
import LegacyCLI
import MnemeCrypto
import Posix
import TextFormats

/// Makes the title of a memory that is stored without one.
///
/// A store replaces the memory that has the same title. A title that is not the complete text therefore ends with a
/// hash
/// of the text: different texts never replace each other, and storing the same text again updates the same memory.
enum GeneratedTitle {
    private static let bytesMax = 80
    private static let searchLimit = 200

    static func make(for content: String, in namespace: String, _ cluster: MemoryClient) async throws -> String {
        let words = content.split(whereSeparator: \.isWhitespace)
        guard !words.isEmpty else { throw ToolError("content cannot be empty") }
        let line = words.joined(separator: " ")
        let start = WrittenText.trimmed(line.cut(toBytes: bytesMax))
        if start == content, await isAvailable(content, in: namespace, cluster) { return content }
        let hash = hexadecimal(Array(SHA256Digest.of(Array(content.utf8)).prefix(6)))
        return "\(start)\(start == line ? "" : "…") #\(hash)"
    }

    /// Whether no memory with other content has `text` as its title. If the search cannot tell, the result is false.
    private static func isAvailable(_ text: String, in namespace: String, _ cluster: MemoryClient) async -> Bool {
        guard text.contains(where: { $0.isLetter || $0.isNumber }) else { return false }
        let filter = MemoryFilter(namespace: namespace, limit: searchLimit)
        do {
            let found = try await cluster.search(text, filter).memories
            return found.count < searchLimit && !found.contains { $0.title == text && $0.content != text }
        } catch {
            // For example, the key may write but not read. The title then gets a hash, which is always safe.
            return false
        }
    }
}
