/// Escapes the characters that can control a terminal or disguise text: C0, DEL, C1, bidirectional controls, and the
/// line and paragraph separators.
///
/// It uses JSON's escape notation and leaves backslashes unchanged. Escaped JSON therefore parses to the same values,
/// and escaping twice changes nothing. It is for display only: canonical JSON, which is part of the state digest, does
/// not use it.
extension String {
    /// The text as one line, with all control characters escaped.
    package var escapedLine: String { escapingControls(keepsLayout: false) }

    /// The text with all control characters escaped except line feeds and tabs.
    package var escapedBlock: String { escapingControls(keepsLayout: true) }

    private func escapingControls(keepsLayout: Bool) -> String {
        var escaped = ""
        var rest = unicodeScalars[...]
        while let index = rest.firstIndex(where: { $0.isControl && !(keepsLayout && ($0 == "\n" || $0 == "\t")) }) {
            escaped += String(Substring(rest[..<index]))
            escaped += rest[index].escapeSequence
            rest = rest[rest.index(after: index)...]
        }
        return escaped.isEmpty ? self : escaped + String(Substring(rest))
    }
}

extension Unicode.Scalar {
    var isControl: Bool {
        switch value {
        case 0x20..<0x7f: false
        case 0..<0x20, 0x7f...0x9f, 0x061c, 0x200e, 0x200f, 0x2028...0x202e, 0x2066...0x2069: true
        default: false
        }
    }

    fileprivate var escapeSequence: String {
        switch self {
        case "\n": return #"\n"#
        case "\r": return #"\r"#
        case "\t": return #"\t"#
        default:
            let digits = String(value, radix: 16)
            return #"\u"# + String(repeating: "0", count: 4 - digits.count) + digits
        }
    }
}
