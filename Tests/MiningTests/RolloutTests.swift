import Import
import JSON
import Randomness
import Testing

@testable import Mining

/// Codex sessions that continue in new files after edited prompts.
struct RolloutTests {
    /// Writes files as Codex does.
    private struct Session {
        private(set) var records: [[JSONValue]] = [[["type": "session_meta", "ordinal": 0, "payload": ["id": "100"]]]]
        private(set) var shown: [(text: String, file: Int, ordinal: Int)] = []
        private var ordinal = 0

        var files: [ExportFile] {
            records.enumerated().map { number, records in
                let name = "rollout-2026-03-09T10-15-00-100\(number == 0 ? "" : "_\(100 + number)").jsonl"
                return ExportFile(path: name, location: "") {
                    var bytes: [UInt8]? = Array(records.map(\.text).joinedLines.utf8)
                    return ByteStream { bytes.take() }
                }
            }
        }

        mutating func say(_ text: String) {
            ordinal += 1
            let item: JSONValue = ["type": "message", "role": "user", "content": .string(text)]
            records[records.count - 1].append(["type": "response_item", "ordinal": .count(ordinal), "payload": item])
            shown.append((text, records.count - 1, ordinal))
        }

        mutating func edit(_ index: Int) {
            ordinal = shown[index].ordinal
            let base: JSONValue = [
                "thread_id": .string("\(100 + shown[index].file)"), "end_ordinal_exclusive": .count(ordinal),
            ]
            let header: JSONValue = ["id": "100", "history_base": base]
            records.append([["type": "session_meta", "ordinal": .count(ordinal), "payload": header]])
            shown.removeSubrange(index...)
        }

        func read(_ input: [ExportFile]) throws -> (messages: [Conversation.Message], problems: [String]) {
            var rollouts = Rollouts()
            rollouts.add(input: input)
            let file = try #require(input.first { !rollouts.isSuperseded($0) })
            let own = try #require(records.last)
            let history = rollouts.history(before: file, own[0])
            let transcript = own.reduce(into: history.0) { $0.add($1) }
            return (transcript.conversation?.messages ?? [], history.problems.map(\.description))
        }
    }

    @Test(arguments: 0..<10 as Range<UInt64>)
    func `after any edits, the shown messages are kept, and each has a lasting key of its own`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var session = Session()
        var textsByKey: [String?: String] = [:]
        for turn in 10..<22 {
            if turn > 10, random.chance(1, of: 2) { session.edit(random.next(below: session.shown.count)) }
            session.say("\(turn)")
            let (messages, problems) = try session.read(session.files.shuffled(using: &random))
            #expect(messages.map(\.text) == session.shown.map(\.text))
            #expect(problems == [])
            for message in messages {
                #expect(textsByKey.updateValue(message.text, forKey: message.key) ?? "\(turn)" == message.text)
            }
        }
        #expect(textsByKey.count == 12)
    }

    @Test func `a missing base is reported, and the earlier key of a message is recognized`() throws {
        var session = Session()
        session.say("One")
        session.say("Withdrawn")
        session.edit(1)
        session.say("Second")
        #expect(try session.read(session.files).messages.map(\.formerKey) == [nil, "100 1 6"])
        #expect(try session.read([session.files[1]]).problems.first?.contains("are missing") == true)
    }
}
