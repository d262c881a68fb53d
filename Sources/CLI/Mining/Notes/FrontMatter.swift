import TextFormats

/// The top-level fields of a note's front matter, each as one line of text.
///
/// It reads the scalars that YAML libraries write: plain, quoted and block scalars, on any number of lines. A YAML
/// parser would refuse what people type, such as `title: Plan: part 2`, and would cut `title: Issue #12`.
struct FrontMatter {
    /// The lines after the colon of each field. Names are in lower case, and the first field of a name counts.
    private var fields: [String: [String]] = [:]

    /// - Parameter lines: The lines between the two `---`, without empty ones.
    init(_ lines: some Collection<Substring>) {
        let indentation = lines.first?.prefix(while: \.isWhitespace).count ?? 0
        var current: String?
        for line in lines {
            let text = WrittenText.trimmed(String(line))
            // The items of a list need no indentation.
            if line.prefix(while: \.isWhitespace).count > indentation || text.hasPrefix("- ") {
                if let current { fields[current]?.append(text) }
                continue
            }
            let pair = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            let name = WrittenText.trimmed(pair[0].lowercased().filter { $0 != "\"" && $0 != "'" })
            current = pair.count == 2 && fields[name] == nil ? name : nil
            if current != nil { fields[name] = [WrittenText.trimmed(String(pair[1]))] }
        }
    }

    /// The text of a field, or nil if it is absent, empty or unreadable.
    subscript(name: String) -> String? {
        fields[name].flatMap(Self.scalar).flatMap { $0.isEmpty ? nil : $0 }
    }

    /// The text of a field up to the end of its first line, after which a date may have a remark.
    func firstLine(of name: String) -> String? { fields[name].flatMap { Self.scalar([$0[0]]) } }

    /// Whether the field is a list, a mapping or an alias, or has a quote that never ends.
    func isUnreadable(_ name: String) -> Bool { fields[name].map { Self.scalar($0) == nil } ?? false }

    private static func scalar(_ written: [String]) -> String? {
        // An anchor or a tag, as in `&id001 2024-03-09`, `!!str 2024` and `! 'a: b'`.
        let start = String(written[0].trimmingPrefix(/(?:(?:&id\d+|!!str|!!timestamp|!(?= ['"]))(?: +|$))*/))
        if start.wholeMatch(of: /[|>][-+1-9]{0,2}(?: +#.*)?/) != nil {
            return written.dropFirst().joined(separator: " ")
        }
        let lines = (start.isEmpty ? [] : [start]) + written.dropFirst()
        guard let first = lines.first, first != "null", first != "~" else { return "" }
        if let quote = first.unicodeScalars.first, quote == "\"" || quote == "'" {
            return unquoted(lines, quote: quote) ?? (lines.count == 1 ? first : nil)
        }
        if first.wholeMatch(of: /\*id\d+/) != nil || (start.isEmpty && first.hasPrefix("- ")) { return nil }
        let rest = written.dropFirst().filter { !$0.hasPrefix("#") }
        // A library quotes a text that has a colon and a space, so on a further line they make a mapping.
        if rest.contains(where: { $0.hasSuffix(":") || $0.contains(": ") }) { return start.isEmpty ? nil : start }
        return ((start.isEmpty ? [] : [start]) + rest).joined(separator: " ")
    }

    /// - Returns: nil unless the text ends with its quote, or with a comment after that.
    private static func unquoted(_ lines: [String], quote: Unicode.Scalar) -> String? {
        let joined = lines.joined(separator: "\n").unicodeScalars.dropFirst()
        guard let end = joined.lastIndex(of: quote) else { return nil }
        let tail = String(joined[end...].dropFirst())
        guard tail.isEmpty || tail.prefixMatch(of: /\s+#/) != nil else { return nil }
        var rest = joined[..<end]
        var text = String.UnicodeScalarView()
        while let scalar = rest.popFirst() {
            if scalar == "\\", quote == "\"", let escaped = unescaped(&rest) {
                text.append(contentsOf: escaped.unicodeScalars)
                continue
            }
            if scalar == "'", quote == "'", rest.first == "'" { rest.removeFirst() }
            text.append(scalar == "\n" ? " " : scalar)
        }
        return String(text)
    }

    /// Reads what follows a backslash. Any other escape stays as it is. A title has no use for `\n` or `\t`, whereas
    /// people type `C:\new` and `\text`.
    private static func unescaped(_ rest: inout Substring.UnicodeScalarView) -> String? {
        let plain: [Unicode.Scalar: String] = [
            "\n": "", "\"": "\"", "\\": "\\", "/": "/", " ": " ", "_": "\u{A0}",
        ]
        guard let letter = rest.first else { return nil }
        if let text = plain[letter] {
            rest.removeFirst()
            return text
        }
        let lengths: [Unicode.Scalar: Int] = ["x": 2, "u": 4, "U": 8]
        guard let length = lengths[letter], case let digits = rest.dropFirst().prefix(length), digits.count == length,
            let scalar = UInt32(String(digits), radix: 16).flatMap(Unicode.Scalar.init)
        else { return nil }
        rest = rest[digits.endIndex...]
        return String(scalar)
    }
}
