import JSON

/// Finds the memory that a writer means, if it has copied a title from a list which shows another than the stored one.
/// A store under that title does not update the memory, but adds a second one.
public struct ShownTitleSearch: Sendable {
    public static let limit = 20

    private let title: String

    public init(_ title: String) { self.title = WrittenText.trimmed(title) }

    /// The words that the text of such a memory has. A long title ends with a cut word and a hash.
    public var words: String { title.replacing(/(?:\S*…)? #[0-9a-f]{12}$/, with: "") }

    /// - Parameter memories: The results of a search for `words`.
    public func warning(among memories: [JSONValue]) -> String? {
        let meant = memories.first { $0["title"] != .string(title) && ShownMemory($0).title == title }
        return meant?["id"]?.stringValue.map {
            "Lists show the memory \($0) under this title, but it has another, and is still current with its own text. "
                + "To change that memory, update or correct it by its id."
        }
    }
}

extension MemoryOperations {
    /// Runs the search after a write. It finds nothing if the caller may not read, or the read fails.
    public func candidates(for search: ShownTitleSearch, in namespace: String, _ caller: Caller) async -> [JSONValue] {
        guard caller.permissions.contains(.read) else { return [] }
        let query = SearchQuery(text: search.words, namespace: namespace, limit: ShownTitleSearch.limit)
        let now = now().text
        let found = await readIfPossible("shown title", caller) { (reader) throws(StoreError) in
            try reader.select(query, now: now).cursor.next(reader, .max).rows
        }
        return (found ?? []).map { .object($0.jsonObject) }
    }
}
