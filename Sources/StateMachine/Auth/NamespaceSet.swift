/// The namespaces in which a key has some right. Wherever a set is optional, nil stands for all namespaces.
public struct NamespaceSet: Hashable, Sendable {
    private struct Place: Hashable, Sendable {
        var bytes: [UInt8]
        var isSubtree: Bool
    }

    /// The names as bytes, because a recall asks about every namespace of the store.
    private var places: [Place] = []
    private(set) var names: [String] = []
    /// All that lies below these belongs to the set.
    fileprivate var roots: [String] = []

    init?(_ access: Access, by grants: [Grant]) {
        for grant in grants where grant.roles.implied.contains(access) {
            if grant.pattern == Grant.everywhere { return nil }
            // The store keeps a namespace as it was first typed, with its accents composed or not.
            let spellings = ComposedText.variants(of: grant.root)
            names += spellings
            for name in spellings { places.append(Place(bytes: Array(name.utf8), isSubtree: grant.isSubtree)) }
            if grant.isSubtree { roots += spellings }
        }
    }

    public var isEmpty: Bool { names.isEmpty }

    public func contains(_ namespace: String) -> Bool {
        var text = namespace
        return text.withUTF8 { (name) -> Bool in
            for place in places where name.count >= place.bytes.count {
                let end = place.bytes.count
                let isBelow = place.isSubtree && name.count > end && name[end] == UInt8(ascii: "/")
                if isBelow || name.count == end, name.starts(with: place.bytes) { return true }
            }
            return false
        }
    }
}

extension NamespaceSet {
    /// `contains` as SQL, with a `?` for each of `bounds`.
    func condition(on column: String) -> String {
        var choices: [String] = names.map { _ in "\(column) = ?" }
        for _ in roots { choices.append("(\(column) >= ? AND \(column) < ?)") }
        return choices.isEmpty ? "0" : "(\(choices.joined(separator: " OR ")))"
    }

    var bounds: [String] {
        var texts = names
        for root in roots { texts += [root + "/", root + "0"] }
        return texts
    }

    /// A query of its own has no order to keep, so SQLite answers it from the index of namespaces.
    func selecting(_ column: String, from table: String) -> String {
        "SELECT \(column) FROM \(table) WHERE \(condition(on: "namespace"))"
    }
}

extension QueryParts {
    mutating func require(_ column: String, within set: NamespaceSet?) {
        guard let set else { return }
        // The plus keeps SQLite from choosing an index for this, so a query has the same plan for every key.
        require(set.condition(on: "+" + column), with: set.bounds.map { .text($0) })
    }
}

extension StoreReader {
    /// The same state, in which only these namespaces exist.
    /// - Parameter agentID: the agent of the key.
    public func confined(to namespaces: NamespaceSet?, agentID: String? = nil) -> StoreReader {
        var reader = self
        reader.agentID = agentID
        reader.namespaces = namespaces
        return reader
    }

    public func reaches(_ namespace: String) -> Bool { namespaces?.contains(namespace) ?? true }

    /// Sorting this many rows takes a few milliseconds.
    private static let fewRowsMax: Int64 = 5_000

    /// Names the rows within reach if they are few, so that a query need not pass over everybody else's.
    /// - Returns: what it then has to select from.
    func fewMemories(_ parts: inout QueryParts) throws(StoreError) -> String? {
        guard let namespaces else { return nil }
        let own = namespaces.selecting("row", from: "memories")
        let bounds: [QueryParts.Argument] = namespaces.bounds.map { .text($0) }
        // Rows that are a large part of the store are soon found in any order.
        let limit = min(Self.fewRowsMax, rowsEver / 20)
        let statement = try database.statement("SELECT count(*) FROM (\(own) LIMIT ?)")
        guard let count = try rows(statement, bounds + [.integer(limit)]).first, count < limit else { return nil }
        parts.require("memories.row IN (\(own))", with: bounds)
        return "memories NOT INDEXED"
    }

    /// What is left of a change for this reader; nil when it happened out of its reach.
    public func confined(_ change: Change) throws(StoreError) -> Change? {
        guard namespaces != nil else { return change }
        func isLive(_ id: String?) throws(StoreError) -> Bool {
            try memory(id: id ?? "").map { reaches($0.namespace) } ?? false
        }
        var seen = change
        switch change.kind {
        case .stored, .restored, .deleted, .archived, .expired, .queued, .voted, .decided:
            if let before = change.before, !reaches(before.namespace) { seen.before = nil }
            // A memory that was moved away has changed the namespace that it left.
            if change.other.map(reaches) != true { seen.other = seen.before?.namespace }
            return seen.other == nil ? nil : seen
        case .linked, .unlinked, .invalidated:
            guard try isLive(change.id), try isLive(change.other) else { return nil }
            return change
        case .aliased: return try isLive(change.id) ? change : nil
        case .standardSet, .standardCleared:
            if try !isLive(change.other) { seen.other = nil }
            return reaches(change.id) ? seen : nil
        case .purged, .key, .signer: return nil
        }
    }

    /// The number of rows within reach that match, counted up to a limit.
    func rowsInReach(
        matching words: String, _ directory: RowDirectory, _ filter: RowFilter, limit: Int
    ) throws(StoreError) -> Int {
        let statement = try database.statement(
            "SELECT count(*) FROM (SELECT 1 FROM memories_fts WHERE memories_fts MATCH ? AND row_passes(rowid) LIMIT ?)"
        )
        return try database.rowTest.with({ directory.packed($0).map(filter.passes) ?? false }) {
            () throws(StoreError) in
            Int(try rows(statement, [.text(words), .integer(Int64(limit))]).first ?? 0)
        }
    }
}
