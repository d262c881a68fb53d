/// Reads a command line by the grammar of v0.6.3, and words its complaints as scripts know them.
///
/// Options of the program stand anywhere; `-n x`, `-nx`, `-n=x`, `--namespace x` and `--namespace=x` are the same.
struct Arguments: Sendable {
    enum Request: Sendable { case run, help, version }

    private(set) var route: Route
    private(set) var request = Request.run
    private var values: [String: [String]] = [:]
    /// What was given since the last command word. An option behind that word overrides the same one before it.
    private var own: Set<String> = []

    /// - Throws: a failure with the exit code for wrong usage.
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
        if request == .run { try checkWhole() }
    }

    func isGiven(_ name: String) -> Bool { values[name] != nil }
    func all(_ name: String) -> [String] { values[name] ?? [] }

    /// The value that was given, else the default.
    subscript(name: String) -> String? {
        values[name]?.last ?? route.command.parameters.first { $0.name == name }?.fallback
    }

    private var nextPositional: Parameter? { route.positionals.first { values[$0.name] == nil } }

    private mutating func descend(to name: String) throws(CommandFailure) {
        guard let action = route.command.actions.first(where: { $0.name == name }) else {
            let tip = Self.nearest(to: name, in: route.command.actions.map(\.name)).map { "did you mean '\($0)'?" }
            throw complaint("unrecognized subcommand '\(name)'", tip: tip)
        }
        route.rows.append(action)
        own = []
    }

    /// Words are cut as scalars, because a value may begin with a mark that would join the sign before it.
    private mutating func takeOption(_ word: String, _ rest: inout ArraySlice<String>) throws(CommandFailure) {
        let scalars = word.unicodeScalars.dropFirst()
        let isLong = scalars.first == "-"
        let head = isLong ? scalars.dropFirst().prefix { $0 != "=" } : scalars.prefix(1)
        let name = String(head)
        let tail = scalars[head.endIndex...]
        if word == "--help" || word == "-h" { request = .help }
        if word == "--version" || word == "-V", route.rows.count == 1 { request = .version }
        guard request == .run else { return }
        guard let option = route.options.first(where: { isLong ? $0.name == name : $0.letter == name.first }) else {
            guard let positional = nextPositional, positional.takesDashes else { throw unexpected(word) }
            return try set(positional, word)
        }
        if option.kind == .flag {
            guard tail.isEmpty else { throw complaint("unexpected value in '\(word)': '\(option.label)' takes none") }
            return try set(option, "")
        }
        guard tail.isEmpty else { return try set(option, String(tail.first == "=" ? tail.dropFirst() : tail)) }
        guard let value = rest.popFirst() else { throw complaint("a value is required for '\(option.label)'") }
        guard option.takesDashes || value == "-" || !value.hasPrefix("-") else {
            throw complaint(
                "a value is required for '\(option.label)', but unexpected argument '\(value)' was found",
                tip: "if that is the value, write '--\(option.name)=\(value)'")
        }
        try set(option, value)
    }

    private mutating func set(_ parameter: Parameter, _ value: String) throws(CommandFailure) {
        if let expectation = parameter.expectation(missedBy: value) {
            throw complaint("invalid value '\(value)' for '\(parameter.label)': \(expectation)")
        }
        guard own.insert(parameter.name).inserted || parameter.isRepeatable else {
            throw complaint("the argument '\(parameter.label)' cannot be used multiple times")
        }
        values[parameter.name, default: []].append(value)
    }

    private func checkWhole() throws(CommandFailure) {
        guard route.command.handler != nil else {
            throw CommandFailure("error: a subcommand is required\n\n" + HelpText(route).text, code: 2)
        }
        let parameters = route.command.parameters
        let given = parameters.filter { isGiven($0.name) }
        for parameter in given {
            guard let rival = given.first(where: { parameter.rivals.contains($0.name) }) else { continue }
            throw complaint("the argument '\(parameter.label)' cannot be used with '\(rival.label)'")
        }
        let wanted = given.flatMap(\.companions)
        let missing = parameters.filter { ($0.isRequired || wanted.contains($0.name)) && !own.contains($0.name) }
        guard missing.isEmpty else {
            throw complaint(
                "the following required arguments were not provided:" + missing.map { "\n  \($0.label)" }.joined())
        }
    }

    private func unexpected(_ word: String) -> CommandFailure {
        var tip = route.positionals.isEmpty ? nil : "put a text of several words in quotes"
        if word.hasPrefix("-") {
            tip = Self.nearest(to: word, in: route.options.map { "--" + $0.name }).map { "did you mean '\($0)'?" }
        }
        return complaint("unexpected argument '\(word)' found", tip: tip)
    }

    private func complaint(_ text: String, tip: String? = nil) -> CommandFailure {
        let parts = [
            "error: \(text)", tip.map { "  tip: \($0)" }, HelpText(route).usage,
            "'\(route.words) --help' says more.",
        ]
        return CommandFailure(parts.compactMap { $0 }.joined(separator: "\n\n"), code: 2)
    }

    /// The name that at most two slips of the fingers turn into the word, by Levenshtein's distance.
    private static func nearest(to word: String, in names: [String]) -> String? {
        let typed = Array(word.utf8.prefix(64))
        func distance(_ name: String) -> Int {
            var row = Array(0...typed.count)
            for byte in name.utf8 {
                var next = [row[0] + 1]
                for place in typed.indices {
                    next.append(min(next[place] + 1, row[place + 1] + 1, row[place] + (typed[place] == byte ? 0 : 1)))
                }
                row = next
            }
            return row[typed.count]
        }
        return names.filter { distance($0) <= 2 }.min { distance($0) < distance($1) }
    }
}
