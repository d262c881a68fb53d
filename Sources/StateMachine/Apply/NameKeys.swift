/// Titles and namespaces that look alike are one name, however their letters are composed.
///
/// Names are stored and answered as they were first typed. The table `name_keys` has a row for each memory whose name
/// is compared in another form. Most stores have few or none, and a store of plain names must not pay a query for it.
/// Two memories that were both stored before are never merged.
extension ApplyContext {
    /// The memory of this title, or else of one that looks the same.
    func memory(alike namespace: String, _ title: String) throws(StoreError) -> MemoryRow? {
        if let exact = try memory(namespace: namespace, title: title) { return exact }
        guard hasNameKeys(for: namespace + title) else { return nil }
        let key = (namespace: ComposedText.of(namespace), title: ComposedText.of(title))
        if !key.namespace.hasSameBytes(as: namespace) || !key.title.hasSameBytes(as: title),
            let composed = try memory(namespace: key.namespace, title: key.title)
        {
            return composed
        }
        guard nameKeysCount > 0 else { return nil }
        let found = try row(
            "SELECT row FROM name_keys WHERE namespace = ?1 AND title = ?2 ORDER BY row LIMIT 1",
            [.text(key.namespace), .text(key.title)]
        ) { $0.int64(0) }
        guard let found else { return nil }
        return try row("SELECT \(MemoryRow.columns) FROM memories WHERE row = ?1", [.integer(found)]) { MemoryRow($0) }
    }

    /// A namespace as it is called here already.
    func spelled(_ namespace: String) throws(StoreError) -> String {
        guard hasNameKeys(for: namespace), try !isInUse(namespace) else { return namespace }
        let key = ComposedText.of(namespace)
        if !key.hasSameBytes(as: namespace), try isInUse(key) { return key }
        guard nameKeysCount > 0 else { return namespace }
        return try row(
            """
            SELECT memories.namespace FROM name_keys JOIN memories ON memories.row = name_keys.row
            WHERE name_keys.namespace = ?1 ORDER BY name_keys.row LIMIT 1
            """, [.text(key)]
        ) { $0.text(0) } ?? namespace
    }

    private func isInUse(_ namespace: String) throws(StoreError) -> Bool {
        try row("SELECT 1 FROM memories WHERE namespace = ?1 LIMIT 1", [.text(namespace)]) { _ in true } ?? false
    }

    private func hasNameKeys(for name: String) -> Bool {
        changeCounters != nil && (nameKeysCount > 0 || !ComposedText.isASCII(name))
    }

    // MARK: keeping the table

    func addNameKey(row: Int64, _ memory: Memory) throws(StoreError) {
        guard meta.hasChanges, !ComposedText.isASCII(memory.namespace) || !ComposedText.isASCII(memory.title) else {
            return
        }
        let key = (namespace: ComposedText.of(memory.namespace), title: ComposedText.of(memory.title))
        guard !key.namespace.hasSameBytes(as: memory.namespace) || !key.title.hasSameBytes(as: memory.title) else {
            return
        }
        try insert(.nameKeys, [.integer(row), .text(key.namespace), .text(key.title)])
        nameKeysCount += 1
    }

    func removeNameKey(row: Int64) throws(StoreError) {
        guard nameKeysCount > 0,
            try self.row("SELECT 1 FROM name_keys WHERE row = ?1", [.integer(row)], { _ in true }) != nil
        else { return }
        try remove(.nameKeys, key: [.integer(row)])
        nameKeysCount -= 1
    }

    /// Earlier builds stored the blanks around names and tags, under which nobody asks for them any more. A memory
    /// whose name is taken without them stays as it is.
    func trimNames(of row: MemoryRow) throws(StoreError) {
        var memory = row.memory
        memory.tags = memory.tags.map(WrittenText.trimmed)
        let namespace = WrittenText.trimmed(memory.namespace)
        let title = WrittenText.trimmed(memory.title)
        if !namespace.hasSameBytes(as: memory.namespace) || !title.hasSameBytes(as: memory.title),
            try self.memory(namespace: namespace, title: title) == nil
        {
            (memory.namespace, memory.title) = (namespace, title)
        }
        if !memory.hasSameBytes(as: row.memory) { try write(memory, over: row) }
    }

    func trimStandards() throws(StoreError) {
        let standards = try rows(
            "SELECT \(Table.standards.columns.joined(separator: ", ")) FROM standards "
                + "WHERE namespace <> trim(namespace, char(32, 9, 10, 13)) ORDER BY namespace", []
        ) { statement in Table.standards.columns.indices.map { statement.value(Int32($0)) } }
        for values in standards {
            guard case .text(let typed) = values[0] else { continue }
            let namespace = WrittenText.trimmed(typed)
            guard try standard(of: namespace) == nil else { continue }
            try remove(.standards, key: [values[0]])
            try insert(.standards, [.text(namespace)] + values.dropFirst())
        }
    }
}
