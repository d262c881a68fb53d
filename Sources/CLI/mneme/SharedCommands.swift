import ArgumentParser
import ClusterTools
import Foundation
import LegacyCLI
import Operations
import PersonalNode
import Posix
import Server

/// Joins the commands of v0.6.3, which have a parser of their own, to this executable.
enum SharedCommands {
    /// Entries for the help and the manual of `mneme`. They never run, because `take` comes first.
    static var entries: [any ParsableCommand.Type] {
        sequence(first: First.self as any Place.Type) { $0.next }.prefix(Program.sharedCommands.count).map { $0.entry }
    }

    static func take(_ words: [String]) -> Bool {
        Program.takes(words, isCalledByFormerName: Mneme.isCalledByFormerName) {
            Mneme.configuration.subcommands.map { $0._commandName }
        }
    }

    static func run(_ words: [String]) async throws {
        let surroundings = Surroundings(
            isCalledByFormerName: Mneme.isCalledByFormerName, personal: PersonalCommand.node,
            connect: { words in
                let client: ClientArguments
                do { client = try ClientArguments.parse(words) } catch {
                    ProcessLife.end(ExitStatus.usage, saying: "error: " + ClientArguments.message(for: error))
                }
                return (try await client.memoryEndpoints(), client.options(agentID: nil))
            },
            localTime: { try LocalTime.begin($0) }, serve: { try await serve($0, in: $1) })
        do { try await Program.run(words, in: surroundings) } catch let failure as CommandFailure {
            ProcessLife.end(failure.code, saying: failure.description)
        }
    }

    private static func serve(_ words: [String], in directory: PersonalDirectory) async throws {
        let command: ServeCommand
        // For v0.6.3 it is no wrong usage when values that it could parse do not fit together.
        do { command = try ServeCommand.parse(words + ["--data-dir=\(directory.path)/data"]) } catch {
            throw ToolError(ServeCommand.message(for: error))
        }
        let model = ModelChoice.ofEnvironment
        guard chdir(directory.path) == 0 else { throw ToolError("enter \(directory.path)", errno: errno) }
        umask(0o077)
        try await command.run { configuration in
            if configuration.model == .usual { configuration.model = model }
            configuration.takePersonalSizes()
            configuration.take(NodeSettings(in: directory))
            configuration.personal = PersonalListener(
                directory: directory.path, socketName: PersonalDirectory.socketName, idleTime: nil,
                generation: NodeSettings.servingGeneration)
        }
    }
}

extension ServeConfiguration {
    mutating func take(_ settings: NodeSettings?) {
        guard let settings else { return }
        timeToLive = TimeToLive(
            shortSeconds: settings.shortSeconds, midSeconds: settings.midSeconds, longSeconds: settings.longSeconds)
        archivesOnCollect = settings.archivesOnCollect
        if !settings.usesModel { model = .none }
    }
}

/// ArgumentParser knows a command by its type, so each row gets one by its place: `First`, `After<First>`, and so on.
private protocol Place: Sendable {
    static var index: Int { get }
}

extension Place {
    static var next: any Place.Type { After<Self>.self }
    static var entry: any ParsableCommand.Type { Entry<Self>.self }
}

private enum First: Place {
    static let index = 0
}

private enum After<Previous: Place>: Place {
    static var index: Int { Previous.index + 1 }
}

private struct Entry<Row: Place>: ParsableCommand {
    static var configuration: CommandConfiguration {
        let (name, summary) = Program.sharedCommands[Row.index]
        return CommandConfiguration(
            commandName: name, abstract: summary + ".", discussion: "'mneme \(name) --help' shows its options.")
    }
}
