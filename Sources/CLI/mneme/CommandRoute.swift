import ArgumentParser
import ClusterTools

/// Finds the command that a command line names, before ArgumentParser parses it.
///
/// This adds two things that ArgumentParser lacks: common options may precede any command name, as in
/// `mneme --json model list`, and a mistyped command gets a suggestion.
struct CommandRoute {
    private static let commonOptions = [
        "--endpoints", "--agent-id", "--timeout", "--api-key", "--db", "--certs", "--if-lease", "--connection",
    ]

    /// What other stores call the everyday commands.
    private static let synonyms = ["add": "remember", "save": "remember", "remove": "forget", "find": "recall"]

    private var command: any ParsableCommand.Type = Mneme.self
    private var path: [String] = []
    private var common: [String] = []
    private var rest: ArraySlice<String>
    private var asksForHelp = false

    init(_ words: [String]) {
        rest = words[...]
        // A search among all commands of the root would delay each prompt that runs a hook.
        if words.first == "mcp" {
            command = MCPCommand.self
            path = ["mcp"]
            rest = words.dropFirst()
        }
        while let word = rest.first, !command.configuration.subcommands.isEmpty {
            var count = 1
            if let next = command.subcommand(named: word) {
                command = next
                path.append(word)
            } else if word == "help", path.isEmpty, !asksForHelp {
                asksForHelp = true
            } else if word == "--json" || Self.commonOptions.contains(where: { word.hasPrefix($0 + "=") }) {
                common.append(word)
            } else if Self.commonOptions.contains(word), rest.count >= 2 {
                count = 2
                common += rest.prefix(count)
            } else {
                break
            }
            rest = rest.dropFirst(count)
        }
    }

    /// Parses the command line, with the common options moved after the command names.
    func parse() throws -> any ParsableCommand {
        let mistake = unknownCommand
        // Parsing from the root inspects every command, which takes longer than most commands do.
        if !path.isEmpty, mistake == nil, !asksForHelp {
            // The root reports an error or a help request below, with the whole command line.
            let parsed = try? command.parseAsRoot(common + rest)
            if let parsed, command.runs(parsed) { return parsed }
        }
        // After a command with a default subcommand the word may be an argument, as in `mneme backup FILE`.
        if let mistake, command.configuration.defaultSubcommand == nil { throw mistake }
        do { return try Mneme.parseAsRoot((asksForHelp ? ["help"] + path : path + common) + rest) } catch {
            throw mistake ?? error
        }
    }

    private var unknownCommand: UsageError? {
        guard let word = rest.first, !word.hasPrefix("-"), word != "help", !command.subcommandNames.isEmpty else {
            return nil
        }
        var candidates = Mneme.paths(endingIn: word)
        if path.isEmpty, let meant = Self.synonyms[word] {
            candidates = [[meant]]
        } else if let nearest = Spelling.nearest(to: word, in: command.subcommandNames) {
            candidates = [path + [nearest]] + (path.isEmpty ? candidates : [])
        } else if command.configuration.defaultSubcommand != nil {
            return nil
        }
        let names = candidates.map { "'mneme \($0.joined(separator: " "))'" }.joined(separator: " or ")
        let suggestion = names.isEmpty ? "" : "; did you mean \(names)?"
        return UsageError(path: path, message: "unrecognized subcommand '\(word)'" + suggestion)
    }
}

/// A usage error that was found outside ArgumentParser, formatted like those that ArgumentParser reports.
struct UsageError: Error {
    let path: [String]
    let message: String

    /// Unquoted words are not joined, because those that look like options would silently be missing from the text.
    /// Call this in `run`: ArgumentParser validates a command before it names an unknown option.
    static func refuse(unquoted words: ArraySlice<String>, of command: String) throws(UsageError) {
        guard let word = words.first else { return }
        throw UsageError(
            path: [command], message: "unexpected argument '\(word)'; put a text of several words in quotes")
    }

    var text: String {
        var command: any ParsableCommand.Type = Mneme.self
        for name in path { command = command.subcommand(named: name) ?? command }
        return """
            Error: \(message)
            Usage: \(Mneme.usageString(for: command))
              See '\((["mneme"] + path).joined(separator: " ")) --help' for more information.
            """
    }
}

extension ParsableCommand {
    static var subcommandNames: [String] { configuration.subcommands.map { $0._commandName } }

    fileprivate static func subcommand(named name: String) -> (any ParsableCommand.Type)? {
        configuration.subcommands.first { $0._commandName == name }
    }

    /// Whether a parsed command is this one or its default, and not a request for help.
    fileprivate static func runs(_ parsed: any ParsableCommand) -> Bool {
        let kind = type(of: parsed)
        return configuration.subcommands.isEmpty ? kind == self : kind == configuration.defaultSubcommand
    }

    /// The paths of all visible commands below this one that are called `name`.
    fileprivate static func paths(endingIn name: String) -> [[String]] {
        var paths: [[String]] = []
        for child in configuration.subcommands where child.configuration.shouldDisplay {
            if child._commandName == name { paths.append([name]) }
            paths += child.paths(endingIn: name).map { [child._commandName] + $0 }
        }
        return paths
    }
}
