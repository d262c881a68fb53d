/// The declaration of a command: its name, parameters and handler.
///
/// Parsing, help, manual pages and completions are all derived from it, so they cannot disagree.
package struct Subcommand: Sendable {
    typealias Handler = @Sendable (Invocation) async throws -> Void

    package var name: String
    package var summary: String
    package var parameters: [Parameter] = []
    var actions: [Subcommand] = []
    /// If nil, the user must name one of the actions.
    var handler: Handler?

    init(_ name: String, _ summary: String, _ parameters: [Parameter] = [], _ handler: @escaping Handler) {
        self.name = name
        self.summary = summary
        self.parameters = parameters
        self.handler = handler
    }

    /// - Parameters:
    ///   - parameters: apply to all actions, and may appear before or after the action's name.
    ///   - otherwise: runs when no action is named.
    init(_ name: String, _ summary: String, _ parameters: [Parameter] = [], actions: [Subcommand], otherwise: Handler?)
    {
        self.name = name
        self.summary = summary
        self.parameters = parameters
        self.actions = actions
        handler = otherwise
    }

    /// The routes to this command and to all its descendants.
    var routes: [Route] { [Route(rows: [self])] + actions.flatMap(\.routes).map { Route(rows: [self] + $0.rows) } }
}

/// The chain of commands from the program to one of its subcommands.
struct Route: Sendable {
    /// Never empty: the program comes first.
    var rows: [Subcommand]

    var command: Subcommand { rows[rows.count - 1] }
    var words: String { rows.map(\.name).joined(separator: " ") }
    /// The command names after the program name.
    var path: [String] { rows.dropFirst().map(\.name) }
    var isLegacy: Bool { rows[0].name == Program.legacy.name }
    var positionals: [Parameter] { command.parameters.filter(\.isPositional) }

    /// The command's own options, followed by the inherited options that it does not override.
    var options: [Parameter] {
        rows.reversed().flatMap(\.parameters).reduce(into: []) { found, next in
            if !next.isPositional, !found.contains(where: { $0.name == next.name }) { found.append(next) }
        }
    }
}

/// The declaration of an option, flag or positional argument.
package struct Parameter: Sendable {
    package enum Kind: Sendable, Equatable {
        case flag, text, path, integer, unsigned, number
        case choice([String])
    }

    package var kind: Kind
    package var name: String
    package var letter: Character?
    package var help: String
    package var fallback: String?
    package var isPositional = false
    package var isRequired = false
    package var isRepeatable = false
    /// Its value may begin with a dash.
    var takesDashes = false
    /// Options that are required with this one, and options that conflict with it.
    var requirements: [String] = []
    var conflicts: [String] = []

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
    var optional: Parameter { with(\.isRequired, false) }
    var repeatable: Parameter { with(\.isRepeatable, true) }
    var dashed: Parameter { with(\.takesDashes, true) }
    func needing(_ names: String...) -> Parameter { with(\.requirements, names) }
    func excluding(_ names: String...) -> Parameter { with(\.conflicts, names) }

    private func with<Value>(_ field: WritableKeyPath<Parameter, Value>, _ value: Value) -> Parameter {
        var changed = self
        changed[keyPath: field] = value
        return changed
    }

    /// The name shown in messages and help: `<ID>`, `--json`, `--title <TITLE>`.
    var label: String {
        let value = "<\(name.uppercased().replacing("-", with: "_"))>"
        return isPositional ? value : kind == .flag ? "--\(name)" : "--\(name) \(value)"
    }

    var choices: [String] { if case .choice(let names) = kind { names } else { [] } }

    /// Describes the expected value if `value` is invalid, and returns nil otherwise.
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
    static let id = argument("id", help: "Id of the memory, or a unique prefix")
    static let namespace = option("namespace", "n", help: "Only this namespace; by default all")
    static let ownNamespace = option(
        "namespace", "n", help: "Namespace; by default the name of the git repository, else of the directory")
    static let tier = option("tier", "t", help: "Only this tier: short, mid or long")
    static let dryRun = flag("dry-run", help: "Show what would be done without changing anything")
    static let partial = flag("partial", help: "In a fleet, leave out the shards that do not answer")
    static let trustSource = flag("trust-source", help: "Keep the original authors instead of recording this agent")
    static let offset = option("offset", nil, .unsigned, or: "0", help: "Number of results to skip")

    static func limit(_ count: Int) -> Parameter {
        option("limit", nil, .unsigned, or: "\(count)", help: "Maximum number of results")
    }
}
