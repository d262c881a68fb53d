import HistoryCheckers
import JSON
import Testing

/// Tests that the memory checker compares whole memories with what clients were promised.
struct MemoryCheckerTests {
    private static let fields: JSONValue = ["content": "first", "namespace": "t/1", "tags": ["a"]]
    private let store = Call.ok("store", key: "note", fields, ["id": "m", "version": 1])
    private let update = Call.ok("update", ["id": "m", "content": "second"], ["version": 2])
    private let delete = Call.ok("delete", "m")

    private func get(_ output: JSONValue) -> Call { .ok("get", "m", output) }
    private func list(_ rows: JSONValue...) -> Call { .ok("list", ["namespace": "t", "subtree": true], .array(rows)) }
    private func row(_ id: JSONValue) -> JSONValue { Self.fields.adding("id", id) }
    private func check(_ calls: Call...) -> CheckResult { MemoryChecker.check(calls.inSequence) }

    /// Generates concurrent clients of a correct store. Each memory's id is the number in its first content.
    private func history(seed: Int) throws -> [Call] {
        var clients = RandomClients(seed: seed)
        clients.operations = 160
        var memories: [JSONValue: JSONValue] = [:]
        var count = 0
        let last = RandomClients.Request(function: "list", value: ["namespace": "t"])
        return try clients.calls(last: [last]) { random, _ in
            let id = JSONValue.string("\(random.below(count + 1))")
            switch random.below(10) {
            case 0, 1:
                count += 1
                return .init(
                    function: "store", key: "\(count)", value: ["content": .string("\(count)"), "namespace": "t"])
            case 2, 3: return .init(function: "update", value: ["id": id, "priority": .count(random.below(1_000))])
            case 4: return .init(function: "delete", value: id)
            case 5: return last
            default: return .init(function: "get", value: id)
            }
        } apply: { request, _ in
            let id = request.value["content"] ?? request.value["id"] ?? request.value
            switch request.function {
            case "store": memories[id] = request.value.adding("id", id)
            case "list": return .init(value: .array(Array(memories.values)))
            case "get": break
            case _ where memories[id] == nil: return .init(refusal: "404 not found")
            case "update": memories[id] = memories[id]?.adding("priority", request.value["priority"])
            default: memories[id] = nil
            }
            return .init(value: memories[id] ?? .null)
        }
    }

    @Test(arguments: 0..<15)
    func `histories of a correct store are valid, and invalid without any one memory`(seed: Int) throws {
        var calls = try history(seed: seed)
        let result = MemoryChecker.check(calls)
        #expect(result.validity == .valid, "\(result.json.text)")
        let rows = try #require(calls.last?.output.arrayValue)
        let acknowledged = Set(calls.filter { $0.function == "store" }.compactMap { $0.output["id"] })
        let mayBeDeleted = Set(calls.filter { $0.function == "delete" && $0.outcome == .unknown }.map(\.input))
        for id in acknowledged.subtracting(mayBeDeleted) where rows.contains(where: { $0["id"] == id }) {
            calls[calls.count - 1].output = .array(rows.filter { $0["id"] != id })
            #expect(MemoryChecker.check(calls).hasViolation("is missing"))
        }
    }

    @Test func `every field and the version are compared`() {
        #expect(check(store, get(Self.fields.adding("version", 1))).validity == .valid)
        #expect(check(store, get(["content": "other"])).hasViolation(#"has the content "other" instead of "first""#))
        #expect(check(store, update, get(["content": "second", "tags": []])).hasViolation("has the tags () instead"))
        #expect(check(store, update, get(["content": "second", "version": 3])).hasViolation("has the version 3"))
        #expect(check(store, get(["title": "x"]), get(["title": "y"])).hasViolation(#"has the title "y" instead"#))
    }

    @Test func `a lost or revived memory is detected by a get, a list or a write`() {
        for read in [get(.null), list(), update.failing("404 not found"), delete.failing("404 not found")] {
            #expect(check(store, read).hasViolation(#"memory "note" is missing"#))
            #expect(check(store, delete.unanswered, read).violationCount == 0)
        }
        for read in [get(Self.fields), list(row("m")), update, delete] {
            #expect(check(store, delete, read).hasViolation("exists again after its deletion"))
        }
        #expect(check(store, .ok("list", ["namespace": "t"], [])).violationCount == 0, "that is another namespace")
    }

    @Test func `a listed memory needs exactly one request that was not refused`() {
        #expect(check(store.unanswered, list(row("x"))).violationCount == 0)
        #expect(check(store.unanswered, list(row("x")), list()).hasViolation("is missing"))
        #expect(check(store.failing("503 no leader"), list(row("x"))).hasViolation("its request was refused"))
        #expect(check(store, list(row("m"), row("x"))).hasViolation("exists with a second id"))
        #expect(check(store, list(row("m"), ["id": "x", "content": "?"])).hasViolation("which no client sent"))
    }

    @Test func `a memory is corrected once`() {
        let first = Call.ok("correct", key: "a", ["id": "m", "content": "a"], ["id": "a"])
        let second = Call.ok("correct", key: "b", ["id": "m", "content": "b"], ["id": "b"])
        #expect(check(store, first, second.failing("mismatch")).violationCount == 0)
        #expect(check(store, first, second).hasViolation("was corrected twice"))
        #expect(check(store, second.failing("mismatch")).hasViolation("no client corrected it"))
    }

    @Test func `the hits of a recall are reads, which also show a correction`() {
        let correct = Call.ok("correct", key: "a", ["id": "m", "content": "a"], ["id": "a"])
        let recall = { (hit: JSONValue) in Call.ok("recall", ["query": "w"], [hit.adding("id", "m")]) }
        #expect(check(store, correct, recall(["content": "first", "is_corrected": true])).validity == .valid)
        #expect(check(store, correct, recall(["is_corrected": false])).hasViolation("has lost its correction"))
        #expect(check(store, recall(["content": "other"])).hasViolation("has the content"))
    }

    @Test func `a version must rise, a list has no duplicates, and a valid write is not refused`() {
        #expect(check(store, .ok("update", update.input, ["version": 1])).hasViolation("got the version 1 after"))
        #expect(check(store, list(row("m"), row("m"))).hasViolation("has one memory twice"))
        #expect(check(store, update.failing("400 invalid"), list(row("m"))).validity == .unknown)
    }

    @Test func `a get that recorded only the content is still checked`() {
        #expect(check(store, get("first")).validity == .valid)
        #expect(check(store, get("other")).validity == .invalid)
    }

    @Test func `a history without a change or without a read is unknown`() {
        #expect(check(store).validity == .unknown)
        #expect(check(store.unanswered, list(row("m"))).validity == .unknown)
    }
}
