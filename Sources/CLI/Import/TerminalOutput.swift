import TextFormats

/// Text that may have been copied from a terminal.
package enum TerminalOutput {
    /// Removes the escape sequences and control characters of pasted terminal output, and ends all lines with LF.
    package static func withoutControls(_ text: String) -> String {
        let text = WrittenText.withPlainLineEnds(text)
        guard WrittenText.controlCharacter(in: text) != nil else { return text }
        var plain = String.UnicodeScalarView()
        var rest = text.unicodeScalars[...]
        while let scalar = rest.popFirst() {
            switch scalar {
            case "\u{1B}": rest = afterEscape(rest)
            case "\n", "\r", "\u{B}", "\u{C}", "\u{85}": plain.append("\n")
            case "\t", " "..."~", "\u{A0}"...: plain.append(scalar)
            default: break
            }
        }
        return String(plain)
    }

    /// Skips the rest of a colour or cursor code, a window title or link, or a choice of character set.
    private static func afterEscape(_ text: Substring.UnicodeScalarView) -> Substring.UnicodeScalarView {
        switch text.first {
        case "[":
            let rest = text.dropFirst().drop { ("0"..."?").contains($0) }
            return rest.first.map { ("@"..."~").contains($0) } == true ? rest.dropFirst() : rest
        case "]":
            let rest = text.drop { $0 >= " " }
            return rest.first == "\u{7}" || rest.starts(with: ["\u{1B}", "\\"]) ? rest : text
        case "(": return text.dropFirst(2)
        case "\\": return text.dropFirst()
        default: return text
        }
    }
}
