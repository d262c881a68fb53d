/// Reads the reply of a language model. Models add Markdown, numbering and introductions even when told not to.
struct ModelReply {
    private static let markup = Set("*_`\"'[]")

    private let text: String

    init(_ text: String) { self.text = text }

    /// The items of a list, which are separated by lines or commas.
    var items: [String] {
        text.split(whereSeparator: \.isNewline).filter { !$0.contains("```") }.map(Self.plain)
            .filter { !$0.hasSuffix(":") }.flatMap { $0.split(separator: ",").map(Self.plain) }.filter { !$0.isEmpty }
    }

    /// Whether the reply starts with yes or with no, or nil if it starts with neither.
    var verdict: Bool? {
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
