import HistoryCheckers
import JSON
import Testing

/// Tests that the memory checker accepts correct search results and detects missing and unexpected ones.
struct MemoryCheckerTests {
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
                if request.function == "get" { return .init(value: words[id] ?? .null) }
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
            case 5: return .init(function: "get", value: id)
            default: return .init(function: "search", value: ["query": .string("w\(word)")])
            }
        } apply: { request, _ in
            store.apply(request)
        }
    }

    @Test(arguments: 0..<15)
    func `histories of a correct store are valid`(seed: Int) throws {
        let result = MemoryChecker.check(try history(seed: seed))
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
        #expect(MemoryChecker.check([stored, search(1, ["m"])]).validity == .valid)
        #expect(MemoryChecker.check([stored, search(1, [])]).hasViolation("memory \"m\" was not found"))
        let named: JSONValue = ["query": "something like it", "expects": ["m"]]
        #expect(MemoryChecker.check([stored, search(1, [], named)]).hasViolation("memory \"m\" was not found"))
        let update = call(1, "update", ["id": "m", "content": "c", "word": "v"], ["version": 2])
        #expect(
            MemoryChecker.check([stored, update, search(2, [], ["query": "v"])]).hasViolation(
                "memory \"m\" was not found"))
    }

    /// Many memories match the query, but only one passes the filter.
    @Test func `a search that applies its limit before its filter is detected`() {
        let alone = call(0, "store", ["title": "t", "content": "c"], ["id": "m"])
        let other = call(1, "store", ["title": "u", "content": "c"], ["id": "n"])
        let query: JSONValue = ["query": "crowded", "expects": ["m"], "only": true]
        #expect(MemoryChecker.check([alone, other, search(2, ["m"], query)]).validity == .valid)
        #expect(MemoryChecker.check([alone, other, search(2, [], query)]).hasViolation("memory \"m\" was not found"))
        #expect(
            MemoryChecker.check([alone, other, search(2, ["m", "n"], query)]).hasViolation("does not match its filter"))
    }

    @Test func `a memory that may have changed need not be found`() {
        for change in [
            call(1, "update", ["id": "m", "content": "c"], ["version": 2]), call(1, "delete", "m"),
            call(1, "update", ["id": "m", "content": "c"], .null, .unknown), call(1, "delete", "m", .null, .unknown),
        ] {
            let named: JSONValue = ["query": "w", "expects": ["m"]]
            #expect(MemoryChecker.check([stored, change, search(2, [], named)]).violationCount == 0)
        }
        let refused = call(1, "delete", "m", .null, .fail)
        #expect(MemoryChecker.check([stored, refused, search(2, [])]).violationCount == 1)
        var slow = stored
        slow.completed = 10
        #expect(MemoryChecker.check([slow, search(1, [])]).violationCount == 0, "not acknowledged yet")
    }

    @Test func `deleted and phantom memories in a search are detected`() {
        let deletion = call(1, "delete", "m")
        #expect(MemoryChecker.check([stored, deletion, search(2, ["m"])]).hasViolation("after its deletion"))
        let unknown = call(1, "delete", "m", .null, .unknown)
        #expect(MemoryChecker.check([stored, unknown, search(2, ["m"])]).violationCount == 0)

        #expect(
            MemoryChecker.check([stored, search(1, ["m", "x"])]).hasViolation(
                "memory \"x\" was returned but never stored"))
        let lost = call(1, "store", ["title": "u"], .null, .unknown)
        #expect(MemoryChecker.check([stored, lost, search(2, ["m", "x"])]).validity == .valid)
        #expect(MemoryChecker.check([stored, lost, search(2, ["m", "x", "y"])]).hasViolation("but never stored"))

        var late = stored
        late.invoked = 10
        late.completed = 11
        #expect(MemoryChecker.check([search(1, ["m"]), late]).hasViolation("before it was stored"))
    }

    /// An indeterminate update followed by an acknowledged deletion must not bring the memory back.
    @Test func `a deleted memory that an update resurrects is detected`() {
        let update = call(1, "update", ["id": "m", "content": "c2", "word": "v"], .null, .unknown)
        let deletion = call(2, "delete", "m")
        let found = { (content: JSONValue) in self.call(3, "get", "m", content) }
        #expect(MemoryChecker.check([stored, update, deletion, found("c2")]).hasViolation("after its deletion"))
        #expect(MemoryChecker.check([stored, update, deletion, found(.null)]).violationCount == 0)
        #expect(MemoryChecker.check([stored, update, found("c2")]).violationCount == 0, "nobody deleted it")
        let lost = call(2, "delete", "m", .null, .unknown)
        #expect(MemoryChecker.check([stored, update, lost, found("c2")]).violationCount == 0, "deleted later, if ever")
        var slow = deletion
        slow.completed = 10
        #expect(MemoryChecker.check([stored, update, slow, found("c2")]).violationCount == 0, "deleted meanwhile")
    }

    @Test func `a 404 for an existing memory is detected`() {
        for function in ["update", "delete"] {
            let input: JSONValue = function == "delete" ? "m" : ["id": "m", "content": "c2", "word": "v"]
            let refused = call(4, function, input, .null, .fail, error: "404 {\"error\":\"not found\"}")
            #expect(
                MemoryChecker.check([stored, refused, search(5, ["m"])]).hasViolation(
                    "memory \"m\" was reported missing"))
            for outcome in [Call.Outcome.ok, .unknown] {
                let deletion = call(1, "delete", "m", .null, outcome)
                #expect(MemoryChecker.check([stored, deletion, refused, search(5, [])]).violationCount == 0)
            }
            var deletion = call(4, "delete", "m")
            deletion.completed = 12
            #expect(MemoryChecker.check([stored, deletion, refused]).violationCount == 0, "deleted meanwhile")
            var slow = stored
            slow.completed = 9
            #expect(MemoryChecker.check([slow, refused]).violationCount == 0, "not acknowledged when it was asked for")
            var busy = refused
            busy.error = "503 no leader"
            #expect(MemoryChecker.check([stored, busy, search(5, ["m"])]).validity == .valid)
        }
    }

    @Test func `a match on a word that an update removed is detected`() {
        let update = call(1, "update", ["id": "m", "content": "c2", "word": "v"], ["version": 2])
        #expect(
            MemoryChecker.check([stored, update, search(2, ["m"])]).hasViolation("by a word that it does not contain"))
        #expect(MemoryChecker.check([stored, update, search(2, [])]).violationCount == 0)
        #expect(MemoryChecker.check([stored, update, search(2, ["m"], ["query": "v"])]).validity == .valid)
        #expect(MemoryChecker.check([stored, update, call(2, "recall", ["query": "w"], ["m"])]).violationCount == 0)
        let lost = call(1, "update", ["id": "m", "content": "c2", "word": "v"], .null, .unknown)
        #expect(MemoryChecker.check([stored, lost, search(2, ["m"])]).violationCount == 0, "changed later, if ever")
        // The indeterminate update may have restored the first word.
        let back = call(2, "update", ["id": "m", "content": "c", "word": "w"], .null, .unknown)
        #expect(MemoryChecker.check([stored, update, back, search(3, ["m"])]).violationCount == 0)
        var slow = update
        slow.completed = 10
        #expect(MemoryChecker.check([stored, slow, search(2, ["m"])]).violationCount == 0, "changed meanwhile")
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
            MemoryChecker.check(calls).hasViolation("memory \(deletion.input.text) was returned after its deletion"))
    }

    @Test func `a history without a search that must find a memory is unknown`() {
        #expect(MemoryChecker.check([]).validity == .unknown)
        #expect(MemoryChecker.check([stored]).validity == .unknown)
        #expect(MemoryChecker.check([stored, search(1, [], ["query": "other"])]).validity == .unknown)
    }
}
