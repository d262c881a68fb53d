import ArgumentParser
import LegacyCLI

/// A command that `mneme` shares with `ai-memory`.
///
/// Its one declaration is the `Subcommand` in `LegacyCLI`. This protocol presents that declaration to ArgumentParser,
/// which generates the help, the manual page and the completions from it. `LegacyDispatch` parses and runs the command,
/// so that it accepts the same words under both names.
protocol SharedCommand: ParsableCommand, CustomReflectable {
    /// The command names after `mneme`.
    static var path: [String] { get }
    static var actions: [any ParsableCommand.Type] { get }
}

extension SharedCommand {
    static var actions: [any ParsableCommand.Type] { [] }

    static var configuration: CommandConfiguration {
        let declaration = Program.sharedCommand(at: path)
        return CommandConfiguration(
            commandName: declaration.name, abstract: declaration.summary + ".", subcommands: actions)
    }

    /// ArgumentParser finds a command's options by reflection, so the declared parameters are listed as properties.
    var customMirror: Mirror {
        let parameters = Program.sharedCommand(at: Self.path).parameters
        var children: [Mirror.Child] = parameters.map { ($0.name, $0.property) }
        if Self.actions.isEmpty {
            if !parameters.contains(where: { $0.name == "agent-id" }) {
                children.append(("agent-id", Option<String?>(help: ClientArguments.agentHelp)))
            }
            children.append(("client", OptionGroup<ClientArguments>()))
        }
        return Mirror(self, children: children)
    }

    /// Decodes nothing. Debug builds of ArgumentParser require a container that has a key for every property.
    init(from decoder: any Decoder) throws {
        _ = try decoder.container(keyedBy: AnyKey.self)
        self.init()
    }
}

private struct AnyKey: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }

    init(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }
}

extension Parameter {
    /// The ArgumentParser property wrapper that describes this parameter.
    fileprivate var property: Any {
        let text = ArgumentHelp(help + ".", valueName: name)
        let completion: CompletionKind? = kind == .path ? .file() : nil
        let short: [NameSpecification.Element] = letter.map { [.customShort($0)] } ?? []
        let names = NameSpecification(short + [.customLong(name)])
        if isPositional, isRepeatable { return Argument<[String]>(help: text, completion: completion) }
        if isPositional, !isRequired { return Argument<String?>(help: text, completion: completion) }
        if isPositional { return Argument<String>(help: text, completion: completion) }
        if kind == .flag { return Flag<Bool>(wrappedValue: false, name: names, help: text) }
        if isRepeatable { return Option<[String]>(wrappedValue: [], name: names, help: text) }
        if isRequired { return Option<String>(name: names, help: text, completion: completion) }
        guard let fallback else { return Option<String?>(name: names, help: text, completion: completion) }
        return Option<String>(wrappedValue: fallback, name: names, help: text, completion: completion)
    }
}

/// ArgumentParser identifies commands by type, so each shared command has one here.
enum Shared {
    struct Update: SharedCommand { static let path = ["update"] }
    struct Promote: SharedCommand { static let path = ["promote"] }
    struct Link: SharedCommand { static let path = ["link"] }
    struct Resolve: SharedCommand { static let path = ["resolve"] }
    struct Forget: SharedCommand { static let path = ["forget"] }
    struct Consolidate: SharedCommand { static let path = ["consolidate"] }
    struct GC: SharedCommand { static let path = ["gc"] }
    struct Stats: SharedCommand { static let path = ["stats"] }
    struct Namespaces: SharedCommand { static let path = ["namespaces"] }
    struct Export: SharedCommand { static let path = ["export"] }
    struct Mine: SharedCommand { static let path = ["mine"] }
    struct Curator: SharedCommand { static let path = ["curator"] }
    struct Shell: SharedCommand { static let path = ["shell"] }
    struct Bench: SharedCommand { static let path = ["bench"] }

    struct Archive: SharedCommand {
        static let path = ["archive"]
        static let actions: [any ParsableCommand.Type] = [List.self, Restore.self, Purge.self, Stats.self]

        struct List: SharedCommand { static let path = ["archive", "list"] }
        struct Restore: SharedCommand { static let path = ["archive", "restore"] }
        struct Purge: SharedCommand { static let path = ["archive", "purge"] }
        struct Stats: SharedCommand { static let path = ["archive", "stats"] }
    }

    struct Agents: SharedCommand {
        static let path = ["agents"]
        static let actions: [any ParsableCommand.Type] = [List.self, Register.self]

        struct List: SharedCommand { static let path = ["agents", "list"] }
        struct Register: SharedCommand { static let path = ["agents", "register"] }
    }

    struct Pending: SharedCommand {
        static let path = ["pending"]
        static let actions: [any ParsableCommand.Type] = [List.self, Show.self, Approve.self, Reject.self]

        struct List: SharedCommand { static let path = ["pending", "list"] }
        struct Show: SharedCommand { static let path = ["pending", "show"] }
        struct Approve: SharedCommand { static let path = ["pending", "approve"] }
        struct Reject: SharedCommand { static let path = ["pending", "reject"] }
    }
}
