import JSON

/// Judges whether stores that federate hold the same once they had time to tell each other.
///
/// A mesh is seen as a set of facts, such as `memory t17`, and each store says at the end what each fact is there.
/// All facts
/// of one thing (`t17`) are changed through one store, one after the other, so that what they should be is known;
/// only the
/// memories of things that begin with `s` are changed through every store at once.
///
/// What may differ, and why:
///
/// 1. **A link that was removed or given an end, and the names of an entity**, are told in lists that v0.6.3 passes
///    over: its nodes keep the link as it was made, and know no names.
/// 2. **v0.6.3 tells a change twice at most, and repairs memories only.** Its nodes here wait for all stores, so
///    their answer says whether everybody heard. Once somebody did not, each other store may hold whatever a fact of
///    this thing was at any time; but the text of a memory that is live at its own store arrives everywhere, because
///    it can be read again. What Mneme passes on for others (memories and deletions) its stores have to agree on all
///    the same.
/// 3. **v0.6.3 does not look into its archive when it takes a memory in, or deletes one**: a node of it may have a
///    memory live and archived at once, and keeps the archived copy of one that was deleted after it was restored.
/// 4. **Ids, authors and dates of creation** of a memory that two stores made at once: each keeps its own.
///
/// Anything else that differs is a violation, and so is a fact that its own store lost or that nobody made.
/// A store is never held to what a client does not know to have happened.
public enum MeshJudge {
    public static let cluster = "cluster"
    public static let single = "single"
    public static let formerStores = ["old-1", "old-2"]
    public static let mnemeStores = [cluster, single]
    /// One change: `key` is the fact, `node` the store, the input `[how, value]`; the answer says whether all stores heard.
    public static let changeFunction = "change"
    /// What a store holds: the input is its name, the answer an object of facts.
    public static let lookFunction = "look"
    /// Whatever a Mneme store has in the columns of a memory that clients of this run never ask for.
    public static let rowKind = "row"

    typealias Facts = [String: String]

    public static func judge(_ calls: [Call]) -> Judgement {
        var stores: [String: Facts] = [:]
        for call in calls where call.function == lookFunction && call.outcome == .ok {
            guard let name = call.input.stringValue, let members = call.output.objectValue?.members else { continue }
            stores[name] = Dictionary(members.map { ($0.key, $0.value.stringValue ?? $0.value.text) }) { $1 }
        }
        return judge(calls, finally: stores)
    }

    /// - Parameter stores: what each holds, by name.
    public static func judge(_ calls: [Call], finally stores: [String: [String: String]]) -> Judgement {
        var judgement = Judgement("mesh")
        for name in mnemeStores + formerStores where stores[name] == nil {
            judgement.doubt("nobody knows what \(name) holds")
        }
        let changes = calls.filter { $0.function == changeFunction }.map(MeshChange.init)
        let things = Dictionary(grouping: changes, by: \.thing)
        for (thing, changes) in things.sorted(by: { $0.key < $1.key }) {
            let judge = MeshThing(changes: changes, stores: stores)
            if thing.hasPrefix("s") { judge.judgeShared(&judgement) } else { judge.judgeOwned(&judgement) }
        }
        judgeStrangers(stores, known: Set(changes.map(\.fact)), &judgement)
        judgeRows(stores, &judgement)
        judgement.fact("things", things.count)
        judgement.fact("changes", changes.count { $0.outcome == .ok })
        for name in stores.keys.sorted() { judgement.fact(name, stores[name]?.count ?? 0) }
        judgement.need(changes.count { $0.outcome == .ok }, "change")
        return judgement
    }

    /// What nobody can have made.
    private static func judgeStrangers(_ stores: [String: Facts], known: Set<String>, _ judgement: inout Judgement) {
        for (name, facts) in stores.sorted(by: { $0.key < $1.key }) {
            for (fact, value) in facts.sorted(by: { $0.key < $1.key })
            where !known.contains(fact) && !fact.hasPrefix(rowKind) {
                judgement.violated("\(name) has \(fact) = \(value), which nobody made")
            }
        }
    }

    /// Between Mneme stores the other columns of a memory are the same too.
    private static func judgeRows(_ stores: [String: Facts], _ judgement: inout Judgement) {
        guard let cluster = stores[cluster], let single = stores[single] else { return }
        for (fact, value) in cluster.sorted(by: { $0.key < $1.key }) where fact.hasPrefix(rowKind) {
            // One that only one of them has is judged as a memory.
            guard let other = single[fact], other != value else { continue }
            judgement.violated("\(fact) differs: the cluster has \(value), the single node \(other)")
        }
    }
}

/// One change as its client saw it.
struct MeshChange {
    var call: Call
    var fact: String
    /// What the fact is afterwards; nil: there is none.
    var value: String?
    var how: String
    var store: String
    var outcome: Call.Outcome { call.outcome }
    /// Every other store acknowledged it.
    var isToldToAll: Bool { call.outcome == .ok && call.output.boolValue == true }

    init(_ call: Call) {
        self.call = call
        fact = call.key ?? ""
        store = call.node ?? ""
        how = call.input.arrayValue?.first?.stringValue ?? ""
        value = call.input.arrayValue?.last?.stringValue
    }

    var thing: String { fact.split(separator: " ").last.map(String.init) ?? "" }
    var kind: String { fact.split(separator: " ").first.map(String.init) ?? "" }
}

/// Everything that became of one thing.
private struct MeshThing {
    static let archived = "archived"
    /// Behind the text of a memory that is live and in the archive at once.
    static let andArchived = " and archived"

    /// Ascending by invocation.
    var changes: [MeshChange]
    var stores: [String: MeshJudge.Facts]

    private func isFormer(_ store: String) -> Bool { MeshJudge.formerStores.contains(store) }

    // MARK: changed through one store

    func judgeOwned(_ judgement: inout Judgement) {
        let home = changes[0].store
        for change in changes where change.outcome == .fail && !isFormer(home) {
            guard change.call.error?.hasPrefix("refused") == true else { continue }
            judgement.violated(
                "\(home) refuses to \(change.how) \(change.fact), which it must have\n\(change.call)",
                events: [change.call.invoked])
        }
        for (fact, changes) in Dictionary(grouping: changes, by: \.fact).sorted(by: { $0.key < $1.key }) {
            judge(fact, changes, home, &judgement)
        }
    }

    private func judge(_ fact: String, _ changes: [MeshChange], _ home: String, _ judgement: inout Judgement) {
        guard let own = stores[home] else { return }
        let known = changes.last { $0.outcome == .ok }
        // What is unknown may have happened, or happen still.
        let possible = [known?.value] + changes.filter { $0.outcome == .unknown }.map(\.value)
        let ever = [nil] + changes.filter { $0.outcome != .fail }.map(\.value)
        let isHeard = self.changes.allSatisfy { $0.outcome == .fail || $0.isToldToAll }
        // The text of a live memory can be read again; the rest of what v0.6.3 does is told once.
        let isRepaired = ["memory", "target"].contains(changes[0].kind) && Self.isLive(known?.value)
        let isOpen = isFormer(home) && !isHeard && !isRepaired

        func report(_ store: String, _ expected: [String?]) {
            let values = expected.map { $0 ?? "nothing" }
            let history = changes.map { "  \($0.call)" }.joined(separator: "\n")
            judgement.violated(
                "\(fact) is \(stores[store]?[fact] ?? "nothing") at \(store) and should be "
                    + "\(values.joined(separator: " or ")) (changed through \(home))\n\(history)",
                events: changes.map(\.call.invoked))
        }

        let homeAllows = isOpen ? ever : possible
        let kind = changes[0].kind
        guard allows(own[fact], homeAllows, at: home, kind: kind, isOpen: isOpen) else {
            return report(home, homeAllows)
        }
        // Where its own store holds one of several possible values, the others hold the same.
        let expected = isOpen ? ever : isFormer(home) ? possible : [own[fact]]
        for store in stores.keys.sorted() where store != home {
            if !allows(stores[store]?[fact], expected, at: store, kind: kind, isOpen: isOpen) {
                report(store, expected)
            }
        }
        // Deletions are passed on, so both have it or neither.
        if isOpen, changes.last?.how == "delete", let cluster = stores[MeshJudge.cluster],
            let single = stores[MeshJudge.single], (cluster[fact] == nil) != (single[fact] == nil)
        {
            report(MeshJudge.single, [cluster[fact]])
        }
    }

    private static func isLive(_ value: String?) -> Bool { value != nil && value != archived }

    /// Whether a store may hold a value where it should be one of `expected`.
    private func allows(
        _ value: String?, _ expected: [String?], at store: String, kind: String, isOpen: Bool
    ) -> Bool {
        if expected.contains(value) { return true }
        // Of a request that v0.6.3 told in vain, what it made may be there without it.
        if kind == "request", isOpen, let value {
            if expected.contains("approved: \(value)") { return true }
            // Or beside it, if only the decision was told in vain.
            let (open, isPending) = ("pending: ", value.hasPrefix("pending: "))
            if isPending, expected.contains("approved: \(value.dropFirst(open.count))") { return true }
        }
        guard isFormer(store) else { return false }
        switch kind {
        case "link":
            let made = changes.filter { $0.kind == "link" && $0.how == "link" && $0.outcome != .fail }.map(\.value)
            return made.contains(value)
        case "names": return value == nil
        case "memory", "target":
            guard let value else { return false }
            if value == Self.archived { return expected.contains(nil) && changes.contains { $0.how == "archive" } }
            guard value.hasSuffix(Self.andArchived) else { return false }
            // Where a Mneme store archived it, whoever shows it live is told again.
            return expected.contains(String(value.dropLast(Self.andArchived.count)))
                || isFormer(changes[0].store) && expected.contains(Self.archived)
        default: return false
        }
    }

    // MARK: changed through all stores

    /// The last write wins everywhere: one that no acknowledged write followed. The clocks of one machine agree.
    func judgeShared(_ judgement: inout Judgement) {
        let fact = changes[0].fact
        let done = changes.filter { $0.outcome == .ok }
        let last = changes.filter { change in
            change.outcome != .fail && !done.contains { $0.call.invoked > change.call.completed }
        }
        let expected = last.map(\.value)
        let found = stores.sorted { $0.key < $1.key }.map { (store: $0.key, value: $0.value[fact]) }
        let isPossible = found.allSatisfy { found in
            expected.contains(found.value) || done.isEmpty && found.value == nil
        }
        guard isPossible, Set(found.map(\.value)).count <= 1 else {
            let values = found.map { "\($0.store) has \($0.value ?? "nothing")" }.joined(separator: ", ")
            let history = changes.suffix(8).map { "  \($0.call)" }.joined(separator: "\n")
            return judgement.violated(
                "\(fact) is not the same everywhere, or not what was written last: \(values)\n\(history)",
                events: changes.suffix(8).map(\.call.invoked))
        }
    }
}
