import JSON

/// Checks that federated stores converge once they have had time to replicate.
///
/// A mesh is modelled as a set of facts, such as `memory t17`, and each store reports its value for each fact at the
/// end. All facts about one subject (`t17`) are changed sequentially through one store, so their expected values are
/// known. Only the memories of subjects that start with `s` are changed through all stores concurrently.
///
/// The stores may differ in these ways:
///
/// 1. **Removed or ended links, and the names of an entity**, are sent in lists that v0.6.3 ignores. Its nodes keep the
///    link as it was created, and store no names.
/// 2. **v0.6.3 pushes a change at most twice, and repairs only memories.** Here its nodes wait for all stores, so their
///    response shows whether every store received the change. After a missed push, each other store may hold any
///    earlier value of that subject's facts. The text of a memory that is live at its origin must still arrive
///    everywhere, because it can be fetched again. Mneme stores must also agree on the changes that Mneme relays for
///    others (memories and deletions).
/// 3. **v0.6.3 does not check its archive when it receives or deletes a memory.** Its nodes may hold a memory as both
///    live and archived, and keep the archived copy of one that was restored and then deleted.
/// 4. **The id, author and creation date** of a memory that two stores created concurrently: each store keeps its own.
/// 5. **v0.6.3 pushes a restore without the text.** Another v0.6.3 node that missed a change restores its own copy and
///    stamps it with the time of arrival. That earlier text may then win, but it must do so in every store.
/// 6. **That time of arrival can make the row newer than the next archiving.** The memory may then be live again, but
///    in every store, and only with the text that was archived.
/// 7. **v0.6.3 pushes an archiving without its time.** A push that timed out can arrive after the restore, and then
///    archives the memory again in that store.
/// 8. **v0.6.3 cannot rename, so Mneme deletes its row and sends the new one.** An archiving that another v0.6.3 node
///    pushes in between finds nothing, and the memory stays live in that store.
/// 9. **A Mneme store archives an edit that loses to a concurrent one.** Only a store that held it has that copy.
///
/// Any other difference is a violation, as is a fact that its origin store lost or that no client created. A store is
/// never required to reflect a change whose outcome is unknown to the client.
public enum MeshChecker {
    public static let cluster = "cluster"
    public static let single = "single"
    public static let legacyStores = ["old-1", "old-2"]
    public static let mnemeStores = [cluster, single]
    /// The function of a change. `key` is the fact, `node` is the store, and the input is `[how, value]`. The output
    /// says whether all stores received the change.
    public static let changeFunction = "change"
    /// The function that reads a store's final state. The input is the store's name, and the output maps facts to
    /// values.
    public static let lookFunction = "look"
    /// The prefix of the facts that hold a memory's other columns in a Mneme store, which clients of this workload
    /// never set.
    public static let rowKind = "row"

    typealias Facts = [String: String]

    /// Checks the changes in a history against the final states that the same history records.
    public static func check(_ calls: [Call]) -> CheckResult {
        var stores: [String: Facts] = [:]
        for call in calls where call.function == lookFunction && call.outcome == .ok {
            guard let name = call.input.stringValue, let members = call.output.objectValue?.members else { continue }
            stores[name] = Dictionary(members.map { ($0.key, $0.value.stringValue ?? $0.value.text) }) { $1 }
        }
        return check(calls, finalState: stores)
    }

    /// Checks the changes in a history against the given final states.
    /// - Parameter stores: the facts of each store, keyed by the store's name.
    public static func check(_ calls: [Call], finalState stores: [String: [String: String]]) -> CheckResult {
        var result = CheckResult("mesh")
        for name in mnemeStores + legacyStores where stores[name] == nil {
            result.markUnknown("the contents of \(name) are unknown")
        }
        let changes = calls.filter { $0.function == changeFunction }.map(MeshChange.init)
        let subjects = Dictionary(grouping: changes, by: \.subject)
        for (subject, changes) in subjects.sorted(by: { $0.key < $1.key }) {
            let checker = MeshSubject(changes: changes, stores: stores)
            if subject.hasPrefix("s") { checker.checkShared(&result) } else { checker.checkOwned(&result) }
        }
        checkUnexpectedFacts(stores, known: Set(changes.map(\.fact)), &result)
        checkRows(stores, &result)
        result.addStatistic("things", subjects.count)
        result.addStatistic("changes", changes.count { $0.outcome == .ok })
        for name in stores.keys.sorted() { result.addStatistic(name, stores[name]?.count ?? 0) }
        result.requireAny(changes.count { $0.outcome == .ok }, "change")
        return result
    }

    /// Reports facts that no change in the history created.
    private static func checkUnexpectedFacts(_ stores: [String: Facts], known: Set<String>, _ result: inout CheckResult)
    {
        for (name, facts) in stores.sorted(by: { $0.key < $1.key }) {
            for (fact, value) in facts.sorted(by: { $0.key < $1.key })
            where !known.contains(fact) && !fact.hasPrefix(rowKind) {
                result.addViolation("\(name) has \(fact) = \(value), which was never written")
            }
        }
    }

    /// Checks that the Mneme stores also agree on the other columns of each memory.
    private static func checkRows(_ stores: [String: Facts], _ result: inout CheckResult) {
        guard let cluster = stores[cluster], let single = stores[single] else { return }
        for (fact, value) in cluster.sorted(by: { $0.key < $1.key }) where fact.hasPrefix(rowKind) {
            // A row that only one store has is covered by the check of its memory.
            guard let other = single[fact], other != value else { continue }
            result.addViolation("\(fact) differs: the cluster has \(value), the single node \(other)")
        }
    }
}

/// One change to a fact, as its client observed it.
struct MeshChange {
    var call: Call
    var fact: String
    /// The value of the fact after the change; nil if the change removes it.
    var value: String?
    var how: String
    var store: String
    var outcome: Call.Outcome { call.outcome }
    /// Whether every other store acknowledged the change.
    var isFullyReplicated: Bool { call.outcome == .ok && call.output.boolValue == true }

    init(_ call: Call) {
        self.call = call
        fact = call.key ?? ""
        store = call.node ?? ""
        how = call.input.arrayValue?.first?.stringValue ?? ""
        value = call.input.arrayValue?.last?.stringValue
    }

    var subject: String { fact.split(separator: " ").last.map(String.init) ?? "" }
    var kind: String { fact.split(separator: " ").first.map(String.init) ?? "" }
}

/// Checks all changes to one subject against the final state of each store.
private struct MeshSubject {
    static let archived = "archived"
    /// The suffix on the text of a memory that is both live and archived.
    static let andArchived = " and archived"

    /// The changes in invocation order.
    var changes: [MeshChange]
    var stores: [String: MeshChecker.Facts]

    private func isLegacy(_ store: String) -> Bool { MeshChecker.legacyStores.contains(store) }

    // MARK: changed through one store

    func checkOwned(_ result: inout CheckResult) {
        let home = changes[0].store
        for change in changes where change.outcome == .fail && !isLegacy(home) {
            guard change.call.error?.hasPrefix("refused") == true else { continue }
            if change.how == "restore", returnedText(of: change.fact) != nil { continue }
            result.addViolation(
                "\(home) refuses to \(change.how) \(change.fact), which it must have\n\(change.call)",
                events: [change.call.invoked])
        }
        for (fact, changes) in Dictionary(grouping: changes, by: \.fact).sorted(by: { $0.key < $1.key }) {
            checkFact(fact, changes, home, &result)
        }
    }

    private func checkFact(_ fact: String, _ changes: [MeshChange], _ home: String, _ result: inout CheckResult) {
        guard let own = stores[home] else { return }
        let known = changes.last { $0.outcome == .ok }
        // An indeterminate change may have taken effect, or may still do so.
        var possible = [known?.value] + changes.filter { $0.outcome == .unknown }.map(\.value)
        if isLegacy(home), let text = own[fact]?.replacing(Self.andArchived, with: ""), !possible.contains(text),
            Self.mayBeRestored(text, by: changes.filter { $0.outcome != .fail })
        {
            possible = [text]
        }
        if let text = returnedText(of: fact) { possible = [text] }
        let ever = [nil] + changes.filter { $0.outcome != .fail }.map(\.value)
        let isReplicated = self.changes.allSatisfy { $0.outcome == .fail || $0.isFullyReplicated }
        // The text of a live memory can be fetched again. v0.6.3 never repairs any other missed change.
        let isRepaired = ["memory", "target"].contains(changes[0].kind) && Self.isLive(known?.value)
        let isOpen = isLegacy(home) && !isReplicated && !isRepaired

        func report(_ store: String, _ expected: [String?]) {
            let values = expected.map { $0 ?? "nothing" }
            let history = changes.map { "  \($0.call)" }.joined(separator: "\n")
            result.addViolation(
                "\(fact) is \(stores[store]?[fact] ?? "nothing") at \(store) and should be "
                    + "\(values.joined(separator: " or ")) (changed through \(home))\n\(history)",
                events: changes.map(\.call.invoked))
        }

        let homeAllows = isOpen ? ever : possible
        let kind = changes[0].kind
        guard allows(own[fact], homeAllows, at: home, kind: kind, isOpen: isOpen) else {
            return report(home, homeAllows)
        }
        // If the origin store holds one of several possible values, the other stores must hold the same one.
        var expected = isOpen ? ever : isLegacy(home) ? possible : [own[fact]]
        let mayArchiveLate = changes.contains { $0.how == "archive" && $0.outcome != .fail && !$0.isFullyReplicated }
        if isLegacy(home), isRepaired, mayArchiveLate { expected.append(Self.archived) }
        for store in stores.keys.sorted() where store != home {
            if isLegacy(home), isLegacy(store), Self.mayHideArchiving(stores[store]?[fact], changes) { continue }
            if !allows(stores[store]?[fact], expected, at: store, kind: kind, isOpen: isOpen) {
                report(store, expected)
            }
        }
        // Mneme relays deletions, so either both Mneme stores have the fact or neither does.
        if isOpen, changes.last?.how == "delete", let cluster = stores[MeshChecker.cluster],
            let single = stores[MeshChecker.single], (cluster[fact] == nil) != (single[fact] == nil)
        {
            report(MeshChecker.single, [cluster[fact]])
        }
    }

    /// Returns the live text of a memory that was last restored and then archived unchanged, if it has returned.
    private func returnedText(of fact: String) -> String? {
        let last = changes.filter { $0.fact == fact && $0.outcome == .ok }.suffix(2)
        guard last.map(\.how) == ["restore", "archive"], let text = last.first?.value else { return nil }
        return stores[MeshChecker.cluster]?[fact] == text ? text : nil
    }

    /// Whether a v0.6.3 node may have restored this earlier text after the last change was made.
    private static func mayBeRestored(_ text: String, by changes: [MeshChange]) -> Bool {
        guard isLive(text), let written = changes.firstIndex(where: { $0.value == text }) else { return false }
        let missed = changes[(written + 1)...].filter { !$0.isFullyReplicated }
        // v0.6.3 acknowledges a rename and skips it, so it lacks the new title until Mneme has relayed that.
        let wasRenamed = zip(changes, changes.dropFirst()).contains { $0.value == text && $1.how == "rename" }
        if missed.contains(where: { $0.how == "restore" }) { return true }
        return (wasRenamed || !missed.isEmpty) && changes.last?.how == "restore"
    }

    /// Whether a relayed rename may have delivered this text just after the memory's last archiving.
    private static func mayHideArchiving(_ text: String?, _ changes: [MeshChange]) -> Bool {
        let sinceRename = changes.filter { $0.outcome != .fail }.drop { $0.how != "rename" }
        return sinceRename.last?.how == "archive" && sinceRename.contains { $0.value == text }
    }

    private static func isLive(_ value: String?) -> Bool { value != nil && value != archived }

    /// Whether `value` is acceptable at `store`, given the expected values and the known limitations of v0.6.3.
    private func allows(
        _ value: String?, _ expected: [String?], at store: String, kind: String, isOpen: Bool
    ) -> Bool {
        if expected.contains(value) { return true }
        // If v0.6.3 failed to push a request, the memory that it created may exist without the request.
        if kind == "request", isOpen, let value {
            if expected.contains("approved: \(value)") { return true }
            // If only the push of the decision failed, the memory may exist while the request is still pending.
            let (open, isPending) = ("pending: ", value.hasPrefix("pending: "))
            if isPending, expected.contains("approved: \(value.dropFirst(open.count))") { return true }
        }
        guard isLegacy(store) else { return false }
        switch kind {
        case "link":
            let made = changes.filter { $0.kind == "link" && $0.how == "link" && $0.outcome != .fail }.map(\.value)
            return made.contains(value)
        case "names": return value == nil
        case "memory", "target":
            guard let value else { return false }
            if value == Self.archived { return expected.contains(nil) && changes.contains { $0.how == "archive" } }
            guard value.hasSuffix(Self.andArchived) else { return false }
            // If a Mneme store archived the memory, it sends the archival again to any peer that still shows it as
            // live.
            return expected.contains(String(value.dropLast(Self.andArchived.count)))
                || isLegacy(changes[0].store) && expected.contains(Self.archived)
        default: return false
        }
    }

    // MARK: changed through all stores

    /// Checks last-write-wins: every store must hold the same value, from a write that no acknowledged write followed.
    /// All stores run on one machine, so their clocks agree.
    func checkShared(_ result: inout CheckResult) {
        let fact = changes[0].fact
        let done = changes.filter { $0.outcome == .ok }
        let last = changes.filter { change in
            change.outcome != .fail && !done.contains { $0.call.invoked > change.call.completed }
        }
        let expected = last.map(\.value)
        let found = stores.sorted { $0.key < $1.key }.map { store, facts in
            (store: store, value: isLegacy(store) ? facts[fact] : facts[fact]?.replacing(Self.andArchived, with: ""))
        }
        let isPossible = found.allSatisfy { found in
            expected.contains(found.value) || done.isEmpty && found.value == nil
        }
        guard isPossible, Set(found.map(\.value)).count <= 1 else {
            let values = found.map { "\($0.store) has \($0.value ?? "nothing")" }.joined(separator: ", ")
            let history = changes.suffix(8).map { "  \($0.call)" }.joined(separator: "\n")
            return result.addViolation(
                "\(fact) differs between stores, or is not the last value written: \(values)\n\(history)",
                events: changes.suffix(8).map(\.call.invoked))
        }
    }
}
