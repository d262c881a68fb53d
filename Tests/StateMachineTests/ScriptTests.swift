import Testing

@testable import StateMachine

/// Scripts without spaces, symbols inside words and variant letter forms: each query must rank its own text first.
@Suite struct ScriptTests {
    private struct Case {
        var text: String
        var question: String
    }
    private static let cases = [
        Case(text: "我们每周二部署生产环境", question: "部署"), Case(text: "升级redis-cache后延迟降低一半", question: "redis"),
        Case(text: "毎週火曜日にサーバーを再起動する", question: "再起動"), Case(text: "カタカナのメモです", question: "メモ"),
        Case(text: "매주 화요일에 배포합니다", question: "배포"), Case(text: "เราประชุมทุกวันจันทร์", question: "ประชุม"),
        Case(text: "the ﬁle is in the oﬃce", question: "file"), Case(text: "ＡＢＣ商事との契約", question: "ABC"),
        Case(text: "他家里养了两只猫和一条狗", question: "猫"), Case(text: "ປະຊຸມທຸກວັນຈັນ", question: "ປະຊຸມ"),
        Case(text: "Grafana runs on localhost:3000", question: "localhost:3000"),
        Case(text: "the job starts at 10:30", question: "10:30"),
        Case(text: "call std::vector::push_back", question: "std::vector"),
        Case(text: "fix getUser(id) in the API", question: "getUser(id)"),
        Case(text: "push to HEAD:main", question: "HEAD:main"), Case(text: "x = a+b*c", question: "a+b"),
        Case(text: "set {\"debug\": true}", question: "{\"debug\":"), Case(text: "the C++ part", question: "C++"),
        Case(text: "the C# part", question: "C#"), Case(text: "the C part", question: "C"),
        Case(text: "使用F#开发工具", question: "F#开发"), Case(text: "客户要求下周三前交\n付报告", question: "交付"),
        Case(text: "சர்வர் அறை", question: "சர்வர்"), Case(text: "rocket 🚀 launch", question: "🚀"),
        Case(text: "a ^caret and a |pipe|", question: "^caret"),
        Case(text: "see /etc/ssh/sshd_config", question: "sshd_config"),
    ]

    /// Returns a store with the cases and a thousand unrelated memories.
    private static func store() throws -> TestStore {
        let test = try DefaultRecallTests.store()
        let words = [
            "garden", "bicycle", "notebook", "harbour", "window", "teapot", "ladder", "orange", "violin", "candle",
        ]
        try test.apply(
            (0..<1_000).map { number in
                let content = (0..<8).map { words[(number * 7 + $0 * (number % 9 + 1)) % words.count] }
                return envelope(.store(storing("other\(number)", content: content.joined(separator: " "))))
            })
        for (number, each) in cases.enumerated() {
            try test.apply(.store(storing("case\(number)", title: "note \(number)", content: each.text)))
        }
        return test
    }

    @Test func `search and recall rank each text first, for any script and symbols`() throws {
        let test = try Self.store()
        for (number, each) in Self.cases.enumerated() {
            let found = try test.read { reader throws(StoreError) in
                let search = try reader.search(SearchQuery(text: each.question), now: time(0)).map(\.id)
                var recall: [String?] = []
                for ranking in [RecallQuery.Ranking.default, .keyword, .compat] {
                    var query = RecallQuery(context: each.question, limit: 5)
                    query.ranking = ranking
                    recall.append(try reader.recall(query, now: time(0)).hits.first?.memory.id)
                }
                return (search: search.first, recall: recall)
            }
            #expect(found.search == "case\(number)", "search \(each.question)")
            #expect(found.recall == Array(repeating: "case\(number)", count: 3), "recall \(each.question)")
        }
    }

    @Test func `forget by pattern removes the rows that a search for it finds`() throws {
        let test = try Self.store()
        for (number, each) in Self.cases.enumerated() where !each.question.contains(" ") {
            let forget = ForgetCommand(namespace: nil, tier: nil, pattern: each.question, archives: true, at: time(9))
            #expect(try test.apply(.forget(forget)) == .counted(1), "\(each.question)")
            #expect(try test.memory("case\(number)") == nil)
        }
    }
}
