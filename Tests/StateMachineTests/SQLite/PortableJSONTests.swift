import JSON
import Randomness
import Testing

@testable import MnemeStore
@testable import StateMachine

/// From feature level 16 on, apply reads JSON without SQLite, so its rows do not depend on SQLite's version.
@Suite struct PortableJSONTests {
    /// SQLite 3.40 ends the first at its NUL, and prints 15 digits of the second.
    private static let oddScopes = [#""team\u0000x""#, "0.6666666666666666", "1e22", "true", #"{"a":["\u0000"]}"#]

    private func store() throws -> TestStore {
        let test = try TestStore()
        try test.raise(to: FeatureLevel.portableJSON)
        return test
    }

    private func lastScope(_ test: TestStore) throws -> [UInt8] {
        let sql = "SELECT scope FROM changes ORDER BY number DESC LIMIT 1"
        return Array(try test.inspect { reader throws(StoreError) in try reader.database.text(sql) }.utf8)
    }

    @Test(arguments: oddScopes) func `a request has the scope that its memory would have`(scope: String) throws {
        let metadata = try JSONValue.parse(#"{"scope":\#(scope)}"#).text
        let test = try store()
        try test.setPolicy(#"{"write":"approve"}"#, in: "global")
        try test.request(.store(storing("A", metadata: metadata)), by: "ada")
        #expect(try test.count("pending") == 1)
        #expect(try lastScope(test) == Array(MetadataFields(metadata: metadata).scope.utf8))
    }

    @Test(arguments: oddScopes) func `an archived memory keeps its scope in its changes`(scope: String) throws {
        let metadata = try JSONValue.parse(#"{"scope":\#(scope)}"#).text
        let test = try store()
        try test.apply(.store(storing("A", metadata: metadata)))
        try test.archive("A")
        let place = try test.inspect { reader throws(StoreError) in
            var change = Change(number: 0, kind: .archived, id: "A")
            try reader.database.locate(&change)
            return change.place
        }
        #expect(place?.scope.map { Array($0.utf8) } == Array(MetadataFields(metadata: metadata).scope.utf8))
    }

    @Test(arguments: [FeatureLevel.mergeFixes, FeatureLevel.portableJSON])
    func `only the exact tag makes a memory the standard`(level: UInt16) throws {
        let test = try TestStore()
        try test.raise(to: level)
        try test.apply(.store(storing("A", tags: [StandardRow.tag + "s", "a\"" + StandardRow.tag])))
        try test.apply(.store(storing("B", namespace: "tagged", tags: ["other", StandardRow.tag])))
        for namespace in ["global", "tagged"] { try test.setPolicy(#"{"write":"any"}"#, in: namespace) }
        #expect(try test.count("standards WHERE standard_id = 'A'") == 0)
        #expect(try test.count("standards WHERE standard_id = 'B'") == 1)
    }

    private func value(_ random: inout SplitMix64, depth: Int) -> JSONValue {
        let texts = ["", "scope", "a\0b", "\"\\", "é😀", "},", "\u{7f}\n"]
        switch random.next(below: depth < 3 ? 7 : 5) {
        case 0: return .null
        case 1: return .bool(random.next(below: 2) == 0)
        case 2: return .integer(Int64(bitPattern: random.next()))
        case 3: return .double(Double(random.next()) / Double(random.next() | 1))
        case 4: return .string(random.pick(texts))
        case 5: return .array([value(&random, depth: depth + 1), value(&random, depth: depth + 1)])
        default:
            var object = JSONObject()
            for _ in 0..<3 { object[random.pick(texts)] = value(&random, depth: depth + 1) }
            return .object(object)
        }
    }

    @Test func `the SQL function agrees with the parser on generated metadata`() throws {
        let test = try store()
        var random = SplitMix64(seed: 16)
        for _ in 0..<2_000 {
            let metadata: JSONValue = [
                "a": value(&random, depth: 0), "scop": 1, "scope": value(&random, depth: 0), "scopes": 2,
            ]
            let payload: JSONValue = ["content": value(&random, depth: 0), "metadata": metadata]
            let sql = "SELECT coalesce(member_text(?1, '$.metadata.scope'), 'private')"
            let text = try test.inspect { reader throws(StoreError) in
                try reader.database.row(sql, [.text(payload.text)]) { Array($0.text(0).utf8) }
            }
            #expect(text == Array(MetadataFields(metadata: metadata.text).scope.utf8), "\(payload.text)")
        }
    }
}
