import Client
import JSON

/// In each round, a freshness client writes through one node and immediately checks a recall through another.
///
/// Operations are chosen at random with fixed weights. A memory counts as changed or deleted only once a node has
/// acknowledged the write.
extension FreshnessClient {
    private enum Kind: CaseIterable {
        case store, storeThenModify, update, delete, forget, archive, restore, promote, move, recallAgain

        /// The percentage of rounds that are of this kind.
        var share: Int {
            switch self {
            case .store: 32
            case .storeThenModify: 10
            case .update: 18
            case .delete: 15
            case .forget, .archive, .promote, .move: 4
            case .restore: 3
            case .recallAgain: 6
            }
        }
    }

    private mutating func randomKind() -> Kind {
        var left = random.below(Kind.allCases.reduce(0) { $0 + $1.share })
        for kind in Kind.allCases {
            left -= kind.share
            if left < 0 { return kind }
        }
        return .store
    }

    mutating func playRound() async {
        let kind = randomKind()
        if kind == .restore, !archived.isEmpty { return await restore() }
        if kind == .storeThenModify { return await storeThenModify() }
        guard kind != .store, kind != .restore, let memory = randomMemory() else { return await store() }
        let writing = random.below(connection.nodes)
        switch kind {
        case .update: await update(memory, through: writing)
        case .delete, .forget, .archive: await remove(memory, kind, through: writing)
        case .promote: await promote(memory, through: writing)
        case .move: await move(memory, through: writing)
        case .recallAgain, .store, .storeThenModify, .restore:
            await checkRecall(makeQuery(matching: memory), through: writing, wanted: memory, after: nil)
        }
    }

    // MARK: writes

    /// - Returns: The response, or nil if the outcome of the write is unknown.
    private func write(
        _ request: ClientRequest, through index: Int
    ) async -> (done: CompletedWrite, status: Int, body: JSONValue)? {
        let reply = await connection.send(request, to: index)
        guard case .responded(let status, let body, _) = reply.outcome else {
            ledger.recordUnknown(reply.text)
            return nil
        }
        return (CompletedWrite(request: request, nodeIndex: index, reply: reply), status, body)
    }

    /// Records a fault for a write that had to succeed but was rejected.
    private mutating func recordRejectedWrite(_ done: CompletedWrite, _ id: String) {
        // A 404 means that the cluster cannot find an acknowledged memory, so the fault is a miss (a missing memory).
        let kind: FreshnessFault.Kind = if case .responded(404, _, _) = done.reply.outcome { .miss } else { .wrong }
        ledger.recordFault(
            kind,
            """
            \(kind.rawValue) of \(id): a write to this memory was \
            rejected\n\(transcript(done.request, done.nodeIndex, done.reply))
            """
        )
        untrack(id)
    }

    private mutating func store() async {
        let (writing, asked) = twoNodes()
        guard let (memory, done) = await newMemory(through: writing) else { return }
        await checkRecall(makeQuery(matching: memory), through: asked, wanted: memory, after: done)
    }

    /// Stores a memory and immediately modifies it through another node, which may not have applied the first write
    /// yet.
    private mutating func storeThenModify() async {
        let (first, second) = twoNodes()
        guard let (memory, _) = await newMemory(through: first) else { return }
        switch random.below(8) {
        case 0: await remove(memory, .delete, through: second)
        case 1: await remove(memory, .archive, through: second)
        case 2: await move(memory, through: second)
        default: await update(memory, through: second)
        }
    }

    private mutating func newMemory(through index: Int) async -> (FreshnessMemory, CompletedWrite)? {
        var memory = FreshnessMemory(
            id: "", namespace: Self.namespaces[random.below(Self.namespaces.count)],
            tier: Self.tiers[random.below(Self.tiers.count)], tags: someTags(), text: texts.next(&random))
        guard let (done, status, body) = await write(FreshnessWrite.store(memory), through: index) else { return nil }
        guard status == 201, let id = body["id"]?.stringValue else {
            recordRejectedWrite(done, "")
            return nil
        }
        memory.id = id
        ledger.recordWrite(.stores, microseconds: done.reply.microseconds)
        track(memory)
        return (memory, done)
    }

    private mutating func someTags() -> [String] {
        var tags = Self.tags
        tags.shuffle(using: &random)
        return Array(tags.prefix(1 + random.below(2)))
    }

    private mutating func update(_ old: FreshnessMemory, through writing: Int) async {
        let (request, new) = change(of: old)
        guard let (done, status, body) = await write(request, through: writing) else { return untrack(old.id) }
        guard status == 200 || status == 201, body["id"]?.stringValue == old.id else {
            return recordRejectedWrite(done, old.id)
        }
        ledger.recordWrite(.updates, microseconds: done.reply.microseconds)
        if new.text.content != old.text.content { ledger.markRemoved(old.text.content) }
        track(new)
        await checkRecall(makeQuery(matching: new), through: other(than: writing), wanted: new, after: done)
        let before = makeQuery(matchingOld: old.text, of: new)
        await checkRecall(before, through: other(than: writing), wanted: nil, after: done)
    }

    /// Picks one of five changes: the content alone, the title alone, content and title, content and tags, or a store
    /// that overwrites the memory.
    private mutating func change(of old: FreshnessMemory) -> (ClientRequest, FreshnessMemory) {
        var new = old
        let variant = random.below(5)
        if variant == 1 || variant == 2 { new.text.title = texts.title(&random) }
        if variant != 1 { (new.text.content, new.text.marker) = texts.content(&random) }
        if variant == 3 { new.tags = someTags() }
        return (variant == 4 ? FreshnessWrite.store(new) : FreshnessWrite.update(old, to: new), new)
    }

    private mutating func remove(_ memory: FreshnessMemory, _ kind: Kind, through writing: Int) async {
        let request =
            switch kind {
            case .forget: FreshnessWrite.forget(memory)
            case .archive: FreshnessWrite.archive(memory)
            default: FreshnessWrite.delete(memory)
            }
        guard let (done, status, body) = await write(request, through: writing) else { return untrack(memory.id) }
        let isDone =
            switch kind {
            case .forget: body["deleted"]?.integerValue == 1
            case .archive: body["archived"] == [.string(memory.id)]
            default: body["deleted"]?.boolValue == true
            }
        guard status == 200, isDone else { return recordRejectedWrite(done, memory.id) }
        ledger.recordWrite(.deletes, microseconds: done.reply.microseconds)
        markDeleted(memory)
        if kind != .delete { archived.append(memory) }
        await checkRecall(
            makeQuery(matchingOld: memory.text, of: memory), through: other(than: writing), wanted: nil, after: done)
    }

    private mutating func restore() async {
        let (writing, asked) = twoNodes()
        var memory = archived.remove(at: random.below(archived.count))
        // The memory may reappear as soon as the restore request is sent.
        ledger.unmarkRemoved(memory.text.content)
        untrack(memory.id)
        guard let (done, status, _) = await write(FreshnessWrite.restore(memory), through: writing) else { return }
        guard status == 200 else { return recordRejectedWrite(done, memory.id) }
        ledger.recordWrite(.others, microseconds: done.reply.microseconds)
        memory.tier = "long"
        track(memory)
        await checkRecall(makeQuery(matching: memory), through: asked, wanted: memory, after: done)
    }

    private mutating func promote(_ memory: FreshnessMemory, through writing: Int) async {
        let request = FreshnessWrite.promote(id: memory.id)
        guard let (done, status, _) = await write(request, through: writing) else { return untrack(memory.id) }
        guard status == 200 else { return recordRejectedWrite(done, memory.id) }
        ledger.recordWrite(.others, microseconds: done.reply.microseconds)
        var promoted = memory
        promoted.tier = "long"
        track(promoted)
        var query = makeQuery(matching: promoted)
        query.tier = promoted.tier
        await checkRecall(query, through: other(than: writing), wanted: promoted, after: done)
        guard memory.tier != promoted.tier else { return }
        query.tier = memory.tier
        await checkRecall(query, through: other(than: writing), wanted: nil, after: done)
    }

    private mutating func move(_ memory: FreshnessMemory, through writing: Int) async {
        let targets = Self.namespaces.filter { $0 != memory.namespace }
        var moved = memory
        moved.namespace = targets[random.below(targets.count)]
        let request = FreshnessWrite.update(memory, to: moved)
        guard let (done, status, _) = await write(request, through: writing) else { return untrack(memory.id) }
        guard status == 200 else { return recordRejectedWrite(done, memory.id) }
        ledger.recordWrite(.others, microseconds: done.reply.microseconds)
        track(moved)
        var query = makeQuery(matching: moved)
        query.namespace = moved.namespace
        query.includesSubtree = false
        await checkRecall(query, through: other(than: writing), wanted: moved, after: done)
        query.namespace = memory.namespace
        await checkRecall(query, through: other(than: writing), wanted: nil, after: done)
    }
}
