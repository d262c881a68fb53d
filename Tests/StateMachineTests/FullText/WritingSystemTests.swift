import Testing

@testable import MnemeStore
@testable import StateMachine

/// Scripts without spaces, symbols inside words and variant letter forms: each query must rank its own text first.
@Suite struct WritingSystemTests {
    private struct Case {
        var text: String
        var query: String
    }
    private static let cases = [
        Case(text: "我们每周二部署生产环境", query: "部署"), Case(text: "升级redis-cache后延迟降低一半", query: "redis"),
        Case(text: "毎週火曜日にサーバーを再起動する", query: "再起動"), Case(text: "カタカナのメモです", query: "メモ"),
        Case(text: "매주 화요일에 배포합니다", query: "배포"), Case(text: "เราประชุมทุกวันจันทร์", query: "ประชุม"),
        Case(text: "the ﬁle is in the oﬃce", query: "file"), Case(text: "ＡＢＣ商事との契約", query: "ABC"),
        Case(text: "他家里养了两只猫和一条狗", query: "猫"), Case(text: "ປະຊຸມທຸກວັນຈັນ", query: "ປະຊຸມ"),
        Case(text: "Grafana runs on localhost:3000", query: "localhost:3000"),
        Case(text: "the job starts at 10:30", query: "10:30"),
        Case(text: "call std::vector::push_back", query: "std::vector"),
        Case(text: "fix getUser(id) in the API", query: "getUser(id)"),
        Case(text: "push to HEAD:main", query: "HEAD:main"), Case(text: "x = a+b*c", query: "a+b"),
        Case(text: "set {\"debug\": true}", query: "{\"debug\":"), Case(text: "the C++ part", query: "C++"),
        Case(text: "the C# part", query: "C#"), Case(text: "the C part", query: "C"),
        Case(text: "使用F#开发工具", query: "F#开发"), Case(text: "客户要求下周三前交\n付报告", query: "交付"),
        Case(text: "சர்வர் அறை", query: "சர்வர்"), Case(text: "rocket 🚀 launch", query: "🚀"),
        Case(text: "a ^caret and a |pipe|", query: "^caret"),
        Case(text: "see /etc/ssh/sshd_config", query: "sshd_config"),
    ]

    /// Returns a store with the cases and a thousand unrelated memories.
    private static func store() throws -> TestStore {
        let test = try DefaultRecallTests.store()
        let words = [
            "garden", "bicycle", "notebook", "harbour", "window", "teapot", "ladder", "orange", "violin", "candle",
        ]
        try test.apply(
            (0..<1_000).map { (number: Int) -> CommandEnvelope in
                let step: Int = number % 9 + 1
                let places = stride(from: number * 7, to: Int.max, by: step).prefix(8)
                let content: [String] = places.map { words[$0 % words.count] }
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
                let search = try reader.search(SearchQuery(text: each.query), now: time(0)).map(\.id)
                var recall: [String?] = []
                for ranking in [RecallQuery.Ranking.default, .keyword, .compat] {
                    var query = RecallQuery(context: each.query, limit: 5)
                    query.ranking = ranking
                    recall.append(try reader.recall(query, now: time(0)).hits.first?.memory.id)
                }
                return (search: search.first, recall: recall)
            }
            #expect(found.search == "case\(number)", "search \(each.query)")
            #expect(found.recall == Array(repeating: "case\(number)", count: 3), "recall \(each.query)")
        }
    }

    @Test func `forget by pattern removes the rows that a search for it finds`() throws {
        let test = try Self.store()
        for (number, each) in Self.cases.enumerated() where !each.query.contains(" ") {
            let forget = ForgetCommand(namespace: nil, tier: nil, pattern: each.query, archives: true, at: time(9))
            #expect(try test.apply(.forget(forget)) == .counted(1), "\(each.query)")
            #expect(try test.memory("case\(number)") == nil)
        }
    }
}
