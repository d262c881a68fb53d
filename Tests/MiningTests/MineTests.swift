import Foundation
import Import
import JSON
import Posix
import Randomness
import TestFiles
import Testing

@testable import Mining

/// Tests how `mine` reads each format. `Tests/Integration/CommandLine/mine.sh` tests what it stores.
struct MineTests {
    private static func file(_ bytes: [UInt8], named name: String = "a.json", chunkBytes: Int = 4_096) -> ExportFile {
        ExportFile(path: name, location: name) {
            var rest = bytes[...]
            return ByteStream {
                defer { rest = rest.dropFirst(chunkBytes) }
                return rest.isEmpty ? nil : Array(rest.prefix(chunkBytes))
            }
        }
    }

    /// Returns the records of a file, with the message of each error in place of its record.
    private static func records(_ file: ExportFile) throws -> [JSONValue] {
        var (reader, records) = (try RecordReader(file), [JSONValue]())
        while true {
            do {
                guard let record = try reader.next() else { return records }
                records.append(record)
            } catch {
                records.append(.string(error.description))
            }
        }
    }

    private static func text(_ random: inout SplitMix64, fragments: Int) -> String {
        let all = ["a", "word ", "\n", "\n\n", "\n# ", "é", "😀", "\"", "\\", "{", "}", "[", "]", ",", "\\ud83d"]
        return "x" + (0..<fragments).map { _ in all[Int.random(in: all.indices, using: &random)] }.joined() + "x"
    }

    private static func session(_ lines: String) throws -> Conversation {
        var transcript = Transcript()
        for record in try records(file(Array(lines.utf8))) { transcript.add(record) }
        return try #require(transcript.conversation)
    }

    @Test(arguments: 0..<10 as Range<UInt64>)
    func `records are the same in every layout and chunk size, and a cut array is an error`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let values: [JSONValue] = (0..<5).map { _ in ["a": [.string(Self.text(&random, fragments: 20)), ["b": 1]]] }
        let array = JSONValue.array(values)
        let layouts = [array.text, "\u{FEFF}" + array.pretty, values.map(\.text).joined(separator: "\r\n\n")]
        for layout in layouts + [values.map(\.pretty).joined(separator: "\n")] {
            let size = Int.random(in: 4...40, using: &random)
            #expect(try Self.records(Self.file(Array(layout.utf8), chunkBytes: size)) == values)
        }
        let wide = ("\u{FEFF}" + array.text).utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        #expect(try Self.records(Self.file(wide, chunkBytes: 7)) == values)
        let cut = array.encoded().prefix(Int.random(in: 1..<array.encoded().count, using: &random))
        #expect(try Self.records(Self.file(Array(cut))).last?.stringValue?.contains("line 1") == true)
    }

    @Test func `a damaged line and halves of emoji do not affect the rest`() throws {
        let halves: [UInt8] = [0xED, 0xA0, 0xBD, 0xED, 0xB8, 0x80]
        let bytes = Array("{\"a\":\"cut\n".utf8) + #"{"a":"\ud83d \\ud83d \ud83d\ude00 "#.utf8 + halves + "\"}".utf8
        let records = try Self.records(Self.file(bytes, named: "a.jsonl"))
        #expect(records.first?.stringValue?.contains("line 1 of a.jsonl") == true)
        #expect(records.dropFirst() == [["a": "\u{FFFD} \\ud83d 😀 😀"]])
    }

    @Test(arguments: 0..<5 as Range<UInt64>)
    func `parts hold every message, and growth changes only the last part`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var (conversation, whole, earlier) = (Conversation(.claude), "", [String]())
        for fragments in [3, 900, 12_000, 2_000, 1, 2_500].shuffled(using: &random) {
            let text = Self.text(&random, fragments: fragments)
            conversation.add(text, by: "user")
            whole += "[user]: \(text)\n"
            let parts = conversation.parts
            #expect(parts.map(\.text).starts(with: earlier.dropLast()))
            #expect(parts.allSatisfy { $0.text.utf8.count <= 9_800 })
            #expect(parts.map(\.messages).reduce(0, +) == conversation.messages.count)
            earlier = parts.map(\.text)
        }
        #expect(earlier.joined().replacingOccurrences(of: "\n[user, continued]: ", with: "") == whole)
    }

    @Test(arguments: [[], ["-0"], ["-fz"]])
    func `an archive is read exactly, and a changed byte never gives other content`(options: [String]) async throws {
        let directory = try TemporaryDirectory(prefix: "mine")
        var random = SplitMix64(seed: 1)
        let content = Array(
            String(repeating: Self.text(&random, fragments: 30), count: options == ["-0"] ? 1 : 2_000).utf8)
        try Data(content).write(to: URL(fileURLWithPath: directory.path + "/a.json"))
        #expect(try await Tool.run("zip", options + ["a.zip", "a.json"], seconds: 60, in: directory.path).status == 0)
        let archive = Array(try Data(contentsOf: URL(fileURLWithPath: directory.path + "/a.zip")))
        try directory.remove()
        func unpack(_ bytes: [UInt8]) throws -> [[UInt8]] {
            try Self.file(bytes).unpacked().map { try $0.open().remainder(of: "a") }
        }
        #expect(try unpack(archive) == [content])
        for _ in 0..<100 {
            var changed = archive
            changed[Int.random(in: archive.indices, using: &random)] ^= UInt8.random(in: 1...255, using: &random)
            do { #expect(try unpack(changed).allSatisfy { $0 == content }) } catch { #expect(error is ToolError) }
        }
    }

    @Test func `of a ChatGPT tree, the visible path is kept in its order`() throws {
        func node(
            _ parent: String, _ role: String, _ text: String, at time: Double = 0, to: String = "all"
        ) -> JSONValue {
            let message: JSONValue = [
                "author": ["role": .string(role)], "content": ["parts": [.string(text)]], "create_time": .double(time),
                "recipient": .string(to),
            ]
            return ["parent": .string(parent), "message": message]
        }
        let tree: JSONValue = [
            "s": node("", "system", "rules"), "q": node("s", "user", "Port?", at: 2),
            "old": node("q", "assistant", "22"),
            "call": node("q", "assistant", "search", to: "web"), "raw": node("call", "tool", "results"),
            "doc": node("raw", "assistant", #"{"name":"Plan","content":"Move."}"#, to: "canmore.create_textdoc"),
            "new": node("doc", "assistant", "49222", at: 1),
        ]
        let chat = Conversation(chat: ["mapping": tree, "current_node": "new", "create_time": 1.75e12], .chatgpt)
        #expect(chat.parts.map(\.text) == ["[user]: Port?\n[assistant]: Plan\nMove.\n[assistant]: 49222\n"])
        #expect(chat.omitted == [.hidden: 1, .tool: 2, .otherBranch: 1])
        #expect(chat.createdAt?.seconds == 1_750_000_000)
        let cycle = Conversation(
            chat: ["mapping": ["a": node("b", "user", "1"), "b": node("a", "user", "2")]], .chatgpt)
        #expect(cycle.messages.count == 2)
    }

    @Test func `citation marks and terminal codes go, and the words around them stay`() {
        let cited =
            "coat\u{E200}cite\u{E202}turn0search2\u{E201}in \u{E200}entity\u{E202}[\"city\",\"Oslo\",0]\u{E201}"
            + "【4†source】【注】\u{E200}open"
        #expect(PlainText.withoutCitations(cited) == "coat in Oslo【注】open")
        let pasted = "\u{1B}[1;32mok\u{1B}[0m \u{1B}]8;;http://a\u{1B}\\link\u{1B}]8;;\u{7}\r\n1%\r2%\0"
        #expect(TerminalOutput.withoutControls(pasted) == "ok link\n1%\n2%")
    }

    @Test func `of Claude's messages, pasted text and documents are kept, and thinking is not`() throws {
        let record = try JSONValue.parse(
            """
            {"chat_messages": [
              {"sender": "human", "text": "", "attachments": [{"file_name": "p.txt", "extracted_content": "Pasted."}]},
              {"sender": "assistant", "text": "Hmm.", "content": [{"type": "thinking", "thinking": "Hmm."}]},
              {"sender": "assistant", "text": "Not supported. Done.", "content": [
                {"type": "tool_use", "input": {"title": "Plan", "content": "Move."}}, {"type": "text", "text": "Done."}]}]}
            """)
        let chat = Conversation(chat: record, .claude)
        #expect(chat.parts.map(\.text) == ["[user]: p.txt\nPasted.\n[assistant]: Plan\nMove.\nDone.\n"])
        #expect(chat.omitted == [.thinking: 1])
    }

    @Test(arguments: ["first", "second"])
    func `of Claude's regenerated answers, the one that was continued is kept`(continued: String) {
        func message(_ id: String, by sender: JSONValue, after parent: String) -> JSONValue {
            ["uuid": .string(id), "text": .string(id), "sender": sender, "parent_message_uuid": .string(parent)]
        }
        let messages = [
            message("ask", by: "human", after: "root"), message("first", by: "assistant", after: "ask"),
            message("second", by: "assistant", after: "ask"), message("more", by: "human", after: continued),
        ]
        let chat = Conversation(chat: ["chat_messages": .array(messages)], .claude)
        #expect(chat.messages.map(\.text) == ["ask", continued, "more"])
        #expect(chat.omitted == [.otherBranch: 1])
    }

    @Test func `of a Claude Code session, what was said is kept`() throws {
        let session = try Self.session(
            """
            {"type":"summary","summary":"Tests"}
            {"type":"user","sessionId":"s","isMeta":true,"message":{"content":"Caveat"}}
            {"type":"user","sessionId":"s","message":{"content":"<command-name>/clear</command-name>"}}
            {"type":"user","sessionId":"s","message":{"content":"<system-reminder>x</system-reminder> Runner?"}}
            {"type":"assistant","sessionId":"s","message":{"content":[{"type":"tool_use","input":{"content":"KEY"}}]}}
            {"type":"user","sessionId":"s","message":{"content":[{"type":"tool_result","content":"KEY"}]}}
            {"type":"attachment","sessionId":"s","attachment":{"type":"queued_command","prompt":"Quickly."}}
            {"type":"assistant","sessionId":"s","message":{"content":[{"type":"text","text":"pytest."}]}}
            """)
        #expect(session.parts.map(\.text) == ["[user]: Runner?\n[user]: Quickly.\n[assistant]: pytest.\n"])
        #expect(session.id == "s" && session.title == "Tests" && session.omitted == [.hidden: 2, .tool: 2])
        let subagent = #"{"type":"user","sessionId":"s","isSidechain":true,"agentId":"a","message":{"content":"Go."}}"#
        #expect(try Self.session(subagent).id == "s/a")
    }

    @Test func `of a Codex session, what was said is kept once`() throws {
        let session = try Self.session(
            """
            {"type":"session_meta","payload":{"id":"c"}}
            {"type":"response_item","payload":{"type":"message","role":"developer","content":[{"text":"Rules"}]}}
            {"type":"response_item","payload":{"type":"message","role":"user","content":"# AGENTS.md instructions"}}
            {"type":"response_item","payload":{"type":"message","role":"user","content":[{"text":"Runner?"}]}}
            {"type":"event_msg","payload":{"type":"user_message","message":"Runner?"}}
            {"type":"response_item","payload":{"type":"reasoning"}}
            {"type":"response_item","payload":{"type":"function_call_output","output":"KEY"}}
            {"type":"response_item","payload":{"type":"message","role":"assistant","content":[{"text":"pytest."}]}}
            """)
        #expect(session.parts.map(\.text) == ["[user]: Runner?\n[assistant]: pytest.\n"])
        #expect(session.id == "c" && session.format == .codex)
        #expect(session.omitted == [.hidden: 2, .thinking: 1, .tool: 1])
    }
}
