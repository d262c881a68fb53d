/// Finds the words that say what a text is about.
///
/// Word frequencies cannot tell: *explain* and *again* are common in prompts, but rare in memories.
enum TopicWords {
    /// Words that any request to a coding agent may contain, in all their forms.
    private static let general = Set(
        """
        actually add again ahead almost already always another answer anything anyway approach ask awesome back bad
        because best better big both bug call came carry change check class clean clear code continue cool correct
        create day delete describe difference done down each easy edit else end enough error even every everything
        exactly example explain fail few file find fine finish first fix folder function gave go good got great happen
        hello help here hi hmm however idea implement instead keep last later leave less let lgtm like line list little
        long look lot made make maybe mean method more morning most move name need never new next nice nope nothing now
        off ok okay old once one only open other out over own perfect perhaps point probably problem proceed put
        question quick quickly quite rather read really refactor remove rename rest return revert right run said same
        say second see seem send set short shorter show simple simpler simplify since small something sorry sound start
        step still stop summarise summarize sure take thank think three through time today too took try turn two typo
        understand undo up update use user value variable very wait want way week well went whatever whether without
        word work write wrong wrote yeah yep yes yet
        """.split(whereSeparator: \.isWhitespace).flatMap { RecallTerms.forms(of: String($0)) })
    /// Chinese pronouns and particles. An n-gram with one of them is rarely a noun or a verb.
    private static let particles = Set("的了吗呢吧啊我你他她它们这那么什怎请是个一不好".unicodeScalars)
    private static let hiragana: ClosedRange<Unicode.Scalar> = "\u{3041}"..."\u{309F}"
    private static let searchedMax = 10
    private static let searchedMaxWithoutMeaning = 24

    /// Returns the words of a prompt to look up in the text index, where each costs time. Longer words are rarer.
    static func searched(for query: RecallQuery, _ segmenter: TextSegmenter) -> String {
        let hasMeaning = query.vector != nil && NonEnglishQuery.contentWords(of: query.context) == nil
        return terms(of: query.context, segmenter).map(\.word).sorted { $0.count > $1.count }
            .prefix(hasMeaning ? searchedMax : searchedMaxWithoutMeaning).joined(separator: " ")
    }

    /// Returns the terms of a text without the function words of its language, and without general words.
    static func terms(of text: String, _ segmenter: TextSegmenter) -> [RecallTerms.Term] {
        let foreign = NonEnglishQuery.contentWords(of: text)
        return RecallTerms(foreign ?? text, segmenter).terms.filter { term in
            let word = term.word
            let scalars = term.word.unicodeScalars
            if word.utf8.count < 2 || general.contains(word) || RecallTerms.stopWords.contains(word) { return false }
            if scalars.contains(where: { hiragana.contains($0) || particles.contains($0) }) { return false }
            return foreign == nil || !NonEnglishQuery.isStopWord(word)
        }
    }
}
