// Hides the rows that a shard has but does not own. They exist only around a move, and after a restore, so at all other
// times reads are the same as outside a fleet.

/// Applies a shard's ownership to packed rows. A namespace's name is examined only when one of its rows is tested, and
/// then only once.
final class ServedNamespaces {
    private let fleet: FleetState
    private let table: NamespaceTable
    private var known: [UInt32: Bool] = [:]

    init(_ fleet: FleetState, _ table: NamespaceTable) {
        self.fleet = fleet
        self.table = table
    }

    func includes(_ row: RowDirectory.Packed) -> Bool {
        if let isServed = known[row.namespace] { return isServed }
        let isServed = fleet.owns(table[row.namespace].name)
        known[row.namespace] = isServed
        return isServed
    }
}

extension StoreReader {
    /// The fleet's state if this snapshot may have rows to hide, and otherwise nil.
    var hidingFleet: FleetState? { fleet?.hidesRows == true ? fleet : nil }

    /// Whether the rows of a namespace must be hidden, because another shard owns it.
    public func hides(_ namespace: String) -> Bool { hidingFleet?.owns(namespace) == false }

    /// Whether the versions of a memory must be hidden, because it is still arriving or has left.
    func hidesHistory(of id: String) throws(StoreError) -> Bool {
        guard let fleet = hidingFleet else { return false }
        if let live = try memory(id: id) { return hides(live.namespace) }
        // Versions arrive oldest first, so the last one here need not be in the moving subtree.
        let sql = "SELECT 1 FROM staged_items WHERE id = ?1 AND +kind <= \(ItemKind.deleted.rawValue)"
        if fleet.move?.phase != .active, try database.row(sql, [.text(id)], { _ in true }) != nil { return true }
        if let archived = try archivedMemory(id: id) { return hides(archived.namespace) }
        return try database.lastWrite(of: id)?.namespace.map(hides) ?? false
    }

    func hides(_ record: StoredRecord) -> Bool { hidingFleet?.owns(record.space.namespace) == false }

    /// Returns the part of a selection that this reader may see, as sorted ranges that do not overlap.
    func visibleRanges(of selection: RecordSelection) throws(StoreError) -> [RecordRange] {
        let granted = selection.ranges(within: namespaces)
        guard let fleet = hidingFleet else { return granted }
        var gaps = try hiddenSpaces(in: selection, fleet)[...]
        var visible: [RecordRange] = []
        for var rest in granted {
            while let gap = gaps.first, gap.lower.lexicographicallyPrecedes(rest.upper) {
                var before = rest
                before.upper = gap.lower
                visible.append(before)
                rest.lower = greater(rest.lower, gap.upper)
                guard gap.upper.lexicographicallyPrecedes(rest.upper) else { break }
                gaps.removeFirst()
            }
            visible.append(rest)
        }
        return visible.filter { $0.lower.lexicographicallyPrecedes($0.upper) }
    }

    /// Returns the runs of consecutive spaces that another shard owns. Buckets are not ranges of names, so each space
    /// of the moving subtree is examined.
    private func hiddenSpaces(in selection: RecordSelection, _ fleet: FleetState) throws(StoreError) -> [RecordRange] {
        // A name with other characters has more spellings than a set of namespaces lists.
        let prefix = fleet.move.flatMap { ComposedText.isASCII($0.subtree.prefix) ? $0.subtree.prefix : nil }
        var runs: [RecordRange] = []
        for range in selection.ranges(within: NamespaceSet(subtree: fleet.hasStrayRows ? nil : prefix)) {
            var isInRun = false
            let sql = "SELECT path FROM record_spaces WHERE path >= ?1 AND path < ?2 ORDER BY path"
            try database.scan(sql, [.blob(range.lower), .blob(range.upper)]) { row in
                let space = RecordSpace(path: row.blob(0))
                let isHidden = !fleet.owns(space.namespace)
                let own = RecordRange(space, isPrefix: false)
                if isHidden, isInRun { runs[runs.count - 1].upper = own.upper } else if isHidden { runs.append(own) }
                isInRun = isHidden
                return true
            }
        }
        return runs
    }
}
