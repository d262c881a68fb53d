// Property 3: undoing an agent's changes gives the state before them, except for the steps that the plan skips.

import JSON

extension Run {
    private static let restoredFields = [
        "namespace", "title", "content", "tags", "priority", "tier", "expires_at", "explicit_expiry", "created_at",
    ]

    func undo(_ agent: Agent, sinceStep first: Int, in namespace: String?, by caller: Agent) async throws {
        let (period, start) = (transitions.filter { $0.step >= first }, contents)
        guard let since = period.first?.time.replacing("+", with: "%2B") else { return }
        let target = "/api/v2/undo?agent_id=\(agent)&since=\(since)" + (namespace.map { "&namespace=\($0)" } ?? "")
        let plan = try await connection.require(Request("planUndo", "GET", target), by: caller).list("steps")
        let skipped = try await execute(plan, by: caller)
        guard contents.policies == start.policies else {
            throw Violation("3: undo changes a policy", "\(start.policies)")
        }

        let subtree = namespace.map { $0 + "/**" } ?? "**"
        for id in lastLive.keys.sorted() {
            let changes = period.filter { $0.before.live[id] != $0.after.live[id] }.drop { change in
                let places = [change.before, change.after].compactMap { $0.live[id]?.namespace }
                return change.agent != agent || change.isRecall || !places.contains(where: subtree.covers)
            }
            guard !skipped.contains(id), let earliest = changes.first else {
                if contents.live[id]?.markers == start.live[id]?.markers { continue }
                throw Violation("3: undo changes a memory that it should leave", id)
            }
            let later = period.filter { $0.step >= earliest.step }
            let warning = plan.first { $0.string("id") == id }?.string("warning") ?? ""
            try compare(id, with: earliest.before.live[id], after: later)
            if !Exemptions.announcesLostLink(warning) {
                // A link that the agent made earlier in the period is undone too.
                let own = period.filter { $0.agent == agent && $0.step < earliest.step }
                    .flatMap { Set($0.after.links).subtracting($0.before.links) }
                try checkLinks(of: id, in: earliest.before.links.filter { !own.contains($0) }, since: later, agent)
            }
        }
    }

    /// Executes a plan as `mneme undo` does.
    /// - Returns: the ids whose steps were skipped or wait for approval.
    private func execute(_ plan: [JSONValue], by caller: Agent) async throws -> Set<String> {
        var skipped = Set(plan.filter { $0["action"] == "skip" }.map { $0.string("id") })
        for step in plan.filter({ $0["action"] == "delete" }) + plan.filter({ $0["action"] == "revert" }) {
            let id = step.string("id")
            let query = step["as_owner"] == true ? "?as_owner=true" : ""
            var request =
                step["version"].map {
                    Request("undo", "POST", "/api/v2/memories/\(id)/revert", ["version": $0, "alone": true])
                }
                ?? Request("undo", "DELETE", "/api/v1/memories/\(id)\(query)")
            request.headers = [("if-match", "\"\(step["current_version"]?.text ?? "")\"")]
            let reply = try await write(request, by: caller)
            guard reply.status == (step["needs_approval"] == true ? 202 : 200) else {
                throw Violation(
                    "5: a planned \(step.string("action")) of undo gets \(reply.status)", "\(id) \(reply.text)")
            }
            if reply.status == 202 { skipped.insert(id) }
        }
        return skipped
    }

    private func compare(_ id: String, with expected: Row?, after changes: [Transition]) throws {
        let found = contents.live[id]
        let detail = "expected \(expected?.fields.text ?? "nothing"), found \(found?.fields.text ?? "nothing")"
        guard let expected, let found else {
            if expected == found { return }
            throw Violation(
                found == nil ? "3: undo does not bring a memory back" : "3: undo leaves a new memory", detail)
        }
        let exempt =
            Exemptions.fieldsNotUndone(of: expected, after: changes, now: connection.time())
        Tally.use(!found.differences(from: expected, in: exempt).isEmpty, "fieldsNotUndone")
        if let field = found.differences(from: expected, in: Self.restoredFields).first(where: { !exempt.contains($0) })
        {
            throw Violation("3: undo does not restore \(field)", detail)
        }
        if found.markers != expected.markers { throw Violation("3: undo does not restore metadata", detail) }
    }

    private func checkLinks(of id: String, in earlier: [Link], since changes: [Transition], _ agent: Agent) throws {
        for link in earlier where [link.source, link.target].contains(id) && !contents.links.contains(link) {
            let ends = [link.source, link.target]
            let isChangedByOthers = changes.contains {
                $0.agent != agent && $0.changedIDs.contains(where: ends.contains)
            }
            if isChangedByOthers || ends.contains(where: { contents.live[$0] == nil }) { continue }
            if !Exemptions.isNotUndone(link, after: changes) { throw Violation("3: undo loses a link", "\(link)") }
        }
    }
}
