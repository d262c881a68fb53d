import JSON

/// Generates the requests of one client that stores, edits, renames, swaps, deletes, archives, restores and imports a
/// few titles in one namespace.
///
/// It sends one request at a time, so the last text of every memory is known. The harness and the mesh simulator both
/// drive it.
public struct TitleScenario: Sendable {
    private static let titles = ["blue", "green", "red"]
    /// The temporary title of a memory during a swap.
    private static let spareTitle = "spare"

    private let namespace: String
    private let stores: [String]
    private var store: String
    private var remaining: Int
    private var planned: [TitleWrite] = []
    private var ledger = TitleLedger()
    private var exports: [JSONValue] = []
    private var textCount = 0

    /// Creates a scenario for one client in an empty namespace.
    /// - Parameters:
    ///   - stores: the stores that the client may use. It starts at the first.
    ///   - length: the number of actions, some of which take several requests.
    public init(namespace: String, stores: [String], length: Int) {
        self.namespace = namespace
        self.stores = stores
        store = stores.first ?? ""
        remaining = length
    }

    /// Returns the next request to send, or nil when the scenario is finished.
    public mutating func next(using random: inout some RandomNumberGenerator) -> TitleWrite? {
        while planned.isEmpty, remaining > 0 {
            planned = plan(using: &random)
            if !planned.isEmpty { remaining -= 1 }
        }
        return planned.isEmpty ? nil : planned.removeFirst()
    }

    /// Updates the expected state with the outcome of a request. An indeterminate write ends the scenario.
    public mutating func record(_ write: TitleWrite) {
        ledger.apply(write)
        switch (write.outcome, write.kind) {
        case (.unknown, .move), (.unknown, .export), (.refused, _): planned = []
        case (.unknown, _):
            // The write may still take effect at any time, so the expected state is no longer known.
            planned = []
            remaining = 0
        case (_, .export):
            if let memory = write.document["memory"], TitleRow(memory) == write.row { exports.append(memory) }
        case (_, .move):
            let shown = (write.document["memories"]?.arrayValue ?? []).map(TitleRow.init)
            if Set(shown) == Set(ledger.live) { store = write.store }
        default: break
        }
    }

    /// Returns the requests of one random action, or an empty array if that action is currently impossible.
    private mutating func plan(using random: inout some RandomNumberGenerator) -> [TitleWrite] {
        let memory = ledger.live.randomElement(using: &random)
        let free = Self.titles.filter { title in !ledger.live.contains { $0.title == title } }
        switch (Int.random(in: 0..<16, using: &random), memory) {
        case (0..<3, _): return [storing(Self.titles[Int.random(in: Self.titles.indices, using: &random)])]
        case (3..<5, var row?):
            row.text = freshText()
            return [write(.edit, row)]
        case (5..<7, let row?):
            guard let title = free.randomElement(using: &random) else { return [] }
            return [renaming(row, to: title)] + (Bool.random(using: &random) ? [storing(row.title)] : [])
        case (7, let first?):
            guard let second = ledger.live.first(where: { $0.id != first.id }) else { return [] }
            return [
                renaming(first, to: Self.spareTitle), renaming(second, to: first.title),
                renaming(first, to: second.title),
            ]
        case (8..<10, let row?): return [write(.delete, row), storing(row.title)]
        case (10, let row?): return [write(.export, row), write(.delete, row)]
        case (11, let row?): return [write(.archive, row)]
        case (12, _): return ledger.archived.filter { free.contains($0.title) }.suffix(1).map { write(.restore, $0) }
        case (13, _): return importing(free)
        case (14, let row?): return [write(.export, row)]
        case (15, _):
            var move = write(.move, TitleRow(namespace: namespace, id: "", title: "", text: ""))
            move.store = stores.randomElement(using: &random) ?? store
            return [move]
        default: return []
        }
    }

    /// Imports a row that was exported and then deleted. Skipped on a v0.6.3 node, which does not push imports to its
    /// peers.
    private func importing(_ free: [String]) -> [TitleWrite] {
        guard !MeshChecker.legacyStores.contains(store) else { return [] }
        let known = Set((ledger.live + ledger.archived).map(\.id))
        let candidates = exports.filter { !known.contains(TitleRow($0).id) && free.contains(TitleRow($0).title) }
        return candidates.suffix(1).map { document in
            var request = write(.import, TitleRow(document))
            request.document = document
            return request
        }
    }

    private mutating func storing(_ title: String) -> TitleWrite {
        write(.store, TitleRow(namespace: namespace, id: "", title: title, text: freshText()))
    }

    private func renaming(_ row: TitleRow, to title: String) -> TitleWrite {
        var renamed = row
        renamed.title = title
        return write(.rename, renamed)
    }

    private func write(_ kind: TitleWrite.Kind, _ row: TitleRow) -> TitleWrite {
        TitleWrite(kind: kind, store: store, row: row)
    }

    private mutating func freshText() -> String {
        textCount += 1
        return "\(namespace)-\(textCount)"
    }
}
