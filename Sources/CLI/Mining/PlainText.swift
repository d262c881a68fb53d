import JSON

/// Turns exported text into the content of memories.
enum PlainText {
    /// Removes the marks that ChatGPT shows as citations and widgets, and keeps the words that it shows in their place.
    /// A mark is U+E200, its kind and fields separated by U+E202, and U+E201.
    static func withoutCitations(_ text: String) -> String {
        var plain = String.UnicodeScalarView()
        var rest = text.unicodeScalars[...]
        while let scalar = rest.popFirst() {
            guard scalar == "\u{E200}" || scalar == "【" else {
                if !("\u{E201}"..."\u{E206}").contains(scalar) { plain.append(scalar) }
                continue
            }
            let end: Unicode.Scalar = scalar == "【" ? "】" : "\u{E201}"
            let mark = rest.prefix { $0 != end && $0 != scalar }
            // Older exports cite as 【3†source】. Without the dagger, the brackets are ordinary punctuation.
            guard rest[mark.endIndex...].first == end, scalar != "【" || mark.contains("†") else {
                if scalar == "【" { plain.append(scalar) }
                continue
            }
            rest = rest[mark.endIndex...].dropFirst()
            let words = shownWords(mark.split(separator: "\u{E202}").map { String($0) })
            let joinsWords = words.isEmpty && rest.first?.properties.isAlphabetic == true
            plain.append(contentsOf: (joinsWords ? " " : words).unicodeScalars)
        }
        return String(plain)
    }

    private static func shownWords(_ fields: [String]) -> String {
        guard fields.first?.hasSuffix("cite") == false else { return "" }
        return fields.dropFirst().compactMap { field in
            // An entity is a JSON array whose second element is its name. Other fields are plain words.
            do { return try JSONValue.parse(field).arrayValue?.dropFirst().first?.stringValue } catch {
                return field.hasPrefix("turn") ? nil : field
            }
        }.joined(separator: " ")
    }

    /// Divides a text into pieces of at most `bytesMax` bytes, preferably before a heading, and otherwise after a
    /// paragraph, a line or a word. Pieces of only whitespace are dropped.
    static func pieces(of text: String, bytesMax: Int) -> [String] {
        guard text.utf8.count > bytesMax else { return [text] }
        let bytes = Array(text.utf8)
        let boundaries: [(Int) -> Bool] = [
            { bytes[$0 - 1] == 0x0A && bytes[$0] == UInt8(ascii: "#") },
            { bytes[$0 - 1] == 0x0A && bytes[$0 - 2] == 0x0A }, { bytes[$0 - 1] == 0x0A }, { bytes[$0 - 1] == 0x20 },
            { !UTF8.isContinuation(bytes[$0]) },
        ]
        var pieces = [String]()
        var start = 0
        while start < bytes.count {
            var end = bytes.count
            if end - start > bytesMax {
                let ends = (start + bytesMax / 2)...(start + bytesMax)
                end = boundaries.lazy.compactMap { ends.last(where: $0) }.first ?? ends.upperBound
            }
            pieces.append(String(decoding: bytes[start..<end], as: UTF8.self))
            start = end
        }
        return pieces.filter { !$0.allSatisfy(\.isWhitespace) }
    }
}
