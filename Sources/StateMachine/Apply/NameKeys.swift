/// Treats titles and namespaces that differ only in Unicode composition as the same name.
///
/// Names are stored and returned as they were first typed. The `name_keys` table has a row for each memory whose name
/// differs from its composed form. Most stores have few or none, and a store with only ASCII names needs no query for
/// it. Two existing memories with equivalent names are never merged.
extension ApplyContext {
    /// Returns the memory with exactly this title, or else one whose title is Unicode-equivalent.
    func memory(equivalentTo namespace: String, _ title: String) throws(StoreError) -> MemoryRow? {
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

    /// Returns the spelling that the store already uses for a Unicode-equivalent namespace, or the argument if there is
    /// none.
    func storedSpelling(_ namespace: String) throws(StoreError) -> String {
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
        meta.has(.changeStream) && (nameKeysCount > 0 || !ComposedText.isASCII(name))
    }

    // MARK: Maintaining the table

    func addNameKey(row: Int64, _ memory: Memory) throws(StoreError) {
        guard meta.has(.changeStream), !ComposedText.isASCII(memory.namespace) || !ComposedText.isASCII(memory.title)
        else {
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

    /// Trims the whitespace that earlier builds stored around names and tags, because requests are now trimmed and
    /// would not match. A memory keeps its name if the trimmed one is taken.
    func trimNames(of row: MemoryRow) throws(StoreError) {
        var memory = row.memory
        memory.tags = memory.tags.map(WrittenText.trimmed)
        let namespace = WrittenText.trimmed(memory.namespace)
        let title = WrittenText.trimmed(memory.title)
        if !namespace.hasSameBytes(as: memory.namespace) || !title.hasSameBytes(as: memory.title),
            try self.memory(namespace: namespace, title: title) == nil
        {
            memory.namespace = namespace
            memory.title = title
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
