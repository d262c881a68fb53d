/// Quotes the words of the commands that Mneme prints.
///
/// It works on scalars, because a quote and a combining mark form one `Character`.
extension String {
    /// This text as one word of sh, bash, zsh or fish, quoted only if necessary.
    package var shellWord: String {
        let isPlain = utf8.allSatisfy { byte in
            (0x30...0x39).contains(byte) || (0x61...0x7a).contains(byte | 0x20) || "_-./:=,@+%".utf8.contains(byte)
        }
        // zsh expands a leading `=`, and fish a leading `%`.
        return isPlain && !isEmpty && !hasPrefix("=") && !hasPrefix("%") ? self : quotedShellWord
    }

    /// This text in quotes. A control character is spelled with `printf`, since output for a terminal would escape it.
    package var quotedShellWord: String {
        var word = "'"
        var hasSubstitution = false
        var scalars = unicodeScalars[...]
        while let scalar = scalars.popFirst() {
            guard scalar.isControl else {
                // In fish, a backslash escapes inside single quotes too, and a `$` there is an error after a substitution.
                let isEscaped = scalar == "'" || scalar == "\\" || (scalar == "$" && hasSubstitution)
                word += isEscaped ? "'\\\(scalar)'" : String(scalar)
                continue
            }
            // The shell removes line feeds from the end of a program's output, so these take the next scalar along.
            var run = String(scalar).utf8.map(\.self)
            while run.last == 0x0a, let next = scalars.popFirst() { run += String(next).utf8 }
            guard run.last != 0x0a else { return word + String(decoding: run, as: UTF8.self) + "'" }
            let octal = run.map { "\\" + String(0o1000 + Int($0), radix: 8).dropFirst() }.joined()
            word += "'\"$(printf '\(octal)')\"'"
            hasSubstitution = true
        }
        return word + "'"
    }
}

extension [String] {
    /// A command line that runs a program with exactly these arguments.
    package var shellCommand: String { map(\.shellWord).joined(separator: " ") }

    /// The same with these operands, none of which is taken for an option.
    package func shellCommand(with operands: [String]) -> String {
        (self + (operands.contains { $0.hasPrefix("-") } ? ["--"] : []) + operands).shellCommand
    }
}
