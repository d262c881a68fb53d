/// Generates facts with their lexical, wordy and misspelt queries, and the small talk that surrounds them.
///
/// Each kind of fact is stated at most once per person or service.
extension NamespaceBuilder {
    mutating func addFacts() {
        let kinds = persona.isProject ? Facts.engineering : Facts.everyday
        for kind in draw.several(scaled(persona.isProject ? 12 : 22), of: kinds) {
            addFact(kind)
        }
        if persona.isProject {
            // Give other services facts of the same kinds, so that the service named in the query matters.
            for _ in 0..<2 {
                for kind in draw.several(scaled(10), of: kinds) { addFact(kind) }
            }
        } else {
            for _ in 0..<2 {
                for kind in draw.several(scaled(12), of: kinds) { addFactAboutOtherPerson(kind) }
            }
        }
    }

    private mutating func addFact(_ kind: FactKind) {
        let named = persona.style.identifier != nil && draw.chance(0.7)
        var (slots, asked) = serviceSlots(named: named)
        guard markUsed("fact \(kind.name) \(slots["service"] ?? "")") else { return }
        let voice = persona.style.statement
        let statement = fill(draw.any(of: kind.statements), &slots, voice: voice)
        let heading = title(kind.titles, &slots, voice: voice)
        let fact = draft(withFiller(statement), title: heading, tag: draw.chance(0.3) ? kind.name : nil)
        if draw.chance(0.15) {
            // Add a distractor phrased as a question about the fact. It matches the query's words but lacks the answer.
            let early = draft(queryText(kind.queries, slots, querySlots: asked))
            addDrafts([early])
        }
        addDrafts([fact])
        for name in kind.queries.flatMap(Template.slotNames) + kind.wordy.flatMap(Template.slotNames)
        where name != "place" {
            asked[name] = slots[name] ?? asked[name]
        }
        switch draw.integer(0...7) {
        case 0, 1:
            addQuery(
                PendingQuery(
                    kind: .lexical, text: queryText(kind.queries, asked, querySlots: asked), relevant: [fact.key]))
        case 2, 3, 4:
            let clause = fill(draw.any(of: kind.wordy), &asked, voice: persona.style.query)
            let text = "\(draw.one(of: Facts.wordyOpenings)) \(clause)?"
            addQuery(PendingQuery(kind: .wordy, text: text, relevant: [fact.key]))
        case 5, 6:
            let text = queryText(kind.queries, asked, querySlots: asked)
            addMisspeltQuery(PendingQuery(kind: .typos, text: text, relevant: [fact.key]), fact: fact)
        default: break
        }
    }

    /// Fills a randomly chosen query template from `slots`.
    /// - Parameter asked: Supplies the wording of `{place}` that queries use.
    private mutating func queryText(_ templates: [String], _ slots: Slots, querySlots: Slots) -> String {
        var slots = slots
        if let place = querySlots["place"] { slots["place"] = place }
        return fill(draw.any(of: templates), &slots, voice: persona.style.query)
    }

    /// Adds a distractor that states the same kind of fact about another person, so that the query's subject matters.
    private mutating func addFactAboutOtherPerson(_ kind: FactKind) {
        let first = draw.chance(0.5)
        let name = "\(draw.one(of: first ? Words.namesShe : Words.namesHe)) \(draw.one(of: Words.lastNames))"
        let voice = Voice.named(name, their: first ? "her" : "his")
        var slots = Slots()
        let statement = fill(draw.any(of: kind.statements), &slots, voice: voice)
        let heading = title(kind.titles, &slots, voice: voice)
        addDrafts([draft(withFiller(statement), title: heading)])
    }

    /// Adds `question` with typos in words that it shares with the relevant memory. The scope is chosen before the
    /// typos are added.
    private mutating func addMisspeltQuery(_ question: PendingQuery, fact: Draft) {
        addQuery(question)
        guard var asked = queries.popLast() else { return }
        let known = Set(ContentWords.words("\(fact.title ?? "") \(fact.content)"))
        var words = asked.text.split(separator: " ").map(String.init)
        let candidates = words.indices.filter { index in
            let letters = words[index].filter(\.isLetter)
            return letters.count >= 5 && known.contains(letters.lowercased())
        }
        let wrong = draw.shuffled(Array(candidates)).prefix(candidates.count > 3 ? 2 : 1)
        guard !wrong.isEmpty else { return }
        for index in wrong {
            let end = words[index].lastIndex { $0.isLetter } ?? words[index].startIndex
            let word = String(words[index][...end])
            words[index] = Typos.misspelt(word, &draw) + words[index][words[index].index(after: end)...]
        }
        asked.text = words.joined(separator: " ")
        queries.append(asked)
    }

    mutating func addSmallTalk() {
        for _ in 0..<scaled(persona.isProject ? 40 : 52) {
            let sentences = smallTalk(draw.chance(0.12) ? draw.integer(5...9) : draw.integer(1...3))
            var talk = draft(
                sentences.joined(separator: " "), title: draw.chance(0.4) ? draw.one(of: SmallTalk.titles) : nil)
            talk.isAssistant = draw.chance(0.4)
            addDrafts([talk])
        }
    }
}
