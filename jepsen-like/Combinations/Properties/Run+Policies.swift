// Property 4: no detour achieves what a policy denies or makes wait. An effect needs its level, whatever caused it.

import JSON

extension Run {
    func checkPolicies(for agent: Agent, _ change: Transition) throws {
        let (before, after) = (change.before, change.after)
        guard !before.policies.isEmpty, !Exemptions.overridesPolicies(change) else { return }
        /// - Parameter isNew: whether the row enters the namespace, in which case its author has no privilege.
        func require(_ level: String, for effect: String, _ row: Row, isNew: Bool = false) throws {
            for policy in before.policies where policy.pattern.covers(row.namespace) && !Exemptions.owns(agent, policy)
            {
                let value = policy.levels.string(level)
                if value == "any" || (value == "owner" && row.author == agent.rawValue && !isNew) { continue }
                throw Violation(
                    "4: \(change.name) \(effect) without \(level)", "\(value) in \(policy.pattern): \(row.fields.text)")
            }
        }
        func requireOverwrite(_ effect: String, _ row: Row) throws {
            try require("write", for: effect, row)
            if !Exemptions.needsOnlyWrite(agent, toChange: row) { try require("delete", for: effect, row) }
        }

        for id in change.changedIDs {
            let (old, new) = (before.live[id], after.live[id])
            if let old, let new, old.namespace == new.namespace {
                if old.markers != new.markers { try requireOverwrite("replaces a text", old) }
                if let expiry = new.expiry, old.expiry.map({ expiry < $0 }) ?? true {
                    try require("delete", for: "shortens a life", old)
                }
            } else {
                if let old { try require("delete", for: "removes a memory", old) }
                if let new, !Exemptions.isPlaceholder(new, change) {
                    try require("write", for: "adds a memory", new, isNew: !before.hasExpired(id))
                }
            }
            // An import can archive another memory under the id of a deleted one.
            let archived = before.archived.last { old == nil && $0.id == id && $0.markers == new?.markers }
            if let last = (change.name == "restore" ? archived : nil) ?? lastLive[id], let new, last.expiry != nil,
                new.expiry == nil,
                !Exemptions.isNewMemory(id, change)
            {
                try require("promote", for: "makes a memory permanent", last)
            }
        }
        for row in before.archived
        where after.live[row.id] == nil && !after.archived.contains(where: { $0.id == row.id }) {
            try require("delete", for: "purges a memory", row)
        }
        let added = after.archived.filter { !before.archived.contains($0) } + after.aliases
        for row in added where row.markers.contains(where: { origins[$0] == nil }) && !before.hasExpired(row.id) {
            try require("write", for: "adds an alias or archived text", row, isNew: true)
        }
        for link in change.editedLinks where !Exemptions.isUngoverned(link, in: before) {
            if let target = before.live[link.target] { try requireOverwrite("changes a successor", target) }
        }
        for policy in before.policies where !after.policies.contains(policy) && !Exemptions.owns(agent, policy) {
            if ["write", "promote", "delete"].allSatisfy({ policy.levels[$0] == "any" }) { continue }
            throw Violation("4: \(change.name) changes a policy", "\(policy)")
        }
    }
}
