import JSON

/// The kinds of step that change the store.
enum Operation: String, CaseIterable {
    case store, remember, entity, notify, update, move, correct, consolidate, promote, copy, link, unlink, recall
    case delete, archive, forget, purge, collect, restore, revert, undo, `import`, erase, wait, retention
    case policy, rule, approve, reject, records, eraseRecords

    var weight: Int {
        switch self {
        case .approve: 12
        case .update, .move, .revert, .undo, .policy, .remember, .correct: 6
        case .store, .recall, .link, .unlink, .delete, .archive, .restore, .import: 3
        case .consolidate, .purge, .wait, .records: 2
        default: 1
        }
    }
}

extension Generator {
    /// Returns nil if the operation has nothing to work on. It may choose an agent that has the necessary role.
    func draw() -> Step.Action? {
        let needsLive: [Operation] = [
            .update, .move, .correct, .consolidate, .promote, .copy, .link, .delete, .archive,
        ]
        if needsLive.contains(operation), contents.live[id] == nil, !oneIn(8) { return nil }
        let other = any(contents.memories.filter { $0.id != id })?.id
        let action = drawFact() ?? drawEdit(with: other) ?? drawRemovalOrReturn(with: other) ?? drawAdministration()
        let retried: [Operation] = [.store, .remember, .correct, .update, .promote, .delete]
        if case .write(let request) = action, retried.contains(operation), oneIn(5) { return .retriedWrite(request) }
        return action
    }

    private var name: String { operation.rawValue }
    private var path: String { "/api/v1/memories/\(id)" }

    private func drawFact() -> Step.Action? {
        switch operation {
        case .remember where oneIn(3):
            return .write(
                Request(name, tool: "remember", ["text": fact(), "namespace": namespace(), "pin": .bool(oneIn(2))]))
        case .remember:
            let body: JSONValue = ["content": fact(), "namespace": namespace()]
            let metadata: JSONValue? = oneIn(2) ? ["user": pick(["u1", "u2"])] : nil
            return write(
                "POST", "/api/v2/remember", body.adding("metadata", metadata).adding("ttl_secs", oneIn(3) ? 600 : nil))
        case .correct:
            let given = oneIn(3) ? String(id.prefix(8)) : id
            if oneIn(2) { return write("POST", "/api/v2/memories/\(given)/correct", ["content": fact()]) }
            if oneIn(2) { return .write(Request(name, tool: "correct", ["id": .string(given), "text": fact()])) }
            return .write(
                Request(
                    name, tool: "remember", ["replaces": .string(given), "text": fact(), "namespace": .string(home)]))
        case .recall where oneIn(2):
            let words = contents.live[id]?.fields.string("content").suffix(7) ?? "note"
            return .recallOften(Request(name, "POST", "/api/v1/recall", ["context": .string(String(words))]))
        case .recall: return write("POST", "/api/v1/recall", ["context": "note"], tool: "memory_recall")
        default: return nil
        }
    }

    /// Returns a new text, which may be a rule, or one that the agent has seen remembered.
    private func fact() -> JSONValue {
        let remembered = contents.memories.filter {
            $0.fields["metadata"]?["derived_title"] != nil && agent.may("read", in: $0.namespace)
        }
        return (oneIn(2) ? any(remembered)?.fields["content"] : nil) ?? marker(after: pick(["note ", "note never "]))
    }

    private func drawEdit(with other: String?) -> Step.Action? {
        switch operation {
        case .store:
            let body = memory().adding("ttl_secs", oneIn(4) ? 600 : nil)
            return oneIn(6)
                ? write("POST", "/api/v1/memories/bulk", [body])
                : write("POST", "/api/v1/memories", body, tool: "memory_store")
        case .entity:
            let body: JSONValue = ["canonical_name": title(), "namespace": namespace(), "aliases": [marker()]]
            return write("POST", "/api/v1/entities", body, tool: "memory_entity_register")
        case .notify:
            agent = pick([.bob, .eve])
            return write(
                "POST", "/api/v1/notify", ["target_agent_id": "ann", "title": "news", "payload": text()],
                tool: "memory_notify")
        case .update: return write("PUT", path, edit(), tool: "memory_update", id: id)
        case .move:
            let body = (oneIn(2) ? edit() : [:]).adding(
                "namespace", .string(pick(Agent.namespaces.filter { $0 != home })))
            if !oneIn(4) { agent = .eve }
            return write("PUT", path, body, tool: "memory_update", id: id)
        case .consolidate:
            guard let other else { return nil }
            let body: JSONValue = [
                "ids": .strings([id, other]), "title": text(), "summary": text(), "namespace": namespace(),
            ]
            return write("POST", "/api/v1/consolidate", body, tool: "memory_consolidate")
        case .promote: return write("POST", path + "/promote", tool: "memory_promote", id: id)
        case .copy:
            return home == "a/x"
                ? .write(Request(name, tool: "memory_promote", ["id": .string(id), "to_namespace": "a"])) : nil
        case .link:
            guard let other else { return nil }
            let link = Link(source: id, target: other, relation: pick(["supersedes", "related_to"]))
            return write("POST", "/api/v1/links", link.json, tool: "memory_link")
        case .unlink:
            guard let link = any(contents.links)?.json else { return nil }
            return oneIn(2)
                ? write("DELETE", "/api/v1/links", link)
                : write("POST", "/api/v1/kg/invalidate", link, tool: "memory_kg_invalidate")
        case .records: return write("POST", "/api/v2/write", ["steps": [recordStep()]])
        default: return nil
        }
    }

    private func drawRemovalOrReturn(with other: String?) -> Step.Action? {
        switch operation {
        case .delete: return write("DELETE", path, tool: pick(["memory_delete", "forget"]), id: id)
        case .archive: return removal("POST", "/api/v1/archive", ["ids": [.string(id)]])
        case .forget:
            let body: JSONValue = pick([["namespace": namespace()], ["tier": tier()], ["pattern": "note"]])
            return removal("POST", "/api/v1/forget", body, tool: "memory_forget")
        case .purge:
            if contents.archived.isEmpty { return nil }
            return removal(
                "DELETE", "/api/v1/archive", oneIn(2) ? [:] : ["namespace": namespace()], tool: "memory_archive_purge")
        case .collect:
            agent = .root
            return removal("POST", "/api/v1/gc", [:], tool: "memory_gc")
        case .restore:
            guard let id = any(contents.archived)?.id else { return nil }
            return write("POST", "/api/v1/archive/\(id)/restore", tool: "memory_archive_restore", id: id)
        case .revert:
            if oneIn(4) { agent = pick([.ann, .bob]) }
            return .revert(id: id, position: pick([0, 0, 1, 2]) + (contents.live[id] == nil ? 0 : 1))
        case .undo:
            let recent = run.transitions.suffix(8).filter {
                $0.agent != .root && !$0.isRecall && !$0.changedIDs.isEmpty
            }
            guard let first = any(recent), let author = first.agent else { return nil }
            agent = .root
            return .undo(author, sinceStep: first.step, namespace: oneIn(4) ? pick(Agent.namespaces) : nil)
        case .import:
            if oneIn(4) { agent = pick([.ann, .bob, .lead]) }
            return write(
                "POST", "/api/v1/import?on_conflict=" + pick(["newer", "replace", "skip"]), export(linking: other))
        default: return nil
        }
    }

    private func drawAdministration() -> Step.Action? {
        switch operation {
        case .erase:
            agent = .root
            return .erase(id: (oneIn(5) ? any(contents.requests)?.string("id") : nil) ?? id)
        case .wait: return .wait(seconds: pick([700, 25_000]))
        case .retention:
            agent = .root
            // Moved texts are kept for up to one more period, so a fleet would differ from one store after a short one.
            let short: JSONValue = run.connection.fleet == nil ? 600 : 0
            return write("PUT", "/api/v2/retention", ["history_secs": pick([0, short, 604_800])])
        case .policy:
            let pattern = pick([home, home, "a/**", "**"])
            agent = Agent.lead.may("admin", in: pattern) && oneIn(2) ? .lead : .root
            if oneIn(4), let set = any(contents.standards) {
                return write("DELETE", "/api/v1/namespaces?namespace=" + set.string("namespace"))
            }
            if contents.policies.count > 1 { return nil }
            let body: JSONValue = ["namespace": .string(pattern), "governance": governance()]
            return write("POST", "/api/v1/namespaces", body.adding("id", oneIn(6) ? .string(id) : nil))
        case .rule:
            agent = .root
            return write("PUT", "/api/v2/subtrees", ["pattern": pick(["a/**", "b/**"]), "governance": governance()])
        case .approve, .reject:
            guard let id = any(contents.requests.filter { $0["status"] == "pending" })?.string("id") else { return nil }
            agent = oneIn(5) ? .lead : .root
            return write("POST", "/api/v1/pending/\(id)/\(name)", tool: "memory_pending_\(name)", id: id)
        case .eraseRecords:
            agent = .root
            return any(Agent.namespaces.filter(run.origins.values.contains)).map { .eraseRecords(namespace: $0) }
        default: return nil
        }
    }

    /// Sends the body to the route, or sometimes with `id` to the tool.
    private func write(
        _ method: String, _ target: String, _ body: JSONValue? = nil, tool: String? = nil, id: String? = nil
    ) -> Step.Action {
        guard let tool, oneIn(3) else { return .write(Request(name, method, target, body)) }
        return .write(Request(name, tool: tool, (body ?? [:]).adding("id", id.map(JSONValue.string))))
    }

    private func removal(_ method: String, _ target: String, _ body: JSONValue, tool: String? = nil) -> Step.Action {
        let tool = oneIn(3) ? tool : nil
        let requests = [body.adding("dry_run", true), body].map { body in
            tool.map { Request(name, tool: $0, body) } ?? Request(name, method, target, body)
        }
        return .removal(dryRun: requests[0], requests[1])
    }

    private func text() -> JSONValue { marker(after: "note ") }
    private func tier() -> JSONValue { pick(["short", "mid", "long"]) }
    private func time(inSeconds seconds: Int64) -> JSONValue { .string(run.connection.time(inSeconds: seconds)) }

    private func namespace() -> JSONValue {
        if oneIn(2), Agent.namespaces.contains(home) { return .string(home) }
        return .string(any(Agent.namespaces.filter { agent.may("write", in: $0) || oneIn(8) }) ?? "a")
    }

    /// Returns a new title, or one that the chosen memory has had.
    private func title() -> JSONValue {
        (oneIn(3) ? any(run.transitions.compactMap { $0.after.live[id] })?.fields["title"] : nil) ?? text()
    }

    private func memory() -> JSONValue {
        let fields: JSONValue = ["title": title(), "content": text(), "namespace": namespace(), "tier": tier()]
        return oneIn(2)
            ? fields : fields.adding("tags", [marker()]).adding("metadata", ["note": marker()]).adding("priority", 9)
    }

    private func edit() -> JSONValue {
        switch random.next(below: 7) {
        case 0: ["title": title()]
        case 1: ["tier": tier()]
        case 2: ["expires_at": time(inSeconds: pick([300, 900_000]))]
        case 3: ["tags": [marker()], "metadata": ["note": marker()], "priority": 9]
        default: ["content": text()]
        }
    }

    private func governance() -> JSONValue {
        [
            "write": pick(["any", "any", "any", "approve", "approve", "approve", "owner", "registered"]),
            "promote": pick(["any", "approve", "owner"]), "delete": pick(["any", "any", "approve", "owner"]),
            "approver": pick(["human", ["agent": "root"]]),
        ]
    }

    /// Returns an export with one memory, archived memory, link or alias, mostly under an id that the store knows.
    private func export(linking other: String?) -> JSONValue {
        let (empty, now): (JSONValue, JSONValue) = (["memories": []], time(inSeconds: 0))
        let rowID = oneIn(4) ? "\(90_000_001 + run.steps.count)-0000-4000-8000-000000000000" : id
        // Half of the rows predate the run, as do those of an export from before a removal.
        let created = run.steps.count.isMultiple(of: 2) ? now : time(inSeconds: -365 * 86_400)
        let row = memory().adding("id", .string(rowID)).adding("created_at", created).adding("updated_at", now)
            .adding("expires_at", oneIn(2) ? time(inSeconds: pick([-5, 300, 300])) : nil)
        switch random.next(below: 7) {
        case 0: return empty.adding("archived", [row.adding("archived_at", now).adding("archive_reason", "archive")])
        case 1:
            let link = Link(source: id, target: other ?? id, relation: "supersedes").json.adding("created_at", now)
            return empty.adding(pick(["links", "archived_links"]), [link])
        case 2: return empty.adding("aliases", [["entity_id": .string(id), "alias": marker(), "created_at": now]])
        default: return ["memories": [row]]
        }
    }

    private func recordStep() -> JSONValue {
        let space = JSONValue.space(namespace().stringValue ?? "")
        switch random.next(below: 6) {
        case 0: return ["op": "pop", "space": space]
        case 1: return ["op": "delete_prefix", "prefix": pick([space, ["a"]])]
        case 2: return ["op": "append", "space": space, "value": text(), "ttl_secs": 600]
        default:
            return ["op": "put", "space": space, "key": oneIn(2) ? "key" : marker(), "value": text(), "text": text()]
        }
    }
}

extension Link {
    fileprivate var json: JSONValue {
        ["source_id": .string(source), "target_id": .string(target), "relation": .string(relation)]
    }
}

extension JSONValue {
    /// The space of records that keys treat as this namespace.
    static func space(_ namespace: String) -> JSONValue { .strings(namespace.split(separator: "/").map(String.init)) }
}
