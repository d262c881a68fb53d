/// Generates near-duplicate, exact-token, multi-evidence and temporal queries, with their memories and distractors.
///
/// Near-duplicates must differ in the detail that the query names.
extension NamespaceBuilder {
    mutating func addNearDuplicates() {
        let table = persona.isProject ? NearDuplicates.technical : NearDuplicates.personal
        for cluster in draw.several(scaled(2), of: table) { addGroup(cluster) }
    }

    private mutating func addGroup(_ cluster: NearDuplicateGroup) {
        let (shared, asked) = serviceSlots(named: persona.style.identifier != nil)
        // The slots that all siblings share are sampled once.
        var fixed = shared
        for name in Template.slotNames(cluster.statement) where !cluster.varying.contains(name) {
            _ = fixed.value(name, &draw)
        }
        let index = draw.integer(0...(persona.namespaces.count - 1))
        var seen: Set<String> = []
        var siblings: [(draft: Draft, slots: Slots)] = []
        for _ in 0..<draw.integer(7...13) {
            var slots = fixed
            for name in cluster.varying { _ = slots.value(name, &draw) }
            guard let detail = cluster.varying.first.flatMap({ slots[$0] }), seen.insert(detail).inserted else {
                continue
            }
            siblings.append((sibling(cluster, &slots, voice: persona.style.statement, namespace: index), slots))
        }
        for sibling in siblings.prefix(2) {
            var slots = sibling.slots
            let lookalike = self.addLookalike(of: slots, in: cluster, namespace: index)
            if let place = asked["place"] { slots["place"] = place }
            let text = fill(draw.any(of: cluster.queries), &slots, voice: persona.style.query)
            let distractors = siblings.map(\.draft.key).filter { $0 != sibling.draft.key } + [lookalike]
            addQuery(
                PendingQuery(kind: .nearDuplicate, text: text, relevant: [sibling.draft.key], distractors: distractors))
        }
    }

    private mutating func sibling(
        _ cluster: NearDuplicateGroup, _ slots: inout Slots, voice: Voice, namespace: Int
    ) -> Draft {
        let text = fill(cluster.statement, &slots, voice: voice)
        let heading = title(cluster.titles, &slots, voice: voice)
        let sibling = draft(draw.chance(0.5) ? withFiller(text) : text, title: heading)
        addDrafts([sibling], namespace: namespace)
        return sibling
    }

    /// Adds a distractor with the same identifying detail as `original`, but about another person or service and with a
    /// newly sampled answer. Returns its key.
    private mutating func addLookalike(of original: Slots, in cluster: NearDuplicateGroup, namespace: Int) -> Int {
        var slots = original
        for name in cluster.varying.dropFirst() { slots[name] = nil }
        var voice = persona.style.statement
        if persona.isProject {
            let others = persona.services.filter { $0 != original["service"] }
            slots["place"] = "the \(persona.name) \(draw.any(of: others))"
        } else {
            voice = .named(SlotValues.fullName(&draw), their: "their")
        }
        return sibling(cluster, &slots, voice: voice, namespace: namespace).key
    }

    mutating func addExactTokens() {
        for entry in draw.several(scaled(3), of: NearDuplicates.tokens) {
            var slots = serviceSlots(named: false).statement
            let token = slots.value(entry.slot, &draw)
            let statement = draw.integer(0...(entry.statements.count - 1))
            let memory = tokenMemory(entry, statement, &slots)
            var distractors: [Int] = []
            for _ in 0..<draw.integer(1...3) {
                var other = serviceSlots(named: false).statement
                let similar =
                    entry.slot == "person"
                    ? namesake(of: token) : Typos.confusable(token, &draw)
                guard similar != token else { continue }
                other[entry.slot] = similar
                distractors.append(tokenMemory(entry, draw.integer(0...(entry.statements.count - 1)), &other))
            }
            let query = fill(entry.queries[min(statement, entry.queries.count - 1)], &slots, voice: .someone)
            addQuery(
                PendingQuery(
                    kind: .exactTokens, text: query, relevant: [memory], distractors: distractors, token: token),
                global: 0.9
            )
        }
    }

    private mutating func tokenMemory(_ entry: ExactToken, _ statement: Int, _ slots: inout Slots) -> Int {
        let text = fill(entry.statements[statement], &slots, voice: persona.style.statement)
        let heading = title(entry.titles, &slots, voice: persona.style.statement)
        let memory = draft(withFiller(text), title: heading)
        addDrafts([memory])
        return memory.key
    }

    /// Returns a name that shares the first or the last name with `name`.
    private mutating func namesake(of name: String) -> String {
        let parts = name.split(separator: " ").map(String.init)
        return draw.chance(0.5)
            ? "\(parts[0]) \(draw.one(of: Words.lastNames))"
            : "\(draw.one(of: Words.namesShe)) \(parts.last ?? parts[0])"
    }

    mutating func addMultiMemoryTopics() {
        let table = persona.isProject ? MultiMemoryTopics.technical : MultiMemoryTopics.personal
        for collection in draw.several(scaled(2), of: table) {
            var (slots, asked) = serviceSlots(named: persona.style.identifier != nil)
            let index = draw.integer(0...(persona.namespaces.count - 1))
            var keys: [Int] = []
            for template in draw.shuffled(collection.members).prefix(draw.integer(2...4)) {
                let text = fill(template, &slots, voice: persona.style.statement)
                let heading = title(collection.titles, &slots, voice: persona.style.statement)
                let memory = draft(withFiller(text), title: heading)
                addDrafts([memory], namespace: index)
                keys.append(memory.key)
            }
            addDistractors(for: collection, slots, namespace: index)
            if let place = asked["place"] { slots["place"] = place }
            asked = slots
            let query = fill(draw.any(of: collection.queries), &asked, voice: persona.style.query)
            addQuery(PendingQuery(kind: .multiEvidence, text: query, relevant: keys))
        }
    }

    /// Adds distractors that mention the same person, company or tool as the relevant memories.
    private mutating func addDistractors(for collection: MultiMemoryTopic, _ slots: Slots, namespace: Int) {
        let names = ["person", "company", "noun", "instrument", "relative", "tool", "database"]
        let shared = names.compactMap { slots[$0] }
        guard !shared.isEmpty else { return }
        for template in draw.several(draw.integer(2...5), of: MultiMemoryTopics.distractors) {
            var slots = Slots()
            slots["it"] = draw.any(of: shared)
            addDrafts([draft(withFiller(fill(template, &slots, voice: persona.style.statement)))], namespace: namespace)
        }
    }

    mutating func addTimelines() {
        guard !persona.isProject else { return }
        for topic in draw.several(scaled(4), of: Timelines.topics) {
            if let rival = topic.conflictingFact, isUsed("fact \(rival) ") { continue }
            switch draw.integer(0...3) {
            case 0, 1: addChangeAroundEvent(topic)
            case 2: addSuccession(topic)
            default: addMonthlyValues(topic)
            }
        }
    }

    private mutating func addStatement(_ topic: ChangingTopic, at position: Double, _ slots: Slots) -> Int {
        var slots = slots
        slots[topic.answer] = nil
        let text = fill(draw.any(of: topic.statements), &slots, voice: persona.style.statement)
        let memory = draft(
            withFiller(text), title: draw.chance(0.4) ? draw.any(of: topic.titles) : nil)
        addDrafts([memory], at: position)
        return memory.key
    }

    /// Samples the slots that all of a topic's statements share, which are all but the answer slot.
    private mutating func commonSlots(_ topic: ChangingTopic) -> Slots {
        var slots = Slots()
        for template in topic.statements {
            for name in Template.slotNames(template) where name != topic.answer { _ = slots.value(name, &draw) }
        }
        return slots
    }

    private mutating func addChangeAroundEvent(_ topic: ChangingTopic) {
        let point = draw.any(of: Timelines.turningPoints)
        guard markUsed("turning point \(point.statement)") else { return }
        let common = commonSlots(topic)
        let early = addStatement(topic, at: 0.05 + 0.3 * draw.fraction(), common)
        let late = addStatement(topic, at: 0.65 + 0.3 * draw.fraction(), common)
        var slots = Slots()
        let event = draft(withFiller(fill(point.statement, &slots, voice: persona.style.statement)))
        addDrafts([event], at: 0.4 + 0.2 * draw.fraction())
        let asksAfter = draw.chance(0.65)
        let clause = fill(asksAfter ? point.after : point.before, &slots, voice: persona.style.query)
        var plain = Slots()
        let text = "\(fill(topic.query, &plain, voice: persona.style.query)) \(clause)?"
        addQuery(
            PendingQuery(
                kind: .temporal, text: text, relevant: [asksAfter ? late : early],
                distractors: [asksAfter ? early : late],
                contextKey: event.key))
    }

    private mutating func addSuccession(_ topic: ChangingTopic) {
        let common = commonSlots(topic)
        let keys = [0.05, 0.4, 0.75].map { addStatement(topic, at: $0 + 0.2 * draw.fraction(), common) }
        let wantsLast = draw.chance(0.65)
        let clause = draw.any(of: wantsLast ? Timelines.nowClauses : Timelines.firstClauses)
        var plain = Slots()
        let text = "\(fill(topic.query, &plain, voice: persona.style.query)) \(clause)?"
        let relevant = wantsLast ? keys[2] : keys[0]
        addQuery(
            PendingQuery(kind: .temporal, text: text, relevant: [relevant], distractors: keys.filter { $0 != relevant })
        )
    }

    private mutating func addMonthlyValues(_ topic: ChangingTopic) {
        let common = commonSlots(topic)
        let keys = [0.02, 0.27, 0.52, 0.77].map { addStatement(topic, at: $0 + 0.1 * draw.fraction(), common) }
        let relevant = draw.any(of: keys)
        var plain = Slots()
        let text = "\(fill(topic.query, &plain, voice: persona.style.query)) in {monthOf}?"
        addQuery(
            PendingQuery(
                kind: .temporal, text: text, relevant: [relevant], distractors: keys.filter { $0 != relevant },
                monthOf: relevant))
    }
}
