// Parsers for the files in `texts/`, which hold prose that would be unreadable as Swift literals.
//
// Each file starts with a description of its line format. All use `//` for comments and `#` for section headings.

import Foundation

struct TextSection: Sendable {
    var heading: String
    var lines: [String] = []

    /// Reads all sections of a text file.
    /// - Parameter name: The name of a file in the `texts` directory next to this source file.
    static func all(in name: String) throws -> [TextSection] {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appending(path: "texts/\(name)")
        var sections: [TextSection] = []
        for line in try String(contentsOf: file, encoding: .utf8).split(whereSeparator: \.isNewline) {
            if line.hasPrefix("//") { continue }
            if line.hasPrefix("# ") {
                sections.append(TextSection(heading: String(line.dropFirst(2))))
            } else {
                guard !sections.isEmpty else { throw EvalError("\(name) has a line before its first section: \(line)") }
                sections[sections.count - 1].lines.append(String(line))
            }
        }
        return sections
    }
}

/// A storyline that one of two friends narrates in scenes that are weeks apart.
struct Story: Sendable {
    struct Turn: Sendable {
        var isNarrator: Bool
        var text: String
        /// The label by which queries refer to this turn, or nil if it is not relevant to any query.
        var label: String?
        /// The number of days between the event that the turn describes and the turn itself.
        var daysBefore = 0
    }
    struct Query: Sendable {
        var kind: QueryKind
        var text: String
        var relevant: [String]
    }

    var topics: [String]
    var scenes: [[Turn]] = []
    var queries: [Query] = []

    init(_ section: TextSection) throws {
        topics = Words.list(section.heading)
        for line in section.lines {
            if line == "-" {
                scenes.append([])
                continue
            }
            guard let colon = line.firstIndex(of: ":"), !scenes.isEmpty else { throw Self.unreadable(line) }
            let head = line[..<colon].split(separator: " ").map(String.init)
            let text = String(line[colon...].dropFirst(2))
            if head.first == "A" || head.first == "B" {
                let mark = head.dropFirst().first?.split(separator: "-") ?? []
                let turn = Turn(
                    isNarrator: head.first == "A", text: text, label: mark.first.map(String.init),
                    daysBefore: mark.dropFirst().first.flatMap { Int($0) } ?? 0)
                scenes[scenes.count - 1].append(turn)
            } else {
                let labels = Set(scenes.joined().compactMap(\.label))
                guard head.count > 1, let kind = QueryKind(rawValue: "talk-\(head[0])"),
                    labels.isSuperset(of: head.dropFirst())
                else { throw Self.unreadable(line) }
                queries.append(Query(kind: kind, text: text, relevant: Array(head.dropFirst())))
            }
        }
    }

    private static func unreadable(_ line: String) -> EvalError {
        EvalError("stories.txt has a line that is neither a turn nor a question about one: \(line)")
    }
}

/// Generates small talk that has the same names and topics as the queries, but is not relevant to any of them.
struct Chatter: Sendable {
    private let tables: [String: [String]]

    init() throws {
        tables = Dictionary(try TextSection.all(in: "chatter.txt").map { ($0.heading, $0.lines) }) { $0 + $1 }
        for name in ["greetings", "farewells", "openers", "listener", "teller", "closers"]
        where tables[name]?.isEmpty != false { throw EvalError("chatter.txt has no \(name)") }
    }

    func line(_ table: String, to listener: String, _ draw: inout Sampler) -> String {
        draw.one(of: tables[table] ?? [""]).replacing("{you}", with: listener)
    }

    /// Generates one to three sentences of small talk about a story.
    func remark(
        on story: Story, beside other: Story, byNarrator: Bool, to listener: String, _ draw: inout Sampler
    ) -> String {
        let body = line(byNarrator ? "teller" : "listener", to: listener, &draw)
            .replacing("{topic}", with: draw.any(of: story.topics))
            .replacing("{other}", with: draw.any(of: other.topics))
        var sentences = [body]
        if draw.chance(0.6) { sentences.insert(line("openers", to: listener, &draw), at: 0) }
        if draw.chance(0.5) { sentences.append(line("closers", to: listener, &draw)) }
        return sentences.joined(separator: " ")
    }
}
