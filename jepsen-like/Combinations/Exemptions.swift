import JSON

/// Every exception to the properties. Each is intended, and names the page of the manual that says so.
enum Exemptions {
    // MARK: Keys

    /// A key sees the standards that its namespaces inherit, wherever they are stored (permissions.md).
    static func inherits(_ agent: Agent, standardOf name: String) -> Bool {
        Tally.use(
            Agent.namespaces.contains { agent.may("read", in: $0) && (name.covers($0) || $0.hasPrefix(name + "/")) })
    }

    /// A recall may extend a default expiry, even with a key that only reads (policies.md).
    static func onlyExtends(_ id: String, _ change: Transition) -> Bool {
        guard change.isRecall, let old = change.before.live[id], let new = change.after.live[id] else { return false }
        return Tally.use(
            new.expiry != nil && old.fields["explicit_expiry"] == nil
                && old.fields.adding("expires_at", new.fields["expires_at"]) == new.fields)
    }

    // MARK: Erasure

    /// An erasure does not reach a text that a client has also sent in another write (history.md).
    static func isAlsoAnotherText(timesSent: Int) -> Bool {
        Tally.use(timesSent > 1)
    }

    // MARK: Undo

    /// An expiry that has passed starts again, and a recalled memory keeps its later default expiry and its rank
    /// (history.md).
    static func fieldsNotUndone(of earlier: Row, after changes: [Transition], now: String) -> [String] {
        let recalls = changes.filter(\.isRecall)
        if recalls.contains(where: { $0.changedIDs.contains(earlier.id) }) {
            return ["expires_at", "tier", "priority"]
        }
        if !recalls.isEmpty, earlier.expiry != nil, earlier.fields["explicit_expiry"] == nil { return ["expires_at"] }
        return earlier.expiry.map { $0 <= now } == true ? ["expires_at"] : []
    }

    /// The removal of a link by itself is counted, but not undone (history.md).
    static func isNotUndone(_ link: Link, after changes: [Transition]) -> Bool {
        Tally.use(changes.contains { $0.editedLinks.contains(link) })
    }

    /// The plan warns of a link to another shard, or of a memory that was deleted and stored again (history.md).
    static func announcesLostLink(_ warning: String) -> Bool {
        Tally.use(warning.contains("link"))
    }

    // MARK: Facts

    /// A user restores a replaced text by changing a link of its chain, or by taking a member of the chain to another
    /// namespace or back to an earlier version (memories.md).
    static func restoresReplacedText(_ change: Transition, chain: Set<String>) -> Bool {
        let isEdit = ["move", "revert", "undo", "restore", "import", "approve", "consolidate"].contains(change.name)
        return Tally.use(
            change.editedLinks.contains { chain.contains($0.source) || chain.contains($0.target) }
                || (isEdit && change.changedIDs.contains(where: chain.contains)))
    }

    // MARK: Policies

    /// An approval is what a policy asks for (policies.md), and an erasure overrides policies (history.md).
    static func overridesPolicies(_ change: Transition) -> Bool {
        Tally.use(["approve", "erase"].contains(change.name))
    }

    /// The owners of a policy could lift it anyway (policies.md).
    static func owns(_ agent: Agent, _ policy: Policy) -> Bool {
        Tally.use(
            policy.owners.contains(agent.rawValue) || policy.levels["approver"]?.string("agent") == agent.rawValue)
    }

    /// Setting only a policy needs no level of the subtrees around it, although it stores a placeholder (policies.md).
    static func isPlaceholder(_ row: Row, _ change: Transition) -> Bool {
        Tally.use(change.name == "policy" && row.markers.isEmpty)
    }

    /// A new memory may be permanent without `promote`, also if it takes the id of one that has ended (policies.md).
    static func isNewMemory(_ id: String, _ change: Transition) -> Bool {
        Tally.use(change.before.live[id] == nil && ["store", "import"].contains(change.name))
    }

    /// Policies apply only to `supersedes` links within one namespace (policies.md).
    static func isUngoverned(_ link: Link, in contents: Contents) -> Bool {
        Tally.use(
            link.relation != "supersedes"
                || contents.live[link.source]?.namespace != contents.live[link.target]?.namespace)
    }

    /// Only a change of another author's memory needs `delete`, and some memories have no author (policies.md).
    static func needsOnlyWrite(_ agent: Agent, toChange row: Row) -> Bool {
        Tally.use(["", agent.rawValue].contains(row.author))
    }
}
