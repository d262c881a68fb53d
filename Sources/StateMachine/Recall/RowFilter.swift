/// The conditions of a recall, as far as the directory knows them: cheap enough to be asked about every candidate.
///
/// The filter may pass too many rows, but must never keep back one that the same conditions in SQL let pass.
struct RowFilter {
    /// By number of the namespace: bits of the scopes that pass. nil: all.
    private var scopesByNamespace: [UInt8]?
    private var tier: UInt8?
    private var since: UInt64 = 0
    private var until: UInt64 = .max
    private var now: UInt64 = 0
    private var tagBits: UInt64 = 0
    /// Of `SortableTime`. If there are any, a row must have been made in one of them.
    private var periods: [Range<UInt64>] = []
    private static let everyScope: UInt8 = .max

    /// Whether anything but expiry is asked for.
    private(set) var isSelective = false

    init(_ query: RecallQuery, now: String, directory: RowDirectory) {
        self.now = SortableTime.pack(now) ?? 0
        tier = query.tier?.rawValue
        if let text = query.since, let packed = SortableTime.packBound(text) { since = packed }
        if let text = query.until, let packed = SortableTime.packBound(text) { until = packed }
        for tag in query.tags { tagBits |= RowDirectory.tagBits(tag) }
        isSelective = tier != nil || since > 0 || until < .max || tagBits != 0
        restrictNamespaces(query, directory)
        if let position = query.asAgent { restrictScopes(position, directory) }
        if let namespaces = query.namespaces { confine(to: namespaces, directory) }
    }

    /// All rows of some namespaces.
    init(_ namespaces: NamespaceSet, directory: RowDirectory) { confine(to: namespaces, directory) }

    private mutating func confine(to namespaces: NamespaceSet, _ directory: RowDirectory) {
        isSelective = true
        var scopes = scopesByNamespace ?? [UInt8](repeating: Self.everyScope, count: directory.namespaces.count)
        for (place, facts) in directory.namespaces.enumerated()
        where scopes[place] != 0 && !namespaces.contains(facts.name) { scopes[place] = 0 }
        scopesByNamespace = scopes
    }

    /// Lets only those of its rows pass that were made on one of these days since 1970.
    func made(in days: [ClosedRange<Int>]) -> RowFilter {
        var filter = self
        filter.isSelective = true
        filter.periods = days.map {
            CalendarDate(number: $0.lowerBound).packed..<CalendarDate(number: $0.upperBound + 1).packed
        }
        return filter
    }

    func passes(_ row: RowDirectory.Packed) -> Bool {
        guard row.expires >= now, row.tagBits & tagBits == tagBits else { return false }
        if row.created != RowDirectory.unknown, row.created < since || row.created > until { return false }
        if !periods.isEmpty, !periods.contains(where: { $0.contains(row.created) }) { return false }
        if let tier, tier != row.tier { return false }
        guard let scopesByNamespace else { return true }
        let place = Int(row.namespace) - 1
        return place < scopesByNamespace.count && scopesByNamespace[place] & (1 << row.scope) != 0
    }

    /// Numbers of the namespaces of which any row may pass; nil: all.
    var namespaces: [UInt32]? {
        scopesByNamespace.map { scopes in scopes.indices.filter { scopes[$0] != 0 }.map { UInt32($0 + 1) } }
    }

    /// How many rows they hold; nil: all of the directory.
    func namespaceRows(_ directory: RowDirectory) -> Int? {
        namespaces.map { $0.reduce(0) { $0 + directory.namespaces[Int($1) - 1].rows } }
    }

    private mutating func restrictNamespaces(_ query: RecallQuery, _ directory: RowDirectory) {
        guard let namespace = query.namespace else { return }
        isSelective = true
        var scopes = [UInt8](repeating: 0, count: directory.namespaces.count)
        func allow(_ name: String) {
            if let number = directory.number(ofNamespace: name) { scopes[Int(number) - 1] = Self.everyScope }
        }
        switch query.reach {
        case .ancestors where NamespacePath.isHierarchical(namespace):
            for level in NamespacePath.ancestors(namespace) { allow(level) }
        case .ancestors, .exact:
            allow(namespace)
        case .subtree:
            allow(namespace)
            let prefix = Array((namespace + "/").utf8)
            for (place, facts) in directory.namespaces.enumerated() where facts.name.utf8.starts(with: prefix) {
                scopes[place] = Self.everyScope
            }
        }
        scopesByNamespace = scopes
    }

    private mutating func restrictScopes(_ position: String, _ directory: RowDirectory) {
        isSelective = true
        let visibility = Visibility(from: position)
        var scopes = scopesByNamespace ?? [UInt8](repeating: Self.everyScope, count: directory.namespaces.count)
        for (place, facts) in directory.namespaces.enumerated() where scopes[place] != 0 {
            scopes[place] &= visibility.scopes(in: facts.name)
        }
        scopesByNamespace = scopes
    }
}
