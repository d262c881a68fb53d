// Maintains the `standards` table. A namespace can be bound to one memory, its standard, which may hold a policy.

package enum StandardRow {
    static let tag = "_namespace_standard"
    /// A full-text query for the tag. The tokenizer splits words at underscores.
    static let tagWords = "tags : \"namespace standard\""
    package static let owner = "system"
    /// The standard of this namespace name applies to all namespaces.
    package static let everyNamespace = "*"
    static func title(_ namespace: String) -> String { "_standard:\(namespace)" }
    static func placeholderText(_ namespace: String) -> String { "namespace standard for \(namespace)" }
}

extension Memory {
    /// Whether the memory only holds a policy that was set without a text.
    public var isPlaceholder: Bool {
        tags.contains(StandardRow.tag) && content == StandardRow.placeholderText(namespace)
    }
}

extension ApplyContext {
    struct Standard: Hashable {
        var memoryID: String
        var parent: String?
    }

    func standard(of namespace: String) throws(StoreError) -> Standard? {
        try row("SELECT standard_id, parent_namespace FROM standards WHERE namespace = ?1", [.text(namespace)]) {
            Standard(memoryID: $0.text(0), parent: $0.optionalText(1))
        }
    }

    func bindStandard(_ namespace: String, to memoryID: String, parent: String?, at: String) throws(StoreError) {
        try advanceStandardTime(of: namespace)
        let values: [Value] = [.text(namespace), .text(memoryID), .optional(parent), .text(at)]
        if try standard(of: namespace) == nil {
            try insert(.standards, values)
            standardsCount += 1
            if namespace.utf8.firstRange(of: "**".utf8) != nil { mayHaveSubtreePolicies = true }
        } else {
            try update(.standards, values)
        }
        try record(.standardSet, id: namespace, other: memoryID)
    }

    /// Moves a standard's memory to the long tier and clears its expiry. A standard and its policy must end only by
    /// explicit request, never by a TTL.
    func makePermanent(_ existing: MemoryRow, at: String) throws(StoreError) {
        guard existing.memory.tier != .long || existing.memory.expiresAt != nil else { return }
        var memory = existing.memory
        memory.tier = .long
        memory.expiresAt = nil
        memory.updatedAt = later(at, than: memory.updatedAt)
        memory.version = version
        try write(memory, over: existing)
    }

    /// Whether the memory is some namespace's standard, which protects it from expiry from feature level 3 on.
    func isProtectedStandard(_ memory: Memory) throws(StoreError) -> Bool {
        guard meta.has(.changeStream), standardsCount > 0 else { return false }
        return try row("SELECT 1 FROM standards WHERE standard_id = ?1 LIMIT 1", [.text(memory.id)]) { _ in true }
            ?? false
    }

    /// Derives a parent by repeatedly cutting the name at its last dash, until it names a namespace that has a standard
    /// and that the key may read.
    func detectedParent(of namespace: String) throws(StoreError) -> String? {
        var rest = namespace[...]
        while let dash = rest.utf8.lastIndex(of: UInt8(ascii: "-")) {
            rest = rest[..<dash]
            let name = String(rest)
            if !name.isEmpty, mayInherit(from: name), try standard(of: name) != nil { return name }
        }
        return nil
    }

    /// Returns the namespaces that use this memory as their standard.
    package func namespaces(withStandard id: String) throws(StoreError) -> [String] {
        guard standardsCount > 0 else { return [] }
        return try rows("SELECT namespace FROM standards WHERE standard_id = ?1 ORDER BY namespace", [.text(id)]) {
            $0.text(0)
        }
    }

    /// Removes every standard binding to this memory.
    func removeStandards(of id: String) throws(StoreError) {
        for namespace in try namespaces(withStandard: id) { try removeStandard(namespace) }
    }

    func removeStandard(_ namespace: String) throws(StoreError) {
        try remove(.standards, key: [.text(namespace)])
        standardsCount -= 1
        try recordNamedParent(nil, of: namespace)
        if meta.has(.policyEnforcement) { try removeIfPresent(.policySetters, key: [.text(namespace)]) }
    }
}
