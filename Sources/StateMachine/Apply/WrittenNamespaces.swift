/// The namespaces whose memories a sequence of log entries has written.
///
/// A command or a table that is not listed here counts as a write to all namespaces. Names are compared by Unicode
/// canonical equivalence, so a write to one spelling covers the others.
package struct WrittenNamespaces {
    /// The tables that a recall does not read, and those whose rows the listed commands write only with their memory.
    private static let confinedTables = Set(
        [
            Table.changes, .changesRemoved, .entryCredentials, .sessions, .versionOwners, .explicitExpiries,
            .removedIDNamespaces, .nameKeys, .vectors, .passages,
        ].map(\.number))

    private var includesAll = false
    private var names: Set<String> = []
    /// The proper ancestors of `names`.
    private var ancestors: Set<String> = []

    package init() {}

    mutating func add(namespace: String) {
        guard !includesAll, names.insert(namespace).inserted else { return }
        let bytes = namespace.utf8
        for slash in bytes.indices where bytes[slash] == UInt8(ascii: "/") {
            ancestors.insert(String(decoding: bytes[..<slash], as: UTF8.self))
        }
    }

    mutating func add(command: Command) {
        switch command {
        case .store, .remember, .update, .touch, .setRegister: break
        case .governed(let governed):
            if case .store = governed.action { break }
            includesAll = true
        default: includesAll = true
        }
    }

    mutating func add(table: Table) {
        if !includesAll, !Self.confinedTables.contains(table.number) { includesAll = true }
    }

    package mutating func formUnion(_ other: WrittenNamespaces) {
        includesAll = includesAll || other.includesAll
        names.formUnion(other.names)
        ancestors.formUnion(other.ancestors)
    }

    package func overlaps(_ ranges: [NamespaceRange]) -> Bool {
        includesAll || ranges.contains { names.contains($0.root) || $0.isSubtree && ancestors.contains($0.root) }
    }
}
