import ArgumentParser
import Client
import ClusterTools
import Foundation
import JSON
import LegacyCLI
import MnemeStore
import PersonalNode
import Posix
import Server

/// `mneme personal`: manages the node that `mneme mcp` and the memory commands start on demand.
struct PersonalCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "personal", abstract: "Inspect or stop your automatically started node.",
        subcommands: [Status.self, Stop.self, Run.self], defaultSubcommand: Status.self)

    /// This build's generation. A build replaces a running node of a lower generation. A release that does not raise
    /// `FeatureLevel.max` must increment the number that is added here.
    static let generation = Int(FeatureLevel.max) * 1_000 + 2
    static let node = PersonalNode(
        .standard(ProcessInfo.processInfo.environment),
        build: .init(generation: generation, executable: SystemText.ownExecutable()))

    /// Returns the node of the directory at `path`, or the user's own node for nil.
    static func chosenNode(in path: String?) throws(ToolError) -> PersonalNode {
        guard let path else { return node }
        return node.sibling(in: try PersonalDirectory(chosen: path))
    }

    struct Location: ParsableArguments {
        @Option(help: "A directory given to `mneme start`. (default: your own)", completion: .directory)
        var directory: String?
    }

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show where your personal node is and whether it is running.")
        @Flag(help: "Print one line of JSON.") var json = false
        @OptionGroup var location: Location

        func run() async throws {
            let node = try chosenNode(in: location.directory)
            let directory = node.directory
            let id = try await node.report(until: .now + .seconds(5))?.processID
            let info: JSONValue = [
                "directory": .string(directory.path), "endpoint": .string("\(directory.endpoint)"),
                "pid": id.map { .integer(Int64($0)) } ?? .null,
            ]
            let state = id.map { "running as process \($0) at \(directory.endpoint)" } ?? "not running"
            Console.write((json ? info.text : "\(directory.path): \(state)") + "\n")
        }
    }

    struct Stop: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stop your personal node. The next use starts it again.")
        @OptionGroup var location: Location

        func run() async throws { try await chosenNode(in: location.directory).stop(until: .now + .seconds(60)) }
    }

    /// Runs the personal node. Other releases invoke this, so its interface must not change: the directory as the
    /// argument, and its lock as standard input.
    struct Run: AsyncParsableCommand {
        static let configuration = CommandConfiguration(shouldDisplay: false)
        private static let idleSecondsDefault: UInt32 = 300

        @Argument var directory: String

        func run() async throws {
            let environment = ProcessInfo.processInfo.environment
            var configuration = try Self.serveConfiguration(directory + "/data")
            configuration.model = .ofEnvironment
            let settings = NodeSettings(in: PersonalDirectory(path: directory))
            configuration.take(settings)
            let defaultSeconds = settings == nil ? Self.idleSecondsDefault : NodeSettings.idleSeconds
            guard let idleSeconds = UInt32(environment["MNEME_IDLE_SECONDS"] ?? "\(defaultSeconds)"),
                idleSeconds > 0
            else { throw ToolError("MNEME_IDLE_SECONDS must be a number of seconds, at least 1") }
            try enter()
            let owner = PersonalDirectory(path: directory).temporaryOwner
            configuration.personal = PersonalListener(
                directory: directory, socketName: PersonalDirectory.socketName, idleTime: .seconds(idleSeconds),
                generation: generation, owner: owner)
            let logger = NodeOutput.logger(label: "mneme")
            let end = try await NodeServer(configuration: configuration, logger: logger).run()
            if case .refused(let reason) = end { throw ToolError(reason) }
        }

        private func enter() throws(ToolError) {
            var input = stat()
            var lock = stat()
            guard chdir(directory) == 0, fstat(0, &input) == 0, stat("node.lock", &lock) == 0,
                (input.st_dev, input.st_ino) == (lock.st_dev, lock.st_ino), flock(0, LOCK_EX | LOCK_NB) == 0
            else {
                throw ToolError(
                    """
                    this command is internal: `mneme mcp` runs it to start your personal node. To run a server, use \
                    `mneme serve`
                    """
                )
            }
            umask(0o077)
        }

        private static func serveConfiguration(_ data: String) throws -> ServeConfiguration {
            let flags = ServeFlags(dataDirectory: data, host: "127.0.0.1", port: 0)
            var configuration = try ServeConfiguration(
                flags: flags, bootstrap: ServeConfiguration.readBootstrap(of: flags))
            configuration.listen = nil
            configuration.usePersonalSizes()
            return configuration
        }
    }
}

extension ServeConfiguration {
    mutating func usePersonalSizes() {
        // Segments are preallocated, so a personal node uses small ones to save disk space.
        segmentBytes = 16 << 20
        checkpointBytes = segmentBytes
        // Log entries are retained for followers, and a personal node has none.
        compactionKeepEntries = 100
    }
}

extension ModelChoice {
    /// The model from the environment, with an absolute path because the node is about to change its working directory.
    static var ofEnvironment: ModelChoice {
        let environment = ProcessInfo.processInfo.environment
        guard let model = environment["MNEME_MODEL_DIR"], !model.isEmpty, environment["MNEME_EMBEDDINGS"] != "off"
        else {
            return .automatic
        }
        return .directory(URL(fileURLWithPath: model).path)
    }
}

extension ClientArguments {
    /// The endpoints for memory commands: those given or saved, else a server on this machine, else the personal node.
    /// Cluster commands never fall back to the personal node, because that would hide a server that is down.
    func memoryEndpoints() async throws -> [Endpoint] {
        if store.endpoints != nil { return try store.nodes() }
        let isChosen = store.name == SavedConnections.personal
        if !isChosen, await PersonalNode.isDefaultStore(.default) { return try store.nodes() }
        let node = PersonalCommand.node
        let deadline = ContinuousClock.now + .seconds(timeout)
        if !isChosen, try await node.report(until: deadline) == nil {
            let found = Endpoint.default.belongsToAnotherPerson ? "another user's server is" : "no server"
            Console.error(
                "note: \(found) at \(Endpoint.default); starting your personal node in \(node.directory.path)")
        }
        try await node.ensureRunning(until: deadline)
        return [node.directory.endpoint]
    }

    func memoryClient(agentID: String? = nil) async throws -> MemoryClient {
        MemoryClient(endpoints: try await memoryEndpoints(), options: options(agentID: agentID))
    }

    /// Returns the client of a command that changes a memory. It also refuses a short prefix in its lookups.
    func editingClient(agentID flag: String?) async throws -> MemoryClient {
        var options = options(agentID: try CallerIdentity.agentID(flag: flag))
        options.followsV2 = true
        return MemoryClient(endpoints: try await memoryEndpoints(), options: options)
    }
}
