/// Generates queries that are worded differently from their relevant memory: paraphrases, inflected forms, and queries
/// that match only the preceding turn.
///
/// A query is dropped if it shares words with the memory where they should differ.
extension NamespaceBuilder {
    mutating func addParaphrases() {
        let technical: [SynonymCategory] = [.software, .failure, .person, .place, .occasion]
        let everyday = SynonymCategory.allCases.filter { $0 != .software && $0 != .failure }
        for _ in 0..<scaled(12) {
            let category = draw.any(of: persona.isProject ? technical : everyday)
            let pair = draw.one(of: Synonyms.table(category))
            // Skip a pair if either expression is already in use, so that only one memory is relevant to the query.
            guard !isMentioned(pair.plain), markUsed("synonym \(pair.other)") else { continue }
            addParaphrase(pair, frame: draw.any(of: ParaphraseFrames.table(category)))
        }
    }

    private mutating func addParaphrase(_ pair: Synonym, frame: ParaphraseFrame) {
        var slots = serviceSlots(named: false).statement
        slots["w"] = pair.plain
        slots["o"] = pair.other
        let voice = persona.style.statement
        let statement = withFiller(fill(frame.statement, &slots, voice: voice))
        let query = fill(frame.query, &slots, voice: persona.style.anonymous)
        let heading = draw.chance(0.5) ? draw.one(of: SmallTalk.titles) : nil
        let memory = draft(statement, title: heading)
        addDrafts([memory])
        guard ContentWords.shared(query, "\(heading ?? "") \(statement)").isEmpty else { return }
        addQuery(PendingQuery(kind: .paraphrase, text: query, relevant: [memory.key]), global: 0)
    }

    mutating func addInflections() {
        guard !persona.isProject else { return }
        for _ in 0..<scaled(5) {
            let verb = draw.one(of: Inflections.verbs)
            var slots = Slots()
            slots["base"] = verb.base
            slots["past"] = verb.past
            slots["continuous"] = verb.continuous
            slots["tail"] = verb.tail
            addInflection(draw.any(of: Inflections.frames), slots, lemma: verb.base)
        }
        if draw.chance(0.8) {
            let word = draw.one(of: Inflections.plurals)
            var slots = Slots()
            slots["plural"] = word.plural
            slots["singular"] = word.singular
            addInflection(draw.any(of: Inflections.pluralFrames), slots, lemma: word.singular)
        }
        if draw.chance(0.7) {
            let word = draw.one(of: Inflections.nominals)
            var slots = Slots()
            slots["past"] = word.past
            slots["noun"] = word.noun
            slots["tail"] = word.tail
            addInflection(draw.any(of: Inflections.nominalFrames), slots, lemma: word.noun)
        }
    }

    private mutating func addInflection(_ frame: InflectionFrame, _ given: Slots, lemma: String) {
        let known = ["base", "past", "continuous", "plural", "singular", "noun"].compactMap { given[$0] }
        guard !isMentioned(known.joined(separator: " ")), markUsed("inflection \(lemma)") else { return }
        var slots = given
        let statement = withFiller(fill(frame.statement, &slots, voice: persona.style.statement))
        let heading = draw.chance(0.5) ? draw.one(of: SmallTalk.titles) : nil
        let memory = draft(statement, title: heading)
        addDrafts([memory])
        let text = fill(frame.query, &slots, voice: persona.style.query)
        let forms = ["base", "past", "continuous", "singular", "noun"].compactMap { given[$0] }
        let asked = Set(ContentWords.tokens(text)).intersection(forms)
        // Skip verbs such as "cut", whose forms are identical, because the query would not test inflection.
        guard !asked.isEmpty, asked.isDisjoint(with: ContentWords.tokens(statement)) else { return }
        addQuery(PendingQuery(kind: .inflected, text: text, relevant: [memory.key]), global: 0.3)
    }

    mutating func addDialogues() {
        let table = persona.isProject ? Dialogues.technical : Dialogues.personal
        for dialogue in draw.several(scaled(4), of: table) {
            var slots = serviceSlots(named: false).statement
            if let rival = dialogue.conflictingFact, isUsed("fact \(rival) \(slots["service"] ?? "")") { continue }
            // Use each dialogue once per service, so that only one memory is relevant to the query.
            guard markUsed("dialogue \(dialogue.prompt) \(slots["service"] ?? "")") else { continue }
            let voice = persona.style.statement
            let asking = draft(fill(dialogue.prompt, &slots, voice: voice))
            var answer = draft(fill(dialogue.answer, &slots, voice: voice))
            answer.isAssistant = true
            let query = fill(dialogue.query, &slots, voice: voice)
            let after = draft(draw.one(of: Facts.asides))
            switch draw.integer(0...9) {
            case 0, 1: addDrafts([asking, draft(draw.one(of: Facts.hesitations)), answer])
            case 2, 3, 4, 5: addDrafts([asking, answer, after])
            default: addDrafts([asking, answer])
            }
            guard ContentWords.shared(query, answer.content).isEmpty else { continue }
            addQuery(
                PendingQuery(
                    kind: .context, text: query, relevant: [answer.key], contextKey: asking.key), global: 0)
        }
    }
}
