import Testing

@testable import MnemeStore
@testable import StateMachine

/// Detection of non-English queries and removal of their stop words.
@Suite struct NonEnglishQueryTests {
    @Test func `stop words are removed and identifiers are kept intact`() {
        let examples = [
            "Qu'est-ce qui a causé la panne de db-de-1 ?": "causé panne db-de-1 ?",
            "Wo ist der Schlüssel?": "schlüssel?",
            "¿Dónde está la llave?": "llave?", "Где мой ключ": "ключ", "Wer ist das?": "Wer ist das?", "钥匙在哪里": "钥匙在哪里",
        ]
        for (question, words) in examples { #expect(NonEnglishQuery.contentWords(of: question) == words) }
    }

    @Test(arguments: ["die casting", "Who was in the war?", "Is my son in Los Angeles?", "café menu", "db1:8080", ""])
    func `a query that could be English is left unchanged`(question: String) {
        #expect(NonEnglishQuery.contentWords(of: question) == nil)
    }

    @Test func `only a multilingual model changes the ranking of a non-English query`() throws {
        let test = try DefaultRecallTests.store()
        try test.apply(
            [
                DefaultRecallTests.storing(storing("filler", content: "wer ist da"), [1, 1, 1, 1]),
                DefaultRecallTests.storing(storing("answer", content: "Ana spielt Geige"), [1, 1, 0, 0]),
            ] + (0..<5).map { envelope(.store(storing("other \($0)"))) })
        var query = RecallQuery(context: "Wer ist Musiker?")
        query.vector = [1, 0, 0, 0]
        for (isMultilingual, first) in [(false, "filler"), (true, "answer")] {
            query.isMultilingual = isMultilingual
            let found = try test.read { [query] reader throws(StoreError) in try reader.recall(query, now: time(0)) }
            #expect(found.hits.first?.memory.id == first)
        }
    }
}
