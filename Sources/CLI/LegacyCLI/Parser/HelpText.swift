/// Generates the output of `ai-memory --help` and `ai-memory man`.
struct HelpText {
    private typealias Section = (title: String, entries: [(term: String, text: String)])
    /// If fewer columns remain beside the terms, the descriptions are printed below them.
    private static let textColumnsMin = 36

    private let route: Route

    init(_ route: Route) { self.route = route }

    var usage: String {
        let command = route.command
        let action = command.actions.isEmpty ? [] : [command.handler == nil ? "<COMMAND>" : "[COMMAND]"]
        let required = (route.options.filter(\.isRequired) + route.positionals).map(\.label)
        return (["Usage:", route.words, "[OPTIONS]"] + required + action).joined(separator: " ")
    }

    var text: String { text(columns: Terminal.columns ?? 100) }

    func text(columns: Int) -> String {
        var lines = Self.wrapped(route.command.summary, columns) + ["", usage]
        for (title, entries) in sections {
            lines += ["", "\(title):"]
            let beside = 4 + (entries.map(\.term.count).max() ?? 0)
            let indent = columns - beside < Self.textColumnsMin ? 10 : beside
            for (term, text) in entries {
                var first = "  " + term
                if indent != beside {
                    lines.append(first)
                    first = ""
                }
                for line in Self.wrapped(text, columns - indent) {
                    lines.append(first.rightPadded(to: indent) + line)
                    first = ""
                }
            }
        }
        return lines.joined(separator: "\n")
    }

    private var sections: [Section] {
        var options = route.options.map(Self.entry) + [("-h, --help", "Print this help")]
        if route.rows.count == 1 { options.append(("-V, --version", "Print the version")) }
        let all: [Section] = [
            ("Commands", route.command.actions.map { ($0.name, $0.summary) }),
            ("Arguments", route.positionals.map(Self.entry)), ("Options", options),
        ]
        return all.filter { !$0.entries.isEmpty }
    }

    private static func entry(_ parameter: Parameter) -> (term: String, text: String) {
        let letter = parameter.isPositional ? "" : parameter.letter.map { "-\($0), " } ?? "    "
        let choices = parameter.choices.isEmpty ? "" : " [\(parameter.choices.joined(separator: ", "))]"
        return (
            letter + parameter.label, parameter.help + choices + (parameter.fallback.map { " [default: \($0)]" } ?? "")
        )
    }

    private static func wrapped(_ text: String, _ columns: Int) -> [String] {
        text.split(separator: " ").reduce(into: []) { lines, word in
            guard let last = lines.last, last.count + 1 + word.count <= columns else {
                return lines.append(String(word))
            }
            lines[lines.count - 1] = last + " " + word
        }
    }

    /// Generates one man(7) page for the program and all its commands.
    static func manual(of program: Subcommand, version: String) -> String {
        func escaped(_ text: String) -> String {
            "\\&" + text.replacing("\\", with: "\\e").replacing("-", with: "\\-")
        }
        func list(_ parameters: [Parameter]) -> [String] {
            parameters.map(entry).flatMap {
                [".TP", "\\fB\(escaped(String($0.term.trimmingPrefix("    "))))\\fR", escaped($0.text)]
            }
        }
        var lines = [
            ".TH \(program.name.uppercased()) 1 \"\" \"\(program.name) \(version)\" \"User Commands\"", ".SH NAME",
            "\(program.name) \\- \(program.summary)", ".SH SYNOPSIS",
            "\\fB\(escaped(program.name))\\fR [OPTIONS] <COMMAND>",
            ".SH OPTIONS",
        ]
        lines += list(program.parameters) + [".SH COMMANDS"]
        for route in program.routes.dropFirst() {
            lines +=
                [".SS \"\(escaped(route.words))\"", escaped(route.command.summary)] + list(route.command.parameters)
        }
        lines += [
            ".SH FILES", ".TP", escaped("~/.config/ai-memory/config.toml"), "Settings.", ".TP", "<DB>.mneme/",
            "The memories of the database <DB>.", ".SH EXIT STATUS",
            "0 for success, 1 for a failure, 2 for a usage error.",
            ".SH SEE ALSO", "\\fBmneme\\fR(1)",
        ]
        return lines.joined(separator: "\n")
    }
}
