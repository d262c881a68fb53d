import Client
import Operations
import Posix

/// Makes the title of a memory that is stored without one.
///
/// A store replaces the memory that has the same title. A title that is not the complete text therefore ends with a
/// hash of the text, so that different texts do not replace each other and the same text updates the same memory.
enum GeneratedTitle {
    private static let searchLimit = 200

    static func make(for content: String, in namespace: String, _ cluster: MemoryClient) async throws -> String {
        /// The titles of memories that match `query` and have other content, or nil if the search cannot list them all.
        func takenTitles(matching query: String) async -> [String]? {
            guard query.contains(where: { $0.isLetter || $0.isNumber }) else { return nil }
            do {
                let found = try await cluster.search(query, MemoryFilter(namespace: namespace, limit: searchLimit))
                guard found.memories.count < searchLimit else { return nil }
                return found.memories.filter { $0.content != content }.map(\.title)
            } catch {
                // For example, the key may write but not read.
                return nil
            }
        }
        guard content.contains(where: { !$0.isWhitespace }) else { throw ToolError("content cannot be empty") }
        let derived = DerivedTitle(of: content)
        if derived.text == content, await takenTitles(matching: content)?.contains(content) == false { return content }
        // A memory with this hash has other content if it was edited since. That edit must not be overwritten.
        let taken = await takenTitles(matching: derived.hash) ?? []
        var title = derived.withHash
        while taken.contains(title) { title += "+" }
        return title
    }
}
