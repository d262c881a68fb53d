import JSON
import Randomness
import Testing

@testable import Mining

/// The user's replies, rewinds and inserted text in the sessions of Claude Code and Codex.
struct TranscriptTests {
    private static func texts(_ records: [JSONValue]) -> [String]? {
        var transcript = Transcript()
        for record in records { transcript.add(record) }
        return transcript.conversation?.messages.map(\.text)
    }

    private static func claude(_ role: JSONValue, _ content: JSONValue) -> JSONValue {
        ["sessionId": "s", "message": ["role": role, "content": content]]
    }

    private static func codex(_ item: JSONValue) -> JSONValue { ["type": "response_item", "payload": item] }

    private static func codex(user text: String) -> JSONValue {
        codex(["type": "message", "role": "user", "content": [["text": .string(text)]]])
    }

    @Test func `answers and reasons for a rejection are kept, and output that imitates them is not`() {
        func result(_ id: JSONValue, _ text: String, isError: JSONValue = false) -> JSONValue {
            Self.claude(
                "user", [["type": "tool_result", "tool_use_id": id, "content": .string(text), "is_error": isError]])
        }
        let answer = #"User has answered your questions: "Port?"="6543". You can now continue with the answers."#
        let rejection = "The user doesn't want to proceed with this tool use. "
        let reason = rejection + "To tell you how to proceed, the user said:\nUse pnpm\n\nNote: The user's next message"
        let records = [
            Self.claude("assistant", [["type": "tool_use", "id": "q", "name": "AskUserQuestion"]]),
            Self.claude("assistant", [["type": "tool_use", "id": "b", "name": "Bash"]]), result("q", answer),
            result("q", "Answered").adding("toolUseResult", ["answers": ["Host?": "db2"]]), result("b", answer),
            result("b", reason), result("b", reason, isError: true), result("b", rejection + "STOP", isError: true),
        ]
        #expect(Self.texts(records) == [#""Port?"="6543""#, "Host? db2", "Use pnpm"])
    }

    @Test func `what the agent says through a tool is kept, and the arguments of other tools are not`() {
        let records = ["SendUserMessage", "Bash"].map { (tool: String) in
            let input: JSONValue = ["message": .string("from \(tool)")]
            return Self.claude("assistant", [["type": "tool_use", "name": .string(tool), "input": input]])
        }
        #expect(Self.texts(records) == ["from SendUserMessage"])
    }

    @Test(arguments: 0..<20 as Range<UInt64>)
    func `after any rewinds, the surviving turns are kept with their parallel branches`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var (records, turns) = ([JSONValue](), [(texts: [String], end: JSONValue)]())
        func add(_ record: JSONValue, after parent: JSONValue) -> JSONValue {
            let id = JSONValue.string("r\(records.count)")
            records.append(record.adding("uuid", id).adding("parentUuid", parent).adding("sessionId", "s"))
            return id
        }
        for turn in 0..<12 {
            if random.chance(1, of: 3) { turns.removeLast(random.next(below: turns.count + 1)) }
            var parent = turns.last?.end ?? .null
            if random.chance(1, of: 2) { parent = add(["type": "system"], after: parent) }
            let prompt = add(Self.claude("user", .string("ask \(turn)")), after: parent)
            _ = add(Self.claude("assistant", .string("aside \(turn)")), after: prompt)
            var end = add(Self.claude("assistant", .string("answer \(turn)")), after: prompt)
            if random.chance(1, of: 4) {
                end = add(["type": "system", "subtype": "compact_boundary", "logicalParentUuid": end], after: .null)
            }
            turns.append((["ask \(turn)", "aside \(turn)", "answer \(turn)"], end))
        }
        #expect(Self.texts(records) == turns.flatMap(\.texts))
    }

    @Test(arguments: ["recommended_plugins", "skill", "subagent_notification", "user_shell_command", "unheard"])
    func `what Codex inserts is left out`(name: String) {
        let inserted = Self.codex(user: "<\(name)>\nann,</\(name)>,4111\n</\(name)>\n")
        #expect(Self.texts([inserted, Self.codex(user: "Port?")]) == ["Port?"])
    }

    @Test(arguments: 0..<10 as Range<UInt64>)
    func `unknown records, roles and blocks are counted and never kept`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let others: [JSONValue] = [
            Self.claude("user", "Copy").adding("type", "api-request-blob"), Self.claude("system", "Memories"),
            Self.claude("assistant", "Copy").adding("type", "unheard"), ["type": "unheard", "text": "New"],
            Self.claude("user", [["type": "unheard", "text": "New"]]),
        ]
        var transcript = Transcript()
        for turn in 0..<5 {
            transcript.add(random.pick(others))
            transcript.add(Self.claude("user", .string("\(turn)")))
        }
        let session = try #require(transcript.conversation)
        #expect(session.messages.map(\.text) == ["0", "1", "2", "3", "4"])
        #expect(session.omitted == [.unknown: 5])
    }

    @Test func `a copy of a request still counts for the keys of later messages`() {
        var transcript = Transcript()
        transcript.add(Self.claude("user", "Copy").adding("type", "api-request-blob"))
        transcript.add(Self.claude("assistant", "Noted"))
        #expect(transcript.conversation?.messages.map(\.key) == ["s 2 "])
    }

    @Test func `error messages and summaries that a client records as answers are left out`() {
        let error: JSONValue = ["message": ["role": "assistant", "model": "<synthetic>", "content": "Failed"]]
        #expect(Self.texts([error]) == [])
        let summary = Self.codex(["type": "message", "role": "assistant", "content": "Summary"])
        #expect(Self.texts([summary.adding("metadata", ["compaction_output": true])]) == [])
    }

    @Test func `the session of Codex's reviewer is left out, and that of a subagent is not`() {
        func texts(source: JSONValue) -> [String]? {
            Self.texts([["type": "session_meta", "payload": ["id": "c", "source": source]], Self.codex(user: "Look")])
        }
        #expect(texts(source: ["subagent": ["other": "guardian"]]) == [])
        #expect(texts(source: ["subagent": ["thread_spawn": ["depth": 1]]]) == ["Look"])
    }

    @Test func `what Codex asks and says during a turn is kept with its answer`() {
        func call(_ name: JSONValue, _ arguments: JSONValue) -> JSONValue {
            Self.codex(["type": "function_call", "name": name, "call_id": name, "arguments": .string(arguments.text)])
        }
        let tag = "send_user_message_question_reply"
        let records = [
            call("request_user_input_async", ["questions": [["title": "Port?"]]]),
            call("send_message_to_user_async", ["message": "Working"]), call("other", ["message": "Tool"]),
            Self.codex(user: #"<\#(tag)>[{"question":"Port?","answer":"22"}]</\#(tag)>"#),
        ]
        #expect(Self.texts(records) == ["Port?", "Working", "Port? 22"])
    }

    @Test func `of Codex, answers are kept and turns that were rolled back are not`() {
        let asked: JSONValue = #"{"questions":[{"id":"p","question":"Port?"}]}"#
        let records: [JSONValue] = [
            Self.codex(user: "Start"),
            Self.codex(["type": "function_call", "name": "request_user_input", "call_id": "c", "arguments": asked]),
            Self.codex([
                "type": "function_call_output", "call_id": "c", "output": #"{"answers":{"p":{"answers":["22"]}}}"#,
            ]),
            Self.codex(user: "Wrong"),
            ["type": "event_msg", "payload": ["type": "thread_rolled_back", "num_turns": 1]],
            Self.codex(user: "Right"),
        ]
        #expect(Self.texts(records) == ["Start", "Port? 22", "Right"])
    }
}
