// Lets a shard follow a chain of standards that leads through other shards.
//
// A read notes each namespace whose standard it lacks. The node fetches those from their owners and repeats the read,
// so that inheritance and visibility are judged by the code that judges them in one store.

/// What is stored about the standard of one namespace, regardless of who may see it.
public struct StoredStandard: Codable, Sendable {
    var memoryID: String
    var parent: String?
    /// Whether an administrator of the parent named it.
    var isParentNamed: Bool
    var memory: Memory?
}

/// The standards of other shards during one read.
public final class ForeignStandards {
    /// Nil for a namespace that has no standard. The keys ignore Unicode spelling, as namespaces do.
    private let fetched: [String: StoredStandard?]
    /// The namespaces that the read needed and did not find. Its result counts only if there are none.
    public private(set) var wanted = Set<String>()

    public init(_ fetched: [String: StoredStandard?]) { self.fetched = fetched }

    fileprivate func binding(of namespace: String) -> StoredStandard? {
        if let known = fetched[namespace] { return known }
        wanted.insert(namespace)
        return nil
    }
}

extension StoreReader {
    /// Returns a reader of the same state that takes the standards of other shards from `standards`.
    public func including(_ standards: ForeignStandards) -> StoreReader {
        var reader = self
        reader.foreignStandards = standards
        return reader
    }

    /// Returns the standard of a namespace in any spelling, for another shard.
    public func sharedBinding(of namespace: String) throws(StoreError) -> StoredStandard? {
        try binding(of: storedSpelling(namespace))
    }

    /// - Parameter withMemory: Whether the caller needs the standard's memory.
    func binding(of namespace: String, withMemory: Bool = true) throws(StoreError) -> StoredStandard? {
        if let foreignStandards, fleet?.owns(namespace) == false { return foreignStandards.binding(of: namespace) }
        guard let (id, parent) = try standardRow(namespace) else { return nil }
        var binding = StoredStandard(memoryID: id, parent: parent, isParentNamed: false)
        if withMemory { binding.memory = try memory(id: id) }
        if let parent {
            binding.isParentNamed = try !rows(Table.namedParents.existsSQL, [.text(namespace), .text(parent)]).isEmpty
        }
        return binding
    }

    /// The namespaces whose standards the key sees because its own namespaces inherit them.
    public func namespacesInheritedByKey() throws(StoreError) -> [String] {
        var found: [String] = []
        for granted in namespaces?.names ?? [] {
            for name in try fullChain(of: granted) where !canRead(name) {
                if try binding(of: name, withMemory: false) != nil { found.append(name) }
            }
        }
        return found
    }
}

extension SubtreeRule {
    /// Returns this rule with the policy and the owner of a standard, or nil if that has no policy.
    public func adopting(_ standard: StoredStandard?) -> SubtreeRule? {
        guard let bound = BoundPolicy(name: pattern, standard: standard?.memory) else { return nil }
        var rule = self
        rule.policy = bound.rules
        rule.author = bound.owner
        return rule
    }
}
