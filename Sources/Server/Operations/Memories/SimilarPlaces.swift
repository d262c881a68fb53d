/// The places outside a subtree whose names resemble its root, and which may therefore hold data of the same person.
public struct SimilarPlaces: Sendable {
    /// A longer list is cut, and `warning` says so.
    private static let countMax = 100

    public var namespaces: [String] = []
    public var spaces: [RecordSpace] = []
    /// The spaces that an adapter has stored for exactly the user of `users/ID`. This list is never cut.
    public var userSpaces: [RecordSpace] = []
    /// How much an erasure of each of `spaces` would remove.
    public var sizes: [(spaces: Int, records: Int)] = []
    /// The scopes of Pydantic AI's conversations, in roots that also hold those of other people.
    public var scopes: [(root: RecordSpace, scope: String)] = []
    public var warning: String?

    init() {}

    /// Finds the places that the reader may read.
    private init(resembling root: String, _ reader: StoreReader) throws(StoreError) {
        let namespaces = try reader.namespaces(resembling: root)
        let threads = try reader.threads(resembling: root)
        let named = try reader.spaces(resembling: root)
        let spaces =
            named + threads.map(\.space).filter { thread in !named.contains { thread.labels.starts(with: $0.labels) } }
        userSpaces = try reader.adapterSpaces(ofUserAt: root) + threads.filter(\.isOnlyHers).map(\.space)
        self.namespaces = Array(namespaces.prefix(Self.countMax))
        self.spaces = Array(spaces.prefix(Self.countMax))
        sizes = try self.spaces.map(reader.size)
        scopes = try reader.conversationScopes(resembling: root).filter { found in
            !spaces.contains { found.root.labels.starts(with: $0.labels) }
        }
        var warnings: [String] = []
        if max(namespaces.count, spaces.count) > Self.countMax {
            warnings.append(
                "\(namespaces.count + spaces.count) places have a similar name, and only the first are listed.")
        }
        let unreadable = reader.unreadableAdapterRoots(ofUserAt: root)
        if !unreadable.isEmpty {
            warnings.append("not searched, because the key may not read there: \(unreadable.joined(separator: ", ")).")
        }
        warning = warnings.isEmpty ? nil : warnings.joined(separator: " ")
    }

    /// Returns what neither an export nor an erasure of the namespace reaches. In a fleet, each shard lists its own.
    public static func find(
        resembling namespace: String, on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> Stamped<SimilarPlaces> {
        try check(Validation.namespace(namespace))
        try operations.fleetView.requireOnlyShard(caller)
        return try await operations.query("similar names", caller) { (reader, _) throws(StoreError) in
            try SimilarPlaces(resembling: namespace, reader)
        }
    }
}
