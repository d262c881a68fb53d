/// Detects non-English queries and removes their stop words, for use with a multilingual model.
///
/// Question words are rare in stored statements, so BM25 would give *wer* or *pourquoi* the highest weight in a query.
/// They are removed here, as `RecallTerms` does for English.
enum NonEnglishQuery {
    /// For a longer text, the language is detected from this many leading scalars and no words are removed.
    private static let scalarsMax = 1_000
    private static let punctuation = Set("'’-¿?¡!,.;:«»\"()؟،।")
    private static let allStopWords = Set(stopWords.joined())

    /// Removes the stop words from a non-English query.
    /// - Returns: nil if the query may be English. The query is returned unchanged if its language has no stop word
    ///   list or it consists only of stop words.
    static func contentWords(of question: String) -> String? {
        guard !isPlainEnglish(question) else { return nil }
        let scalars = question.unicodeScalars.prefix(scalarsMax)
        let written = String(scalars).lowercased().split(whereSeparator: \.isWhitespace)
        let parts = written.map(parts(of:))
        // The parts of an identifier such as `eu-west-1` belong to no language.
        let prose = zip(written, parts).filter { word, _ in !word.contains(where: \.isNumber) }.flatMap(\.1)
        let counts = stopWords.map { list in prose.count(where: list.contains) }
        let best = counts.max() ?? 0
        let english = prose.count(where: RecallTerms.stopWords.contains)
        let letters = scalars.filter(\.properties.isAlphabetic)
        // A single stop word may be a coincidence, as in *die casting*.
        let isKnown = best > english && (best > 1 || question.hasSuffix("?") || letters.contains { !$0.isASCII })
        guard isKnown || 2 * letters.count(where: \.isASCII) < letters.count else { return nil }
        guard isKnown, let language = counts.firstIndex(of: best), scalars.endIndex == question.endIndex else {
            return question
        }
        let contentTerms = zip(written, parts).flatMap { word, parts in
            let kept = parts.filter { !stopWords[language].contains($0) }
            // Keep an identifier such as `db-de-1` intact.
            return kept.count == parts.count || word.contains(where: \.isNumber) ? [String(word)] : kept
        }
        return contentTerms.contains { $0.contains { $0.isLetter || $0.isNumber } }
            ? contentTerms.joined(separator: " ") : question
    }

    /// Whether the text is ASCII, and has no more stop words of all other languages together than English ones. This
    /// decides most texts at a fraction of the cost, which matters because the prompt hook asks about every hit.
    private static func isPlainEnglish(_ text: String) -> Bool {
        guard text.utf8.prefix(scalarsMax).allSatisfy({ $0 < 0x80 }) else { return false }
        let bytes = text.utf8.prefix(scalarsMax).map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
        let words = bytes.split { $0 <= 0x20 || $0 < 0x40 && punctuation.contains(Character(Unicode.Scalar($0))) }
            .map { String(decoding: $0, as: UTF8.self) }
        return words.count(where: isStopWord) <= words.count(where: RecallTerms.stopWords.contains)
    }

    static func isStopWord(_ word: String) -> Bool { allStopWords.contains(word) }

    /// Whether more than a third of the letters' bytes are outside the Latin script.
    static func isInOtherScript(_ text: String) -> Bool {
        if ComposedText.isASCII(text) { return false }
        let letters = text.unicodeScalars.prefix(scalarsMax).filter(\.properties.isAlphabetic)
        let others = letters.filter { $0 >= "\u{370}" && !("\u{1E00}"..."\u{1EFF}").contains($0) }
        return 3 * String(others).utf8.count > String(letters).utf8.count
    }

    /// Splits a word at apostrophes, hyphens and punctuation. *Qu'est-ce* has three parts.
    private static func parts(of word: Substring) -> [String] {
        word.split(whereSeparator: punctuation.contains).map(String.init)
    }

    /// Stop words of German, Spanish, French, Portuguese, Italian, Dutch, Russian, Turkish, Arabic and Hindi.
    private static let stopWords: [Set<String>] = [
        """
        wer wen wem was wann wo wohin woher wofür warum wieso wie welche welcher welches welchen welchem der die das den
        dem des ein eine einen einem einer ich du er sie es wir ihr mir mich uns mein meine meinen meinem meiner meines
        unser unsere unserem unseren ist sind bin war waren hat habe haben hatte wird wurde muss soll kann gibt und oder
        nicht in im ins an am auf aus bei mit nach von vom vor zu zum zur für um über wenn dass viel viele
        """,
        """
        qué quién quiénes cuál cuáles cuándo dónde adónde cómo cuánto cuánta cuántos que el la los las un una unos unas
        yo tú él ella me te se le lo nos mi mis tu su sus nuestro nuestra nuestros es son soy era fue está estoy hay ha
        he tiene tengo tenemos puedo debo y o no si de del a al en con por para sobre
        """,
        """
        qui que qu quoi quel quelle quels quelles quand où comment pourquoi combien est ce c le la les l un une des du de
        d je j tu il elle on nous vous me m se s t y mon ma mes son sa ses notre nos suis sont sommes était été a ai
        avons ont eu dois peux et ou ne n pas si à au aux en dans sur pour par avec
        """,
        """
        que quê quem qual quais quando onde como quanto quanta quantos o a os as um uma eu tu ele ela nós me se meu minha
        meus minhas seu sua nosso nossa nossos nossas é são sou era foi está estou há tem tenho temos posso devo e ou não
        de do da dos das em no na nos nas ao à com por para sobre
        """,
        """
        che chi cosa quale quali qual quando dove come perché quanto quanti il lo la l i gli le un una io tu lui lei noi
        mi si ci mio mia miei suo sua nostro nostra è sono era ha ho abbiamo devo posso e o non se di del della a al alla
        da in nel nella con su per
        """,
        """
        wie wat wanneer waar waarom hoe hoeveel welk welke de het een ik jij je hij zij ze wij we mijn onze ons is zijn
        ben was heeft heb hebben wordt moet kan en of niet in op aan van voor met naar om bij
        """,
        """
        кто кого кому что чего когда где куда откуда почему зачем как какой какая какое какие каком сколько я ты он она
        мы вы мне меня мной нас нам мой моя моё мои моего моей наш наша наши нашем есть был была было были и или не ли
        если в во на с со у к о об из от для по за это
        """,
        """
        kim kimin ne neydi nedir neden niçin nasıl nerede nereye nereden hangi kaç kaçta kadar zaman mi mı mu mü miyim
        mıyım ben beni benim benden biz bizim bizde sen o bu şu bir ve veya ile için de da var yok en
        """,
        """
        من ما ماذا متى أين اين كيف لماذا كم هل أي اي في على إلى الى عن مع هو هي أنا انا نحن لي لدي لدى لدينا عند مني الذي
        التي هذا هذه كان كانت أن ان إذا لا لم تم يجب و أو
        """,
        """
        क्या कौन कब कहाँ कहां क्यों कैसे कितना कितने कितनी किस किसे किसके किसलिए सा सी मैं मैंने मुझे मेरा मेरी मेरे हम
        हमारा हमारी हमारे अपने वह यह है हैं हूँ था थी थे हुआ हुई का की के को में से पर ने और या नहीं तो
        """,
    ].map { Set($0.split(whereSeparator: \.isWhitespace).map(String.init)) }
}
