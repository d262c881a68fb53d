import VectorIndex

/// The conditions of a recall that can be checked against `RowDirectory`, cheaply enough to test every candidate.
///
/// The filter may pass extra rows, but must never reject a row that the same conditions accept in SQL.
/// Building it reads only the namespaces that the query and the key name.
struct RowFilter {
    /// The numbers of the namespaces in which rows may pass, ascending; nil for all namespaces.
    private(set) var namespaces: [UInt32]?
    /// `namespaces` as flags indexed by number, up to the highest of them.
    private var isListed: [Bool]?
    /// If set, no other row of the reader's snapshot passes, so only these need to be tested.
    var possibleRows: [Int64]?
    /// The vectors of the rows that pass, if `RecallView.preparedForSearches` has listed them.
    var passingSlots: SlotBitmap?
    private var visibleScopes: VisibleScopes?
    private var served: ServedNamespaces?
    private var tier: UInt8?
    private var since: UInt64 = 0
    private var until: UInt64 = .max
    private var now: UInt64 = 0
    private var tagBits: UInt64 = 0
    /// Ranges of `SortableTime`. If there are any, a row must have been created in one of them.
    private var periods: [Range<UInt64>] = []

    /// Whether the filter has any condition other than expiry.
    private(set) var isSelective = false

    init(_ query: RecallQuery, now: String, directory: RowDirectory) {
        self.now = SortableTime.pack(now) ?? 0
        tier = query.tier?.rawValue
        if let text = query.since, let packed = SortableTime.packBound(text) { since = packed }
        if let text = query.until, let packed = SortableTime.packBound(text) { until = packed }
        for tag in query.tags { tagBits |= RowDirectory.tagBits(tag) }
        visibleScopes = query.asAgent.map { VisibleScopes(from: $0, directory.namespaces) }
        isSelective = tier != nil || since > 0 || until < .max || tagBits != 0 || visibleScopes != nil
        if let shown = directory.shownRows, shown.count <= StoreReader.Reach.rowsMax {
            possibleRows = shown
            isSelective = true
        }
        if let fleet = query.hidingFleet {
            served = ServedNamespaces(fleet, directory.namespaces)
            isSelective = true
        }
        if let ranges = Self.readableRanges(of: query) { confine(to: ranges, directory) }
    }

    /// Creates a filter that passes all rows of the given namespaces.
    init(_ namespaces: NamespaceSet, directory: RowDirectory) { confine(to: namespaces.ranges, directory) }

    /// Creates a filter that passes all rows of the namespaces that a list may have.
    init(_ query: ListQuery, readable: NamespaceSet?, directory: RowDirectory) {
        let stored = query.namespace.map(directory.namespaces.name(equivalentTo:))
        let named = stored.map { [NamespaceRange(root: $0, isSubtree: query.reachesSubtree)] }
        if let ranges = NamespaceRange.intersection(named, readable?.ranges) { confine(to: ranges, directory) }
    }

    private mutating func confine(to ranges: [NamespaceRange], _ directory: RowDirectory) {
        let numbers = directory.namespaces.numbers(in: ranges)
        var flags = [Bool](repeating: false, count: Int(numbers.last ?? 0) + 1)
        for number in numbers { flags[Int(number)] = true }
        namespaces = numbers
        isListed = flags
        isSelective = true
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
        if let isListed, Int(row.namespace) >= isListed.count || !isListed[Int(row.namespace)] { return false }
        if let served, !served.includes(row) { return false }
        return visibleScopes?.includes(row) ?? true
    }

    /// Returns the total number of rows in the filter's namespaces, or nil if it does not restrict namespaces.
    func namespaceRows(_ directory: RowDirectory) -> Int? {
        namespaces.map { $0.reduce(0) { $0 + directory.namespaces[$1].rows } }
    }

    /// Returns the namespaces that a query names and its key may read, or nil for all.
    static func readableRanges(of query: RecallQuery) -> [NamespaceRange]? {
        NamespaceRange.intersection(ranges(of: query), query.namespaces?.ranges)
    }

    /// Returns the namespaces that a query names, or nil for all.
    static func ranges(of query: RecallQuery) -> [NamespaceRange]? {
        guard let namespace = query.namespace else { return nil }
        switch query.reach {
        case .ancestors where NamespacePath.isHierarchical(namespace):
            return NamespacePath.ancestors(namespace).map { NamespaceRange(root: $0) }
        case .ancestors, .exact: return [NamespaceRange(root: namespace)]
        case .project: return NamespaceRange.visible(fromProject: namespace, shared: query.shared)
        case .subtree: return [NamespaceRange(root: namespace, isSubtree: true)]
        }
    }
}

/// Applies `Visibility` to packed rows. Any namespace may hold a visible row, so a namespace's name is examined only
/// when one of its shared rows is tested, and then only once.
private final class VisibleScopes {
    private static let privateScope = RowScope.number("private")
    private static let collectiveScope = RowScope.number("collective")

    private let visibility: Visibility
    private let table: NamespaceTable
    private let own: UInt32?
    /// The results of `Visibility.scopes` by namespace number. They are never 0, which marks those not yet computed.
    private var masks: [UInt8]

    init(from viewingNamespace: String, _ table: NamespaceTable) {
        visibility = Visibility(from: viewingNamespace)
        self.table = table
        own = table.number(of: viewingNamespace)
        masks = [UInt8](repeating: 0, count: table.count + 1)
    }

    func includes(_ row: RowDirectory.Packed) -> Bool {
        if row.scope == Self.privateScope { return row.namespace == own }
        if row.scope == Self.collectiveScope { return true }
        let number = Int(row.namespace)
        guard number < masks.count else { return false }
        if masks[number] == 0 { masks[number] = visibility.scopes(in: table[row.namespace].name) }
        return masks[number] & (1 << row.scope) != 0
    }
}
