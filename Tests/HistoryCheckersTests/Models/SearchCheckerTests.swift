import HistoryCheckers
import JSON
import Testing

/// Tests that the search checker accepts correct search results and detects missing and unexpected ones.
struct SearchCheckerTests {
    /// A correct store that maps each memory to its unique search word.
    private struct Store {
        var words: [Int: JSONValue] = [:]
        var count = 0

        mutating func apply(_ request: RandomClients.Request) -> RandomClients.Response? {
            let value = request.value
            switch request.function {
            case "store":
                count += 1
                words[count] = value["word"]
                return .init(value: ["id": .string("m\(count)"), "version": 1])
            case "search":
                let found = words.filter { $0.value == value["query"] }.keys
                return .init(value: .array(found.sorted().map { .string("m\($0)") }))
            default:
                let name = (value["id"] ?? value).stringValue ?? ""
                let id = Int(name.dropFirst()) ?? 0
                guard words[id] != nil else { return .init(refusal: "404 not found") }
                words[id] = request.function == "delete" ? nil : value["word"]
                return .init(value: ["version": 2])
            }
        }
    }

    private func history(seed: Int) throws -> [Call] {
        var clients = RandomClients(seed: seed)
        clients.operations = 160
        var store = Store()
        var words = 0
        let ends = (1...10).map { RandomClients.Request(function: "search", value: ["query": .string("w\($0)")]) }
        return try clients.calls(last: ends) { random, _ in
            let (word, id) = (random.below(words + 1), JSONValue.string("m\(1 + random.below(words + 1))"))
            switch random.below(10) {
            case 0..<3:
                words += 1
                return .init(function: "store", value: ["title": .string("t\(words)"), "word": .string("w\(words)")])
            case 3:
                words += 1
                return .init(function: "update", value: ["id": id, "content": "c", "word": .string("w\(words)")])
            case 4: return .init(function: "delete", value: id)
            default: return .init(function: "search", value: ["query": .string("w\(word)")])
            }
        } apply: { request, _ in
            store.apply(request)
        }
    }

    @Test(arguments: 0..<15)
    func `histories of a correct store are valid`(seed: Int) throws {
        let result = SearchChecker.check(try history(seed: seed))
        #expect(result.validity == .valid, "\(result.json.text)")
    }

    private func call(
        _ position: Int, _ function: String, _ input: JSONValue, _ output: JSONValue = .null,
        _ outcome: Call.Outcome = .ok, error: String? = nil
    ) -> Call {
        Call(
            process: position, function: function, input: input, output: output, outcome: outcome,
            invoked: 2 * position,
            completed: 2 * position + 1, error: error)
    }
    private var stored: Call { call(0, "store", ["title": "t", "word": "w"], ["id": "m", "version": 1]) }
    private func search(_ position: Int, _ found: JSONValue, _ query: JSONValue = ["query": "w"]) -> Call {
        call(position, "search", query, found)
    }

    @Test func `a memory that is missing from a search is detected`() {
        #expect(SearchChecker.check([stored, search(1, ["m"])]).validity == .valid)
        #expect(SearchChecker.check([stored, search(1, [])]).hasViolation("memory \"m\" was not found"))
        let named: JSONValue = ["query": "something like it", "expects": ["m"]]
        #expect(SearchChecker.check([stored, search(1, [], named)]).hasViolation("memory \"m\" was not found"))
        let update = call(1, "update", ["id": "m", "content": "c", "word": "v"], ["version": 2])
        #expect(
            SearchChecker.check([stored, update, search(2, [], ["query": "v"])]).hasViolation(
                "memory \"m\" was not found"))
    }

    /// Many memories match the query, but only one passes the filter.
    @Test func `a search that applies its limit before its filter is detected`() {
        let alone = call(0, "store", ["title": "t", "content": "c"], ["id": "m"])
        let other = call(1, "store", ["title": "u", "content": "c"], ["id": "n"])
        let query: JSONValue = ["query": "crowded", "expects": ["m"], "only": true]
        #expect(SearchChecker.check([alone, other, search(2, ["m"], query)]).validity == .valid)
        #expect(SearchChecker.check([alone, other, search(2, [], query)]).hasViolation("memory \"m\" was not found"))
        #expect(
            SearchChecker.check([alone, other, search(2, ["m", "n"], query)]).hasViolation("does not match its filter"))
    }

    @Test func `a memory that may have changed need not be found`() {
        for change in [
            call(1, "update", ["id": "m", "content": "c"], ["version": 2]), call(1, "delete", "m"),
            call(1, "update", ["id": "m", "content": "c"], .null, .unknown), call(1, "delete", "m", .null, .unknown),
        ] {
            let named: JSONValue = ["query": "w", "expects": ["m"]]
            #expect(SearchChecker.check([stored, change, search(2, [], named)]).violationCount == 0)
        }
        let refused = call(1, "delete", "m", .null, .fail)
        #expect(SearchChecker.check([stored, refused, search(2, [])]).violationCount == 1)
        var slow = stored
        slow.completed = 10
        #expect(SearchChecker.check([slow, search(1, [])]).violationCount == 0, "not acknowledged yet")
    }

    @Test func `deleted and phantom memories in a search are detected`() {
        let deletion = call(1, "delete", "m")
        #expect(SearchChecker.check([stored, deletion, search(2, ["m"])]).hasViolation("after its deletion"))
        let unknown = call(1, "delete", "m", .null, .unknown)
        #expect(SearchChecker.check([stored, unknown, search(2, ["m"])]).violationCount == 0)

        #expect(
            SearchChecker.check([stored, search(1, ["m", "x"])]).hasViolation(
                "memory \"x\" was returned but never stored"))
        let lost = call(1, "store", ["title": "u"], .null, .unknown)
        #expect(SearchChecker.check([stored, lost, search(2, ["m", "x"])]).validity == .valid)
        #expect(SearchChecker.check([stored, lost, search(2, ["m", "x", "y"])]).hasViolation("but never stored"))

        var late = stored
        late.invoked = 10
        late.completed = 11
        #expect(SearchChecker.check([search(1, ["m"]), late]).hasViolation("before it was stored"))
    }

    @Test func `a match on a word that an update removed is detected`() {
        let update = call(1, "update", ["id": "m", "content": "c2", "word": "v"], ["version": 2])
        #expect(
            SearchChecker.check([stored, update, search(2, ["m"])]).hasViolation("by a word that it does not contain"))
        #expect(SearchChecker.check([stored, update, search(2, [])]).violationCount == 0)
        #expect(SearchChecker.check([stored, update, search(2, ["m"], ["query": "v"])]).validity == .valid)
        #expect(SearchChecker.check([stored, update, call(2, "recall", ["query": "w"], ["m"])]).violationCount == 0)
        let lost = call(1, "update", ["id": "m", "content": "c2", "word": "v"], .null, .unknown)
        #expect(SearchChecker.check([stored, lost, search(2, ["m"])]).violationCount == 0, "changed later, if ever")
        // The indeterminate update may have restored the first word.
        let back = call(2, "update", ["id": "m", "content": "c", "word": "w"], .null, .unknown)
        #expect(SearchChecker.check([stored, update, back, search(3, ["m"])]).violationCount == 0)
        var slow = update
        slow.completed = 10
        #expect(SearchChecker.check([stored, slow, search(2, ["m"])]).violationCount == 0, "changed meanwhile")
    }

    @Test(arguments: 0..<10)
    func `a deleted memory that reappears is detected`(seed: Int) throws {
        var calls = try history(seed: seed)
        // The clients guess ids, so some deletions were invoked before their store was acknowledged.
        let deletion = try #require(
            calls.first { deletion in
                deletion.function == "delete" && deletion.outcome == .ok
                    && calls.contains { $0.output["id"] == deletion.input && $0.completed < deletion.invoked }
            })
        let last = try #require(calls.indices.last)
        calls[last].output = .array((calls[last].output.arrayValue ?? []) + [deletion.input])
        #expect(
            SearchChecker.check(calls).hasViolation("memory \(deletion.input.text) was returned after its deletion"))
    }

    @Test func `a history without a search that must find a memory is unknown`() {
        #expect(SearchChecker.check([]).validity == .unknown)
        #expect(SearchChecker.check([stored]).validity == .unknown)
        #expect(SearchChecker.check([stored, search(1, [], ["query": "other"])]).validity == .unknown)
    }
}
