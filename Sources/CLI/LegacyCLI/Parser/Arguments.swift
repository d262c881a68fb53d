import ClusterTools
import StoreAccess

/// Parses a command line with the grammar and the error phrases of v0.6.3.
///
/// Global options may appear anywhere. `-n x`, `-nx`, `-n=x`, `--namespace x` and `--namespace=x` are equivalent.
struct Arguments: Sendable {
    enum Request: Sendable { case run, help, version }

    private(set) var route: Route
    private(set) var request = Request.run
    private var values: [String: [String]] = [:]
    /// The parameters given since the last command name. They override the same options given before that name.
    private var own: Set<String> = []

    /// - Throws: a failure with exit code 2 for a usage error.
    init(_ words: [String], program: Subcommand) throws(CommandFailure) {
        route = Route(rows: [program])
        var rest = words[...]
        var takesOptions = true
        while request == .run, let word = rest.popFirst() {
            if takesOptions, word == "--" {
                takesOptions = false
            } else if takesOptions, word.utf8.count > 1, word.utf8.first == UInt8(ascii: "-") {
                try takeOption(word, &rest)
            } else if word == "help", !route.command.actions.isEmpty {
                for name in rest.prefix(while: { !$0.hasPrefix("-") }) { try descend(to: name) }
                request = .help
            } else if !route.command.actions.isEmpty {
                try descend(to: word)
            } else {
                guard let positional = nextPositional else { throw unexpected(word) }
                try set(positional, word)
            }
        }
        if request == .run { try validate() }
    }

    func isGiven(_ name: String) -> Bool { values[name] != nil }
    func all(_ name: String) -> [String] { values[name] ?? [] }

    /// Returns the given value, or the default.
    subscript(name: String) -> String? {
        values[name]?.last ?? route.command.parameters.first { $0.name == name }?.fallback
    }

    private var nextPositional: Parameter? { route.positionals.first { values[$0.name] == nil || $0.isRepeatable } }

    private mutating func descend(to name: String) throws(CommandFailure) {
        guard let action = route.command.actions.first(where: { $0.name == name }) else {
            let tip = Spelling.nearest(to: name, in: route.command.actions.map(\.name)).map { "did you mean '\($0)'?" }
            throw usageError("unrecognized subcommand '\(name)'", tip: tip)
        }
        route.rows.append(action)
        own = []
    }

    /// Splits the word by Unicode scalars, because a value may start with a combining mark that would merge with `=`.
    private mutating func takeOption(_ word: String, _ rest: inout ArraySlice<String>) throws(CommandFailure) {
        let scalars = word.unicodeScalars.dropFirst()
        let isLong = scalars.first == "-"
        let head = isLong ? scalars.dropFirst().prefix { $0 != "=" } : scalars.prefix(1)
        let name = String(head)
        let tail = scalars[head.endIndex...]
        if word == "--help" || word == "-h" { request = .help }
        if word == "--version" || word == "-V", route.rows.count == 1 || !route.isLegacy { request = .version }
        guard request == .run else { return }
        guard let option = route.options.first(where: { isLong ? $0.name == name : $0.letter == name.first }) else {
            guard let positional = nextPositional, positional.takesDashes else { throw unexpected(word) }
            return try set(positional, word)
        }
        if option.kind == .flag {
            guard tail.isEmpty else { throw usageError("unexpected value in '\(word)': '\(option.label)' takes none") }
            return try set(option, "")
        }
        guard tail.isEmpty else { return try set(option, String(tail.first == "=" ? tail.dropFirst() : tail)) }
        guard let value = rest.popFirst() else { throw usageError("a value is required for '\(option.label)'") }
        guard option.takesDashes || value == "-" || !value.hasPrefix("-") else {
            throw usageError(
                "a value is required for '\(option.label)', but unexpected argument '\(value)' was found",
                tip: "if that is the value, write '--\(option.name)=\(value)'")
        }
        try set(option, value)
    }

    private mutating func set(_ parameter: Parameter, _ value: String) throws(CommandFailure) {
        if let expectation = parameter.expectation(missedBy: value) {
            throw usageError("invalid value '\(value)' for '\(parameter.label)': \(expectation)")
        }
        guard own.insert(parameter.name).inserted || parameter.isRepeatable else {
            throw usageError("the argument '\(parameter.label)' cannot be used multiple times")
        }
        values[parameter.name, default: []].append(value)
    }

    private func validate() throws(CommandFailure) {
        guard route.command.handler != nil else {
            let names = route.command.actions.map(\.name).joined(separator: ", ")
            guard route.isLegacy else { throw usageError("a subcommand is required: \(names)") }
            throw CommandFailure("error: a subcommand is required\n\n" + HelpText(route).text, code: 2)
        }
        let parameters = route.command.parameters
        let given = parameters.filter { isGiven($0.name) }
        for parameter in given {
            guard let conflict = given.first(where: { parameter.conflicts.contains($0.name) }) else { continue }
            throw usageError("the argument '\(parameter.label)' cannot be used with '\(conflict.label)'")
        }
        let wanted = given.flatMap(\.requirements)
        let missing = parameters.filter { ($0.isRequired || wanted.contains($0.name)) && !own.contains($0.name) }
        guard missing.isEmpty else {
            throw usageError(
                "the following required arguments were not provided:" + missing.map { "\n  \($0.label)" }.joined())
        }
    }

    private func unexpected(_ word: String) -> CommandFailure {
        var tip = route.positionals.isEmpty ? nil : "put a text of several words in quotes"
        if route.options.contains(where: { $0.name == "content" }), !isGiven("content"), !route.isLegacy {
            tip = "put -c before the new text"
        }
        if word.hasPrefix("-") {
            tip = Spelling.nearest(to: word, in: route.options.map { "--" + $0.name }).map { "did you mean '\($0)'?" }
        }
        return usageError("unexpected argument '\(word)' found", tip: tip)
    }

    private func usageError(_ text: String, tip: String? = nil) -> CommandFailure {
        let parts = [
            "error: \(text)", tip.map { "  tip: \($0)" }, HelpText(route).usage,
            "See '\(route.words) --help' for more information.",
        ]
        var failure = CommandFailure(parts.compactMap { $0 }.joined(separator: "\n\n"), code: 2)
        failure.usageProblem = (route.path, text + (tip.map { "; \($0)" } ?? ""))
        return failure
    }
}
