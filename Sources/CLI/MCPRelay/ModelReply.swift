import Foundation
import JSON
import TextFormats

/// Reads the reply of a language model. Models add Markdown, JSON, numbering and introductions even when told not to.
struct ModelReply {
    private static let markup = Set("*_`\"'[]")

    /// The reply, without a code fence around the whole of it.
    private let text: String
    /// The reply, or its first fenced block, if that is a JSON list or object.
    private let json: JSONValue?

    init(_ reply: String) {
        let parts = WrittenText.trimmed(reply).components(separatedBy: "```")
        // The rest of the opening line names the language.
        let block =
            parts.count < 3
            ? nil : parts[1].replacing(/^[a-z]*[ \t]*\r?\n|^json/.matchingSemantics(.unicodeScalar), with: "")
        let isFenced = parts.count == 3 && parts[0].isEmpty && parts[2].isEmpty
        text = WrittenText.trimmed(isFenced ? block ?? reply : reply)
        // Most replies are not JSON.
        let value = try? JSONValue.parse(block ?? text)
        json = value?.arrayValue != nil || value?.objectValue != nil ? value : nil
    }

    /// Removes the `<think>` block with which reasoning models begin. Nothing is left if the block does not end.
    /// - Parameter question: Some chat templates open the block themselves. A lone `</think>` then ends it, unless the
    ///   model may be quoting it from the question.
    static func withoutReasoning(_ reply: String, to question: String) -> String {
        let reply = WrittenText.trimmed(reply)
        let isOpened = reply.hasPrefix("<think>")
        guard let end = reply.range(of: "</think>") else { return isOpened ? "" : reply }
        return isOpened || !question.contains("</think>")
            ? WrittenText.trimmed(String(reply[end.upperBound...])) : reply
    }

    /// The members of an object, or the elements of a list.
    private var values: [JSONValue]? { json.map { $0.arrayValue ?? $0.objectValue?.members.map(\.value) ?? [] } }

    /// The text of a summary, or nil if there is none. A JSON reply must hold nothing else.
    var paragraph: String? {
        guard let values, text.hasPrefix("{") || text.hasPrefix("[") else { return text.isEmpty ? nil : text }
        return values.count == 1 && values[0] != "" ? values[0].stringValue : nil
    }

    /// The items of a list, which are separated by lines or commas.
    var items: [String] {
        let listed = values.map { ($0.lazy.compactMap(\.arrayValue).first ?? $0).compactMap(\.stringValue) }
        return (listed?.joined(separator: "\n") ?? text).split(whereSeparator: \.isNewline).filter {
            !$0.contains("```")
        }.map(Self.plain)
            .filter { !$0.hasSuffix(":") }.flatMap { $0.split(separator: ",").map(Self.plain) }.filter { !$0.isEmpty }
    }

    /// Whether the reply starts with yes or with no, or nil if it starts with neither.
    var verdict: Bool? {
        guard let values else { return Self.verdict(text) }
        // An explanation beside the verdict may also begin with "no".
        let found = Set(
            values.compactMap { $0.boolValue ?? $0.stringValue.flatMap { $0.contains(" ") ? nil : Self.verdict($0) } })
        return found.count == 1 ? found.first : nil
    }

    private static func verdict(_ text: String) -> Bool? {
        switch text.lowercased().split(whereSeparator: { !$0.isLetter }).first(where: { $0 != "answer" }) {
        case "yes": true
        case "no": false
        default: nil
        }
    }

    /// Removes a bullet or number, and the markup around an item.
    private static func plain(_ item: Substring) -> String {
        var rest = item.drop(while: \.isWhitespace)
        let marker = rest.prefix { !$0.isWhitespace }
        let isNumber = marker.count > 1 && marker.dropLast().allSatisfy(\.isNumber) && ".)".contains(marker.suffix(1))
        if isNumber || marker.allSatisfy({ "-+•".contains($0) }) { rest = rest.dropFirst(marker.count) }
        rest = rest.drop { $0.isWhitespace || $0 == "#" || markup.contains($0) }
        while let last = rest.last, last.isWhitespace || last == "." || markup.contains(last) { rest.removeLast() }
        return String(rest)
    }
}
