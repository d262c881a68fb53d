import JSON

/// Checks that every memory of the title workload that was acknowledged, and not deleted or overwritten, is in every
/// store at the end. Stores that agree with each other prove nothing here.
///
/// A namespace that was written only through Mneme stores must also hold no other memories, and keep each id and title.
/// Four scenarios in docs/reference/federation.md are exempt, because a v0.6.3 node determines their outcome:
///
/// - S5: a v0.6.3 node that re-fetched an archived row may store the next memory with that title under the old id.
/// - S7: a memory that was restored and then archived again may be live. One that a v0.6.3 node renamed and restored
///   may
///   have an earlier text, from the archive of the other node.
/// - S30, S31: if a push from a v0.6.3 node in the namespace was not confirmed, a memory may be lost if that node
///   renamed it or stored it under an id that it had deleted.
public enum TitleChecker {
    /// The function of a write. The input is `TitleWrite.json`, and the output has the memory's id and the
    /// `TitleWrite.Outcome`.
    public static let writeFunction = "title-write"
    /// The function of a final read. The input is the name of a store, and the output is its live memories.
    public static let listFunction = "final"

    /// Checks the writes in a history against the final reads in the same history.
    public static func check(_ calls: [Call]) -> CheckResult {
        var stores: [String: [TitleRow]] = [:]
        for call in calls where call.function == listFunction && call.outcome == .ok {
            stores[call.input.stringValue ?? ""] = call.output.arrayValue?.map(TitleRow.init)
        }
        return check(writes(in: calls), finalState: stores)
    }

    /// Extracts the title writes from a history, with their outcomes and memory ids.
    public static func writes(in calls: [Call]) -> [TitleWrite] {
        calls.filter { $0.function == writeFunction }.compactMap { call in
            guard let kind = call.input["kind"]?.stringValue.flatMap(TitleWrite.Kind.init) else { return nil }
            var write = TitleWrite(kind: kind, store: call.node ?? "", row: TitleRow(call.input["row"] ?? .null))
            if call.outcome == .fail { write.outcome = .refused }
            if call.outcome == .ok {
                write.outcome = call.output["outcome"]?.stringValue.flatMap(TitleWrite.Outcome.init) ?? .unknown
                write.row.id = call.output["id"]?.stringValue ?? ""
            }
            return write
        }
    }

    /// Checks writes against the given final states.
    /// - Parameter stores: the live memories of each store, keyed by the store's name.
    public static func check(_ writes: [TitleWrite], finalState stores: [String: [TitleRow]]) -> CheckResult {
        var result = CheckResult("titles")
        for name in MeshChecker.mnemeStores + MeshChecker.legacyStores where stores[name] == nil {
            result.markUnknown("the memories of \(name) could not be read")
        }
        let held = stores.mapValues { Dictionary(grouping: $0, by: \.namespace) }
        let changes = writes.filter { $0.kind != .export && $0.kind != .move && $0.outcome != .refused }
        var (required, exempt) = (0, 0)
        for (namespace, writes) in Dictionary(grouping: changes, by: \.row.namespace).sorted(by: { $0.key < $1.key }) {
            let history = TitleHistory(writes)
            for (store, rows) in held.sorted(by: { $0.key < $1.key }) {
                let rows = rows[namespace] ?? []
                let expected = history.required
                required += expected.count
                exempt += history.live.count - expected.count
                for problem in history.problems(of: rows, in: store, expected: expected) {
                    result.addViolation("\(store) \(problem); it has \(rows). The writes were:\n\(history.text)")
                }
            }
        }
        result.addStatistic("writes", changes.count)
        result.addStatistic("required", required)
        result.addStatistic("exempt", exempt)
        result.requireAny(required, "memory that had to survive")
        return result
    }
}

/// The writes to one namespace, in order.
private struct TitleHistory {
    private let writes: [TitleWrite]
    let live: [TitleRow]

    init(_ writes: [TitleWrite]) {
        self.writes = writes
        live = writes.reduce(into: TitleLedger()) { $0.apply($1) }.live
    }

    var text: String { writes.map { "  \($0.store) \($0.kind) \($0.row) (\($0.outcome))" }.joined(separator: "\n") }

    var required: [TitleRow] {
        let open = writes.filter { $0.outcome == .unknown }.map(\.row)
        let atLegacy = writes.filter { MeshChecker.legacyStores.contains($0.store) }
        let lossy = Set(atLegacy.filter { $0.outcome != .replicated }.map(\.store))
        let restored = Set(atLegacy.filter { $0.kind == .restore }.map(\.row.id))
        let atRisk = atLegacy.filter { write in
            write.kind == .rename && restored.contains(write.row.id)
                || (write.kind == .rename || write.kind == .delete) && lossy.contains(write.store)
        }
        return live.filter { row in
            !atRisk.contains { $0.row.id == row.id } && !open.contains { $0.id == row.id || $0.title == row.title }
        }
    }

    func problems(of shown: [TitleRow], in store: String, expected: [TitleRow]) -> [String] {
        let lost = expected.filter { row in !shown.contains { $0.text == row.text } }
        guard lost.isEmpty else { return lost.map { "has lost \($0)" } }
        let isExact = writes.allSatisfy { $0.outcome != .unknown && MeshChecker.mnemeStores.contains($0.store) }
        let restored = Set(writes.filter { $0.kind == .restore }.map(\.row.id))
        let archived = Set(writes.filter { $0.kind == .archive }.map(\.row.id))
        let named = shown.map { row -> TitleRow in
            guard MeshChecker.legacyStores.contains(store), archived.contains(row.id) else { return row }
            return live.first { $0.title == row.title && $0.text == row.text } ?? row
        }
        let rows = named.filter { row in !restored.contains(row.id) || live.contains { $0.id == row.id } }
        return isExact && Set(rows) != Set(live) ? ["should have exactly \(live)"] : []
    }
}
