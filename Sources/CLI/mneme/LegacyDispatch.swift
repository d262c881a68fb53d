import ArgumentParser
import ClusterTools
import Foundation
import LegacyCLI
import Operations
import PersonalNode
import Posix
import Server
import StoreAccess

/// Runs the commands that `LegacyCLI` declares: all of `ai-memory`, and the shared commands of `mneme`.
enum LegacyDispatch {
    static func handles(_ words: [String]) -> Bool {
        Program.handles(words, isCalledAsAIMemory: Mneme.isCalledAsAIMemory) { Mneme.subcommandNames }
    }

    /// - Returns: nil if the command ran. If the user asked for help instead, the arguments that make ArgumentParser
    ///   print it.
    static func run(_ words: [String]) async throws -> [String]? {
        let host = HostContext(
            isCalledAsAIMemory: Mneme.isCalledAsAIMemory, personal: PersonalCommand.node,
            connect: { words in
                let client: ClientArguments
                do { client = try ClientArguments.parse(words) } catch {
                    ProcessLifecycle.end(ExitStatus.usage, saying: "error: " + ClientArguments.message(for: error))
                }
                return (try await client.memoryEndpoints(), client.options(agentID: nil))
            },
            localTime: { try LocalTime.begin($0) }, serve: { try await serve($0, in: $1) })
        do { return try await Program.run(words, in: host) } catch let failure as CommandFailure {
            if !Mneme.isCalledAsAIMemory, let problem = failure.usageProblem {
                throw UsageError(path: problem.path, message: problem.message)
            }
            ProcessLifecycle.end(failure.code, saying: failure.description)
        }
    }

    private static func serve(_ words: [String], in directory: PersonalDirectory) async throws {
        let command: ServeCommand
        // v0.6.3 exits with 1, not 2, when values parse but are inconsistent with each other.
        do { command = try ServeCommand.parse(words + ["--data-dir=\(directory.path)/data"]) } catch {
            throw ToolError(ServeCommand.message(for: error))
        }
        let model = ModelChoice.ofEnvironment
        guard chdir(directory.path) == 0 else { throw ToolError("enter \(directory.path)", errno: errno) }
        try await command.run { configuration in
            if configuration.model == .automatic { configuration.model = model }
            configuration.usePersonalSizes()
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
