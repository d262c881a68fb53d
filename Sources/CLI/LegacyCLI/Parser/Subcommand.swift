/// One command as a row: its name, its parameters and its handler.
///
/// The parser, the help, the manual page and the completions all read these rows, so they cannot disagree.
struct Subcommand: Sendable {
    typealias Handler = @Sendable (Call) async throws -> Void

    var name: String
    var summary: String
    var parameters: [Parameter] = []
    var actions: [Subcommand] = []
    /// nil: one of the actions has to be named.
    var handler: Handler?

    init(_ name: String, _ summary: String, _ parameters: [Parameter] = [], _ handler: @escaping Handler) {
        self.name = name
        self.summary = summary
        self.parameters = parameters
        self.handler = handler
    }

    /// - Parameters:
    ///   - parameters: hold for all actions, and may stand before or behind their names.
    ///   - otherwise: runs when no action is named.
    init(_ name: String, _ summary: String, _ parameters: [Parameter] = [], actions: [Subcommand], otherwise: Handler?)
    {
        self.name = name
        self.summary = summary
        self.parameters = parameters
        self.actions = actions
        handler = otherwise
    }

    /// This command and all below it, each with the rows that lead to it.
    var routes: [Route] { [Route(rows: [self])] + actions.flatMap(\.routes).map { Route(rows: [self] + $0.rows) } }
}

/// The way from the program to one of its commands.
struct Route: Sendable {
    /// Never empty: the program comes first.
    var rows: [Subcommand]

    var command: Subcommand { rows[rows.count - 1] }
    var words: String { rows.map(\.name).joined(separator: " ") }
    var positionals: [Parameter] { command.parameters.filter(\.isPositional) }

    /// The command's own options, then those of the rows above that it does not have itself.
    var options: [Parameter] {
        rows.reversed().flatMap(\.parameters).reduce(into: []) { found, next in
            if !next.isPositional, !found.contains(where: { $0.name == next.name }) { found.append(next) }
        }
    }
}

struct Parameter: Sendable {
    enum Kind: Sendable, Equatable {
        case flag, text, path, integer, unsigned, number
        case choice([String])
    }

    var kind: Kind
    var name: String
    var letter: Character?
    var help: String
    var fallback: String?
    var isPositional = false
    var isRequired = false
    var isRepeatable = false
    /// Its value may begin with a dash.
    var takesDashes = false
    /// Options that must be given with it, and options that must not.
    var companions: [String] = []
    var rivals: [String] = []

    static func option(
        _ name: String, _ letter: Character? = nil, _ kind: Kind = .text, or fallback: String? = nil, help: String
    ) -> Parameter {
        Parameter(kind: kind, name: name, letter: letter, help: help, fallback: fallback)
    }

    static func flag(_ name: String, help: String) -> Parameter { Parameter(kind: .flag, name: name, help: help) }

    static func argument(_ name: String, _ kind: Kind = .text, help: String) -> Parameter {
        Parameter(kind: kind, name: name, help: help, isPositional: true, isRequired: true)
    }

    var required: Parameter { with(\.isRequired, true) }
    var repeatable: Parameter { with(\.isRepeatable, true) }
    var dashed: Parameter { with(\.takesDashes, true) }
    func needing(_ names: String...) -> Parameter { with(\.companions, names) }
    func excluding(_ names: String...) -> Parameter { with(\.rivals, names) }

    private func with<Value>(_ field: WritableKeyPath<Parameter, Value>, _ value: Value) -> Parameter {
        var changed = self
        changed[keyPath: field] = value
        return changed
    }

    /// As messages and the help name it: `<ID>`, `--json`, `--title <TITLE>`.
    var label: String {
        let value = "<\(name.uppercased().replacing("-", with: "_"))>"
        return isPositional ? value : kind == .flag ? "--\(name)" : "--\(name) \(value)"
    }

    var choices: [String] { if case .choice(let names) = kind { names } else { [] } }

    /// What a value has to be, if this one is not.
    func expectation(missedBy value: String) -> String? {
        switch kind {
        case .flag, .text: nil
        case .path: value.isEmpty ? "a path is required" : nil
        case .integer: Int(value) == nil ? "expected a whole number" : nil
        case .unsigned: UInt(value) == nil ? "expected a whole number, 0 or more" : nil
        case .number: Double(value) == nil ? "expected a number" : nil
        case .choice(let names): names.contains(value) ? nil : "expected one of \(names.joined(separator: ", "))"
        }
    }
}

extension Parameter {
    static let id = argument("id", help: "The memory's id, or the beginning of exactly one")
    static let namespace = option("namespace", "n", help: "Only this namespace")
    static let ownNamespace = option(
        "namespace", "n", help: "Namespace; by default the name of the git repository, else of the directory")
    static let tier = option("tier", "t", help: "Only this tier: short, mid or long")
    static let dryRun = flag("dry-run", help: "Say what would be done, and change nothing")
    static let trustSource = flag("trust-source", help: "Keep the authors of the rows, instead of naming this agent")
    static let offset = option("offset", nil, .unsigned, or: "0", help: "Leave out so many at the beginning")

    static func limit(_ count: Int) -> Parameter {
        option("limit", nil, .unsigned, or: "\(count)", help: "At most so many")
    }
}
