import JSON

/// The write requests of a scenario. Each is generated at random, sent to a node and applied to the model.
extension RulesScenario {
    private static let longAgo: JSONValue = "2001-01-01T00:00:00Z"
    private static let words = ["red", "ripe", "round"]

    mutating func write() async throws(End) {
        switch Int.random(in: 0..<40, using: &rng) {
        case 0..<9: try await store()
        case 9: try await storeMany()
        case 10, 11: try await importMemory()
        case 12..<17: try await update()
        case 17, 18, 19: try await deleteOrPromote()
        case 20, 21: try await forget()
        case 22, 23: try await archive()
        case 24, 25: try await restore()
        case 26: try await purge()
        case 27: try await consolidate()
        case 28..<34: try await changeLink()
        case 34, 35: try await changePolicy()
        case 36, 37: try await decide()
        default: try await notifyOrRegister()
        }
    }

    private mutating func randomText() -> String {
        "\(tenant) \(rng.pick(Self.words)) \(rng.pick(Self.words)) \(requestCount)"
    }

    /// The next explicit expiry. It is less than an hour away, so a recall would extend it if it were a default expiry.
    private var nextExpiry: Int64 { startSeconds + 3_400 - Int64(requestCount) }

    /// Generates a memory. It is never in the mid tier, because recalls promote those at a time that the client cannot
    /// know.
    private mutating func randomMemory() -> Memory {
        let isLong = rng.chance(1, of: 4)
        return Memory(
            namespace: rng.pick(namespaces), title: "\(tenant)-\(rng.pick(["a", "b", "c"]))", content: randomText(),
            scope: rng.pick(RulesModel.scopes), author: caller.name, tags: [tenant, "\(tenant)-\(rng.pick([1, 2]))"],
            isLong: isLong, expiry: isLong ? .never : .usual)
    }

    private func json(_ note: Memory) -> JSONObject {
        var row = JSONObject()
        row["namespace"] = .string(note.namespace)
        row["title"] = .string(note.title)
        row["content"] = .string(note.content)
        row["tags"] = .array(note.tags.sorted().map { .string($0) })
        row["tier"] = note.isLong ? "long" : "short"
        row["metadata"] = ["scope": .string(note.scope), "agent_id": .string(note.author)]
        if case .set(let end) = note.expiry { row["expires_at"] = .string(UnixSeconds.text(end)) }
        return row
    }

    private mutating func perform(_ action: RulesModel.Action, id: JSONValue?) {
        if let id = id?.stringValue, !ids.contains(id) { ids.append(id) }
        model.perform(action, id: id?.stringValue ?? "")
    }

    // MARK: Actions that can require approval

    private mutating func store() async throws(End) {
        var note = randomMemory()
        if model.wouldChain(rewriting: model.withSameTitle(note)?.id) { return }
        // An approval shifts the expiry by the time spent waiting, which the scenario does not know.
        if model.decision(on: .store(note), caller) != .wait, rng.chance(1, of: 3) {
            var expiring = note
            expiring.expiry = .set(nextExpiry)
            // The expiry itself may need approval, if it shortens the life of a memory with this title.
            if model.decision(on: .store(expiring), caller) != .wait { note = expiring }
        }
        try await checkReply("store", .store(note), call("POST", "memories", .object(json(note))), done: 201)
    }

    private mutating func deleteOrPromote() async throws(End) {
        let id = randomID()
        guard rng.chance(2, of: 3) else {
            return try await checkReply("promote", .promote(id), call("POST", "memories/\(id)/promote"), done: 200)
        }
        for _ in 0..<rng.pick([1, 2]) {
            try await checkReply("delete", .delete(id), call("DELETE", "memories/\(id)"), done: 200)
        }
    }

    private mutating func checkReply(
        _ kind: String, _ action: RulesModel.Action, _ reply: Reply, done: Int
    ) async throws(End) {
        switch model.decision(on: action, caller) {
        case nil: try expect(kind, reply, status: 404)
        case .deny: try expect(kind, reply, status: 403)
        case .allow:
            try expect(kind, reply, status: done)
            perform(action, id: reply.body["id"])
        case .wait:
            try expect(kind, reply, status: 202)
            let version = try await version(of: target(of: action))
            waiting.append((reply.body["pending_id"]?.stringValue ?? "", action, caller.name, version))
        }
    }

    private func target(of action: RulesModel.Action) -> Memory? {
        switch action {
        case .store(let note): model.withSameTitle(note)
        case .delete(let id), .promote(let id): model.memories[id]
        }
    }

    private mutating func version(of note: Memory?) async throws(End) -> JSONValue? {
        guard let note, note.state == .live else { return nil }
        caller.viewingNamespace = nil
        return [.string(note.id), try await call("GET", "memories/\(note.id)").body["updated_at"] ?? .null]
    }

    /// Decides the oldest pending action. It is rejected if its memory has changed or was collected in the meantime;
    /// `ApprovalsWorkload` tests late approvals of those.
    private mutating func decide() async throws(End) {
        guard let (id, action, requester, asked) = waiting.first else { return try await changePolicy() }
        caller.viewingNamespace = nil
        let target = target(of: action)
        let version = try await version(of: target)
        var status = version == nil ? 404 : 200
        if case .store = action { status = 200 }
        if caller.name == requester {
            return try expect("approve", await call("POST", "pending/\(id)/approve"), status: 403)
        }
        waiting.removeFirst()
        if target?.state == .collected || (version != nil && version != asked)
            || model.wouldChain(rewriting: target?.id)
        {
            return try expect("reject", await call("POST", "pending/\(id)/reject"), status: 200)
        }
        let reply = try await call("POST", "pending/\(id)/approve")
        try expect("approve", reply, status: status)
        if status == 200 { perform(action, id: reply.body["memory_id"]) }
    }

    private mutating func changePolicy() async throws(End) {
        let namespace = rng.pick(Array(namespaces.prefix(4)))
        guard rng.chance(3, of: 4) else {
            let reply = try await call("DELETE", "namespaces?namespace=\(namespace)")
            return try expect("clear", reply, status: model.setPolicy(nil, of: namespace, caller))
        }
        let levels = ["any", "registered", "owner", "approve", "approve"]
        let policy = RulesModel.Policy(
            write: rng.pick(levels + ["any", "any"]), promote: rng.pick(levels), delete: rng.pick(levels),
            owner: "")
        let sent: JSONValue = [
            "write": .string(policy.write), "promote": .string(policy.promote), "delete": .string(policy.delete),
        ]
        let reply = try await call("POST", "namespaces", ["namespace": .string(namespace), "governance": sent])
        try expect("policy", reply, status: model.setPolicy(policy, of: namespace, caller))
    }

    // MARK: Other ways to create or change memories

    private mutating func storeMany() async throws(End) {
        var note = randomMemory()
        if model.wouldChain(rewriting: model.withSameTitle(note)?.id) { return }
        if rng.chance(1, of: 2) { note.expiry = .set(nextExpiry) }
        let isAllowed = model.decision(on: .store(note), caller) == .allow
        let reply = try await call("POST", "memories/bulk", [.object(json(note))])
        try expect("bulk", reply.body["created"], isAllowed ? 1 : 0)
        guard isAllowed else { return }
        caller.viewingNamespace = nil
        let rows = try await call("GET", "memories?namespace=\(note.namespace)").body["memories"]?.arrayValue
        perform(.store(note), id: rows?.first { $0["title"] == .string(note.title) }?["id"])
    }

    /// Imports a memory. Each imported id has the previous one as a prefix.
    private mutating func importMemory() async throws(End) {
        var note = randomMemory()
        guard model.withSameTitle(note) == nil else { return }
        note.isLong = true
        note.expiry = .never
        var row = json(note)
        row["id"] = .string((ids.last { $0.hasPrefix(tenant) } ?? "\(tenant)-") + "1")
        for time in ["created_at", "updated_at"] { row[time] = Self.longAgo }
        let isAllowed = model.mayImport(caller, to: note.namespace)
        let reply = try await call("POST", "import", ["memories": [.object(row)]])
        try expect("import", reply.body["imported"], isAllowed ? 1 : 0)
        if isAllowed { perform(.store(note), id: row["id"]) }
    }

    private mutating func update() async throws(End) {
        let (id, text, target) = (randomID(), randomText(), rng.pick(namespaces))
        var changes: [(RulesModel.Change, JSONValue)] = [(.long, ["tier": "long"])]
        changes.append((.content(text), ["content": .string(text)]))
        changes.append((.move(target), ["namespace": .string(target)]))
        changes.append((.expiry(.over), ["expires_at": Self.longAgo]))
        changes.append((.expiry(.set(nextExpiry)), ["expires_at": .string(UnixSeconds.text(nextExpiry))]))
        let (change, body) = rng.pick(changes)
        if case .content = change, model.wouldChain(rewriting: id) { return }
        let reply = try await call("PUT", "memories/\(id)", body)
        try expect("update", reply, status: model.update(id, change, caller))
        guard let request = reply.body["pending_id"]?.stringValue else { return }
        let status = model.update(id, change, caller, isApproved: true)
        caller = RulesModel.Caller(name: "\(tenant)-approver")
        try expect("approve", await call("POST", "pending/\(request)/approve"), status: status)
    }

    private mutating func consolidate() async throws(End) {
        let sources = [randomID(), randomID()]
        guard sources[0] != sources[1] else { return }
        var note = randomMemory()
        let body: JSONValue = [
            "ids": .array(sources.map { .string($0) }), "title": .string(note.title), "summary": .string(note.content),
            "namespace": .string(note.namespace),
        ]
        let reply = try await call("POST", "consolidate", body)
        note.id = reply.body["id"]?.stringValue ?? ""
        try expect("consolidate", reply, status: model.consolidate(sources, into: note, caller))
        if reply.status == 201 { ids.append(note.id) }
    }

    private mutating func restore() async throws(End) {
        let id = randomID { $0.state != .live }
        try expect("restore", await call("POST", "archive/\(id)/restore"), status: model.restore(id, caller))
        try await compareLinks(of: id)
    }

    // MARK: Removal

    private mutating func forget() async throws(End) {
        let words = [tenant, rng.pick(Self.words), rng.pick(Self.words)]
        let (namespace, tag, isDryRun) = (rng.pick(namespaces), "\(tenant)-1", rng.chance(1, of: 3))
        var body = JSONObject([("dry_run", .bool(isDryRun))])
        var chosen = ids.compactMap { model.lookUp($0, caller) }
        if rng.chance(1, of: 2) {
            body["pattern"] = .string(words.joined(separator: " "))
            chosen = chosen.filter { note in words.allSatisfy { note.content.contains($0) } }
        } else {
            body["namespace"] = .string(namespace)
            body["tags"] = .string(tag)
            chosen = chosen.filter { $0.namespace == namespace && $0.tags.contains(tag) }
        }
        let isUnderstood = rng.chance(5, of: 6)
        if !isUnderstood { body[rng.pick(["patern", "tier", "limit"])] = .null }
        let reply = try await call("POST", "forget", .object(body))
        try expect("forget", reply, status: isUnderstood ? model.archive(chosen, isDryRun: isDryRun, caller) : 400)
        guard reply.status == 200 else { return }
        try expect("forgotten", reply.body[isDryRun ? "would_delete" : "deleted"]?.integerValue, chosen.count)
    }

    private mutating func archive() async throws(End) {
        let (id, isDryRun) = (randomID(), rng.chance(1, of: 5))
        let chosen = [id].compactMap { model.lookUp($0, caller) }
        let reply = try await call("POST", "archive", ["ids": [.string(id)], "dry_run": .bool(isDryRun)])
        try expect("archive", reply, status: model.archive(chosen, isDryRun: isDryRun, caller))
    }

    private mutating func purge() async throws(End) {
        let (namespace, isDryRun) = (rng.pick(namespaces), rng.chance(1, of: 3))
        let count = model.archived(in: namespace, caller).count
        let reply = try await call("DELETE", "archive?namespace=\(namespace)&dry_run=\(isDryRun)")
        try expect("purge", reply, status: model.purge(namespace, isDryRun: isDryRun, caller))
        guard reply.status == 200 else { return }
        try expect("purged", reply.body[isDryRun ? "would_delete" : "purged"]?.integerValue, count)
    }

    // MARK: Links and messages

    /// Sends several requests about the same pair of memories, because bugs arise where links interact.
    private mutating func changeLink() async throws(End) {
        let (source, target) = (randomID(), randomID())
        guard source != target else { return }
        // The model does not know how a chain of corrections is rejoined after a removal, so it builds none.
        let wouldChain = model.corrections.contains { $0.target == source || $0.source == target }
        let relations = ["related_to", wouldChain ? "contradicts" : "supersedes"]
        for step in 0..<rng.pick([1, 2, 5]) {
            let link = RulesModel.Link(source: source, target: target, relation: rng.pick(relations))
            let body: JSONValue = [
                "source_id": .string(source), "target_id": .string(target), "relation": .string(link.relation),
            ]
            let isReached = model.canAccess(link, caller)
            let isThere = isReached && model.links[link] != nil
            let isProtected = isThere && !model.mayChange(link, isAdding: false, caller)
            switch step == 0 ? 0 : rng.pick([0, 0, 1, 2]) {
            case 0 where isReached && !model.mayChange(link, isAdding: true, caller):
                try expect("link", await call("POST", "links", body), status: 403)
            case 1 where isProtected: try expect("invalidate", await call("POST", "kg/invalidate", body), status: 403)
            case 2 where isProtected: try expect("unlink", await call("DELETE", "links", body), status: 403)
            case 0:
                try expect("link", await call("POST", "links", body), status: isReached ? 201 : 404)
                if isReached { model.links[link] = true }
            case 1:
                try expect("invalidate", await call("POST", "kg/invalidate", body), status: isThere ? 200 : 404)
                if isThere { model.links[link] = false }
            default:
                let reply = try await call("DELETE", "links", body)
                try expect("unlink", reply.body["deleted"], .bool(isThere))
                if isThere { model.links[link] = nil }
            }
        }
        try await compareLinks(of: source)
    }

    private mutating func notifyOrRegister() async throws(End) {
        let agent = rng.pick(agents)
        guard rng.chance(3, of: 4) else {
            model.registered.insert(agent)
            let reply = try await call("POST", "agents", ["agent_id": .string(agent), "agent_type": "human"])
            return try expect("register", reply, status: 201)
        }
        let body: JSONValue = ["target_agent_id": .string(agent), "title": "Hi", "payload": .string(randomText())]
        try expect("notify", await call("POST", "notify", body), status: 201)
        messages.append((agent, "\(caller.name) Hi"))
        // A recall by another agent must leave the message unread.
        if agent != caller.name { _ = try await call("GET", "recall?context=\(tenant)&namespace=_messages/\(agent)") }
    }
}
