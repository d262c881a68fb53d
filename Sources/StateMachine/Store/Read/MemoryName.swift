/// What identifies a memory to a person.
public struct MemoryName: Sendable {
    public var id: String
    public var namespace: String
    public var title: String
}

extension StoreReader {
    /// Names those of the live or archived memories that exist and are visible.
    public func names(of ids: [String], areArchived: Bool) throws(StoreError) -> [MemoryName] {
        var names: [MemoryName] = []
        for id in ids {
            guard let found = try areArchived ? archivedMemory(id: id) : memory(id: id), canSee(found) else { continue }
            names.append(MemoryName(id: id, namespace: found.namespace, title: found.title))
        }
        return names
    }
}
