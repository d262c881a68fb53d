/// The namespaces of a `RowDirectory`, numbered from 1.
///
/// A store may have a namespace for each agent, so lookups are binary searches, and a change copies only a small part
/// of the table while a read holds a copy. The number of a removed namespace is used again, so a number is valid only
/// for the copy that it came from.
struct NamespaceTable: Sendable {
    struct Entry: RowValue {
        static let vacant = Entry(number: 0, name: "", hash: 0)
        var isVacant: Bool { number == 0 }

        let number: UInt32
        /// In an unused entry, the number of the next unused one, or 0.
        fileprivate var nextUnused: UInt32 = 0
        let name: String
        /// The name's `hashValue`, which canonically equivalent names share.
        fileprivate let hash: Int
        var rows = 0
        /// The highest row number in the namespace.
        var last: Int64 = 0

        fileprivate var hashOrder: (Int, UInt32) { (hash, number) }
    }

    private var entries = RowChunks<Entry>()
    private var byBytes = SortedNumbers()
    /// Equal hashes are in order of number, so no result depends on the process's hash seed.
    private var byHash = SortedNumbers()
    /// The number of the entry that the next new namespace takes, or 0 if all are in use.
    private var firstUnused: UInt32 = 0
    private(set) var hasOnlyASCIINames = true
    /// Called for each entry that is read. Tests count work with it.
    var onVisit: (@Sendable () -> Void)?

    /// The highest number. Unused entries count too, and have no rows.
    var count: Int { entries.count }

    subscript(number: UInt32) -> Entry {
        get {
            onVisit?()
            return entries[Int64(number)] ?? .vacant
        }
        set { entries.set(Int64(number), newValue) }
    }

    /// Returns the number of the namespace with exactly these bytes.
    func number(of name: String) -> UInt32? { candidates(for: name).first { self[$0].name.hasSameBytes(as: name) } }

    /// Returns the non-empty namespace that is canonically equivalent to `name`, or `name` itself if there is none.
    func name(equivalentTo name: String) -> String {
        // Swift's `==` compares strings by Unicode canonical equivalence.
        let used = candidates(for: name).map { self[$0] }.filter { $0.rows > 0 && $0.name == name }
        return used.contains { $0.name.hasSameBytes(as: name) } ? name : used.first?.name ?? name
    }

    /// Returns the numbers of the namespaces in any of the ranges, ascending and without duplicates.
    func numbers(in ranges: [NamespaceRange]) -> [UInt32] {
        var found = ranges.compactMap { number(of: $0.root) }
        for range in ranges where range.isSubtree {
            // The descendants of a path sort between "path/" and "path0", because "0" follows "/" in ASCII.
            let start = range.root + "/"
            let end = range.root + "0"
            found += byBytes.numbers(after: { precedes($0, start) }, through: { precedes($0, end) })
        }
        found.sort()
        return found.indices.filter { $0 == 0 || found[$0] != found[$0 - 1] }.map { found[$0] }
    }

    /// Returns the namespace's number, and adds the namespace if it is new.
    mutating func add(_ name: String) -> UInt32 {
        if let known = number(of: name) { return known }
        let entry = Entry(number: firstUnused == 0 ? UInt32(count + 1) : firstUnused, name: name, hash: name.hashValue)
        firstUnused = self[entry.number].nextUnused
        self[entry.number] = entry
        if !ComposedText.isASCII(name) { hasOnlyASCIINames = false }
        let other = entryReader()
        byBytes.insert(entry.number) { other($0).name.utf8.lexicographicallyPrecedes(name.utf8) }
        byHash.insert(entry.number) { other($0).hashOrder < entry.hashOrder }
        return entry.number
    }

    /// Removes a namespace that has no rows.
    mutating func remove(_ number: UInt32) {
        removeFromOrders(self[number])
        self[number] = Entry(number: number, nextUnused: firstUnused, name: "", hash: 0)
        firstUnused = number
    }

    private mutating func removeFromOrders(_ entry: Entry) {
        let other = entryReader()
        byBytes.removeLast { !entry.name.utf8.lexicographicallyPrecedes(other($0).name.utf8) }
        byHash.removeLast { other($0).hashOrder <= entry.hashOrder }
    }

    /// Returns a function that reads a copy of the entries, for comparisons while `self` is being changed.
    private func entryReader() -> (UInt32) -> Entry {
        { [entries, onVisit] number in
            onVisit?()
            return entries[Int64(number)] ?? .vacant
        }
    }

    private func candidates(for name: String) -> [UInt32] {
        let hash = name.hashValue
        return byHash.numbers(after: { self[$0].hash < hash }, through: { self[$0].hash <= hash })
    }

    private func precedes(_ number: UInt32, _ name: String) -> Bool {
        self[number].name.utf8.lexicographicallyPrecedes(name.utf8)
    }
}
