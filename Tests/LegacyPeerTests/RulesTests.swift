import JSON
import Testing

@testable import LegacyPeer

/// Tests the validation rules of v0.6.3 at the boundary of each limit.
@Suite struct RulesTests {
    private typealias Change = (inout PeerMemory) -> Void

    private func isValid(_ change: Change) -> Bool {
        do throws(RuleError) {
            try Rules.memory(row("x", "T", "text", at: "2026-05-20T10:00:00Z", change))
            return true
        } catch {
            return false
        }
    }

    private func nested(_ depth: Int) -> JSONValue {
        var value: JSONValue = [:]
        for _ in 1..<depth { value = ["a": value] }
        return value
    }

    @Test func `a row at each limit is accepted`() {
        let changes: [(String, Change)] = [
            ("id", { $0.id = String(repeating: "é", count: 64) }),
            ("title", { $0.title = " " + String(repeating: "é", count: 512) + "\n" }),
            ("content", { $0.content = String(repeating: "x", count: 65_535) + "\t" }),
            ("namespace", { $0.namespace = "a/b/c/d/e/f/g/h" }),
            ("namespace with odd signs", { $0.namespace = "_x*é" }),
            ("source", { $0.source = "chaos" }),
            ("tags", { $0.tags = Array(repeating: String(repeating: "t", count: 128), count: 50) }),
            ("priority", { $0.priority = 10 }),
            ("confidence", { $0.confidence = 0 }),
            ("expiry in the past", { $0.expiresAt = "1999-01-01T00:00:00Z" }),
            ("metadata", { $0.metadata = nested(32) }),
        ]
        for (name, change) in changes { #expect(isValid(change), "\(name)") }
    }

    @Test func `a row beyond a limit is rejected`() {
        let changes: [(String, Change)] = [
            ("long id", { $0.id = String(repeating: "é", count: 65) }),
            ("blank id", { $0.id = " " }),
            ("long title", { $0.title = String(repeating: "é", count: 513) }),
            ("blank title", { $0.title = "\n" }),
            ("carriage return", { $0.content = "one\r\ntwo" }),
            ("long content", { $0.content = String(repeating: "x", count: 65_537) }),
            ("deep namespace", { $0.namespace = "a/b/c/d/e/f/g/h/i" }),
            ("slash first", { $0.namespace = "/a" }),
            ("slash last", { $0.namespace = "a/" }),
            ("two slashes", { $0.namespace = "a//b" }),
            ("parent segment", { $0.namespace = "a/../b" }),
            ("space", { $0.namespace = "a b" }),
            ("backslash", { $0.namespace = "a\\b" }),
            ("source", { $0.source = "curator" }),
            ("many tags", { $0.tags = Array(repeating: "t", count: 51) }),
            ("blank tag", { $0.tags = [""] }),
            ("priority", { $0.priority = 0 }),
            ("confidence", { $0.confidence = 1.01 }),
            ("access count", { $0.accessCount = -1 }),
            ("time", { $0.updatedAt = "yesterday" }),
            ("expiry", { $0.expiresAt = "" }),
            ("metadata that is none", { $0.metadata = .null }),
            ("deep metadata", { $0.metadata = nested(33) }),
            ("large metadata", { $0.metadata = ["a": .string(String(repeating: "x", count: 65_536))] }),
        ]
        for (name, change) in changes { #expect(!isValid(change), "\(name)") }
    }

    @Test(arguments: [("host:node-a", true), ("a@b.c/d_e", true), ("", false), ("a b", false), ("a→b", false)])
    func `agent ids allow only a restricted character set`(id: String, isValid: Bool) {
        // Only whether validation throws matters here.
        let accepted: Void? = try? Rules.agentID(id)
        #expect((accepted != nil) == isValid)
    }

    @Test func `a link needs two different ids and a known relation`() {
        func isValid(_ source: String, _ target: String, _ relation: String) -> Bool {
            do throws(RuleError) {
                try Rules.link(source: source, target: target, relation: relation)
                return true
            } catch {
                return false
            }
        }
        #expect(isValid("a", "b", "derived_from"))
        #expect(
            !isValid("a", "a", "derived_from") && !isValid("a", "b", "reflects_on") && !isValid("a", "", "supersedes"))
    }
}
