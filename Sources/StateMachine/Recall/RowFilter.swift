/// The conditions of a recall that can be checked against `RowDirectory`, cheaply enough to test every candidate.
///
/// The filter may pass extra rows, but must never reject a row that the same conditions accept in SQL.
struct RowFilter {
    /// For each namespace, a mask of the scopes that pass; nil if all rows pass.
    private var scopesByNamespace: [UInt8]?
    private var tier: UInt8?
    private var since: UInt64 = 0
    private var until: UInt64 = .max
    private var now: UInt64 = 0
    private var tagBits: UInt64 = 0
    /// Ranges of `SortableTime`. If there are any, a row must have been created in one of them.
    private var periods: [Range<UInt64>] = []
    private static let everyScope: UInt8 = .max

    /// Whether the filter has any condition other than expiry.
    private(set) var isSelective = false

    init(_ query: RecallQuery, now: String, directory: RowDirectory) {
        self.now = SortableTime.pack(now) ?? 0
        tier = query.tier?.rawValue
        if let text = query.since, let packed = SortableTime.packBound(text) { since = packed }
        if let text = query.until, let packed = SortableTime.packBound(text) { until = packed }
        for tag in query.tags { tagBits |= RowDirectory.tagBits(tag) }
        isSelective = tier != nil || since > 0 || until < .max || tagBits != 0
        restrictNamespaces(query, directory)
        if let viewingNamespace = query.asAgent { restrictScopes(viewingNamespace, directory) }
        if let namespaces = query.namespaces { confine(to: namespaces, directory) }
    }

    /// Creates a filter that passes all rows of the given namespaces.
    init(_ namespaces: NamespaceSet, directory: RowDirectory) { confine(to: namespaces, directory) }

    private mutating func confine(to namespaces: NamespaceSet, _ directory: RowDirectory) {
        isSelective = true
        var scopes = scopesByNamespace ?? [UInt8](repeating: Self.everyScope, count: directory.namespaces.count)
        for (namespaceIndex, info) in directory.namespaces.enumerated()
        where scopes[namespaceIndex] != 0 && !namespaces.contains(info.name) { scopes[namespaceIndex] = 0 }
        scopesByNamespace = scopes
    }

    /// Returns a filter that also requires a row to have been created in one of these ranges of local days since 1970.
    func created(in days: [ClosedRange<Int>], utcOffsetMinutes: Int = 0) -> RowFilter {
        func start(_ day: Int) -> UInt64 { SortableTime.start(ofDay: day, utcOffsetMinutes: utcOffsetMinutes) }
        var filter = self
        filter.isSelective = true
        filter.periods = days.map { start($0.lowerBound)..<start($0.upperBound + 1) }
        return filter
    }

    func passes(_ row: RowDirectory.Packed) -> Bool {
        guard row.expires >= now, row.tagBits & tagBits == tagBits else { return false }
        if row.created != RowDirectory.unknown, row.created < since || row.created > until { return false }
        if !periods.isEmpty, !periods.contains(where: { $0.contains(row.created) }) { return false }
        if let tier, tier != row.tier { return false }
        guard let scopesByNamespace else { return true }
        let namespaceIndex = Int(row.namespace) - 1
        return namespaceIndex < scopesByNamespace.count && scopesByNamespace[namespaceIndex] & (1 << row.scope) != 0
    }

    /// The numbers of the namespaces in which rows may pass, or nil for all namespaces.
    var namespaces: [UInt32]? {
        scopesByNamespace.map { scopes in scopes.indices.filter { scopes[$0] != 0 }.map { UInt32($0 + 1) } }
    }

    /// Returns the total number of rows in the filter's namespaces, or nil if it does not restrict namespaces.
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
        case .project:
            for name in NamespacePath.visible(fromProject: namespace) { allow(name) }
        case .subtree:
            allow(namespace)
            let prefix = Array((namespace + "/").utf8)
            for (namespaceIndex, info) in directory.namespaces.enumerated() where info.name.utf8.starts(with: prefix) {
                scopes[namespaceIndex] = Self.everyScope
            }
        }
        scopesByNamespace = scopes
    }

    private mutating func restrictScopes(_ viewingNamespace: String, _ directory: RowDirectory) {
        isSelective = true
        let visibility = Visibility(from: viewingNamespace)
        var scopes = scopesByNamespace ?? [UInt8](repeating: Self.everyScope, count: directory.namespaces.count)
        for (namespaceIndex, info) in directory.namespaces.enumerated() where scopes[namespaceIndex] != 0 {
            scopes[namespaceIndex] &= visibility.scopes(in: info.name)
        }
        scopesByNamespace = scopes
    }
}
