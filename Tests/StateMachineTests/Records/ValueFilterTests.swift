import JSON
import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// The filter language, on examples and against a model that works on parsed values.
@Suite struct ValueFilterTests {
    private func bytes(_ json: String) -> [UInt8] { Array(json.replacing("'", with: "\"").utf8) }

    private func matches(_ filter: String, _ value: String) throws -> Bool {
        try ValueFilter(json: bytes(filter)).matches(bytes(value))
    }

    private func spaced(_ value: JSONValue) -> [UInt8] {
        value.encoded().flatMap { "{[]:,".utf8.contains($0) ? [0x20, $0, 0x0a] : [$0] }
    }

    @Test(arguments: [
        ("{'a':1}", "{'a':1.0}", "{'a':true}"), ("{'a':0}", "{'a':-0.0e5}", "{'a':false}"),
        ("{'a':1180591620717411303424}", "{'a':11805916207174113034240e-1}", "{'a':1180591620717411303425}"),
        ("{'a':{'$gt':9007199254740992}}", "{'a':9007199254740993}", "{'a':9007199254740992.0}"),
        ("{'a':{'$lt':1e400}}", "{'a':9E+399}", "{'a':1e99999999999999999999999}"),
        ("{'a':{'$gt':5}}", "{'a':10}", "{'a':'9'}"), ("{'a':{'$lte':-0.05}}", "{'a':-5e-2}", "{'a':-0.049}"),
        ("{'a':null}", "{'a':null}", "{}"), ("{'a':{'$ne':1}}", "[]", "{'a':1}"),
        ("{'a':{'$contains':'x'}}", "{'a':['y','x']}", "{'a':{'b':'x'}}"),
        ("{'a':{}}", "{'a':{'b':1}}", "{'a':[]}"),
        ("{'a':'\u{e9}'}", #"{'\u0061':'\u00E9'}"#, "{'a':'e\u{301}'}"),
        ("{'a':'\u{1f600}'}", #"{'a':'\ud83d\ude00'}"#, #"{'a':'\ud83d'}"#),
        (#"{'a':'\ud83d\n'}"#, #"{'a':'\uD83D\u000a'}"#, #"{'a':'\ud83e\n'}"#),
        ("{'a.b':1}", "{'a':{'b':1}}", "{'a':{'b':1},'a.b':2}"), ("{'a':2}", "{'a':1,'a':2}", "{'a':2,'a':1}"),
        ("{'a':{'$eq':{'b':1,'c':[2]}}}", "{'a':{'c':[2.0],'b':1}}", "{'a':{'b':1,'c':[2],'d':3}}"),
        ("{'$gte':'b'}", " 'b' ", "'a'"), ("{'a':{'$exists':false}}", "", "{'a':null}"),
    ])
    func `a filter accepts one value and rejects a similar one`(filter: String, yes: String, no: String) throws {
        #expect(try matches(filter, yes) && !matches(filter, no))
    }

    @Test func `large and deep members are skipped, and compared correctly`() throws {
        let deep = String(repeating: "[", count: 100_000) + String(repeating: "]", count: 100_000)
        let long = String(repeating: #"m}\\\'"#, count: 50_000)
        let value = "{'deep':\(deep),'long':'\(long)','z':1}"
        #expect(try matches("{'z':1,'deep':{'$nin':[[[]],1]},'long':{'$gt':'m}','$lt':'n','$ne':'m}'}}", value))
        #expect(try matches("{'long':'\(long)'}", value) && !matches("{'long':'\(long)x'}", value))
    }

    @Test func `an invalid filter gets an error that names the cause`() {
        func nested(_ open: String, _ close: String) -> String {
            String(repeating: open, count: 5_000) + "1" + String(repeating: close, count: 5_000)
        }
        for (filter, cause) in [
            ("[]", "must be a JSON object"), ("{'a':{'$regex':'x'}}", "unknown operator \"$regex\""),
            ("{'a':{'$in':1}}", "must be an array"), ("{'$or':[1]}", "each element of $or"),
            ("{'a':{'$exists':1}}", "true or false"), ("{'a':{'$gt':null}}", "a number or a string"),
            (nested("{'$not':", "}"), "64 levels"), (nested("{'a':", "}"), "64 levels"),
            ("{'a':\(nested("[", "]"))}", "64 levels"), ("{'\(nested("a.", ""))':1}", "64 levels"),
            ("{'$or':[\(String(repeating: "{},", count: 1_001)){}]}", "more than 1000"),
            ("{'a':'\(String(repeating: "x", count: 1 << 20))'}", "at most 1048576"),
        ] {
            let error = #expect(throws: ValueFilter.Invalid.self) { try ValueFilter(json: bytes(filter)) }
            #expect(error?.message.contains(cause) == true, "\(filter.prefix(40))")
        }
    }

    @Test func `random filters agree with the model, and damaged text is read safely`() throws {
        var model = FilterModel(random: SplitMix64(seed: 45))
        var accepted = 0
        for _ in 0..<3_000 {
            let (json, value) = (model.filter(depth: 2), model.object(depth: 2))
            let (filter, expected) = (try ValueFilter(json), FilterModel.holds(json, value))
            #expect(filter.matches(value.encoded()) == expected, "\(json.text) on \(value.text)")
            #expect(try ValueFilter(json: spaced(json)).matches(spaced(value)) == expected)
            if expected { accepted += 1 }
            _ = filter.matches(model.damaged(value))
            _ = Result { try ValueFilter(json: model.damaged(json)).matches(value.encoded()) }
        }
        #expect((600..<2_400).contains(accepted))
    }
}

/// Generates filters and values from a small vocabulary, so that they often meet.
private struct FilterModel {
    private static let names = ["a", "b", "a.b", "", "q\"\\"]
    private static let ordered: [JSONValue] = [0, 1, 1.0, -1, 0.5, -0.25, 10, 1e21, "", "a", "a\\", "\"}", "\u{e9}\n"]
    var random: SplitMix64

    private mutating func pick<Element>(_ all: [Element]) -> Element { all[random.next(below: all.count)] }

    private mutating func some(_ make: (inout Self) -> JSONValue) -> [JSONValue] {
        (0..<random.next(below: 4)).map { _ in make(&self) }
    }

    mutating func object(depth: Int) -> JSONValue {
        .object(JSONObject(some { $0.value(depth: depth) }.map { (pick(Self.names), $0) }))
    }

    private mutating func value(depth: Int) -> JSONValue {
        switch random.next(below: depth > 0 ? 6 : 3) {
        case 0: pick([.null, true, false])
        case 1, 2: pick(Self.ordered)
        case 3: .array(some { $0.value(depth: depth - 1) })
        default: object(depth: depth - 1)
        }
    }

    mutating func filter(depth: Int) -> JSONValue {
        switch random.next(below: depth > 0 ? 12 : 5) {
        case 0: [pick(["$eq", "$ne", "$contains"]): value(depth: 1)]
        case 1: [pick(["$gt", "$gte", "$lt", "$lte"]): pick(Self.ordered)]
        case 2: [pick(["$in", "$nin"]): .array(some { $0.value(depth: 1) })]
        case 3: ["$exists": pick([true, false])]
        case 4: [pick(Self.names): value(depth: 0)]
        case 5: ["$not": filter(depth: depth - 1)]
        case 6: [pick(["$and", "$or"]): .array(some { $0.filter(depth: depth - 1) })]
        case 7: ["a": filter(depth: depth - 1), "b": filter(depth: depth - 1)]
        default: [pick(Self.names): filter(depth: depth - 1)]
        }
    }

    mutating func damaged(_ value: JSONValue) -> [UInt8] {
        var bytes = value.encoded()
        bytes[random.next(below: bytes.count)] = pick(Array(#"{}[]",:\u-e "#.utf8))
        return Array(bytes.prefix(1 + random.next(below: 2 * bytes.count)))
    }

    static func holds(_ filter: JSONValue, _ subject: JSONValue?) -> Bool {
        (filter.objectValue?.members ?? []).allSatisfy { holds($0.key, $0.value, subject) }
    }

    private static func holds(_ key: String, _ operand: JSONValue, _ subject: JSONValue?) -> Bool {
        let list = operand.arrayValue ?? []
        switch key {
        case "$eq": return subject.map(normalized) == normalized(operand)
        case "$ne": return !holds("$eq", operand, subject)
        case "$gt": return precedes(operand, subject)
        case "$lt": return precedes(subject, operand)
        case "$gte", "$lte": return holds(String(key.dropLast()), operand, subject) || holds("$eq", operand, subject)
        case "$in": return list.contains { holds("$eq", $0, subject) }
        case "$nin": return !holds("$in", operand, subject)
        case "$contains": return subject?.arrayValue?.contains { holds("$eq", operand, $0) } ?? false
        case "$exists": return operand == .bool(subject != nil)
        case "$not": return !holds(operand, subject)
        case "$and": return list.allSatisfy { holds($0, subject) }
        case "$or": return list.contains { holds($0, subject) }
        default:
            let member = subject?[key] ?? (key == "a.b" ? subject?["a"]?["b"] : nil)
            return operand.objectValue == nil ? holds("$eq", operand, member) : holds(operand, member)
        }
    }

    private static func precedes(_ left: JSONValue?, _ right: JSONValue?) -> Bool {
        if let left = left?.doubleValue, let right = right?.doubleValue { return left < right }
        guard let left = left?.stringValue, let right = right?.stringValue else { return false }
        return left.utf8.lexicographicallyPrecedes(right.utf8)
    }

    private static func normalized(_ value: JSONValue) -> JSONValue {
        switch value {
        case .array(let elements): .array(elements.map(normalized))
        case .object(let object): .object(JSONObject(object.members.map { ($0.key, normalized($0.value)) }))
        default: value.doubleValue.map { .double($0) } ?? value
        }
    }
}
