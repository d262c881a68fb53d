// The command that a client's lifecycle hooks run.

import ArgumentParser
import Client
import ClusterTools
import Foundation
import JSON
import MCP
import MCPRelay
import Mining
import PersonalNode
import Posix
import Projects
import StoreAccess
import Synchronization

extension MCPCommand {
    /// `mneme mcp hook`: handles one lifecycle event of a client. It always exits with 0, because other codes make
    /// clients discard the prompt or show an error for each one.
    struct Hook: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "hook", abstract: "Handle one lifecycle event of an MCP client.",
            discussion: "It reads the event from standard input. 'mneme mcp install --hooks' makes a client run it.")

        @Option(help: "The client that sends the event.") var client: AgentClient
        @Option(help: "Configuration file whose entry names the store. (default: the client's file for this user)")
        var file: String?
        @Option(help: "Connection that gets the conversations, if the entry follows the default.")
        var captureIn: String?
        @Option(help: "Seconds after which the hook gives up.") var timeout = Hook.defaultTimeout

        private static let defaultTimeout = 2.0
        /// In the event of a hook that has restarted in the entry's environment, the arguments of that entry.
        private static let entryKey = "mneme_entry_arguments"
        /// Tells the user that a conversation starts without memories. It is set while such a start waits for the store.
        private static let reportFailure = Mutex<(@Sendable (String) -> Void)?>(nil)

        private var seconds: Double { min(max(0, timeout), 3_600) }

        func run() async {
            DispatchQueue.global().asyncAfter(deadline: .now() + seconds) { [timeout] in
                Console.error("mneme: the hook gave up after \(timeout) s; if this recurs, run: mneme doctor")
                Self.reportFailure.withLock { $0.take() }?("the store did not answer within \(timeout) s")
                _exit(ExitStatus.success)
            }
            do {
                try await handle(JSONValue.parse(Array(FileHandle.standardInput.readToEnd() ?? Data())))
            } catch {
                Console.error(block: "mneme: the hook did nothing: \(error)")
                let status = (error as? ClientError)?.status.map { " (HTTP status \($0))" } ?? ""
                let cause = "\(error)".replacing(":\n  ", with: ": ").prefix { $0 != "\n" }
                Self.reportFailure.withLock { $0.take() }?(cause + status)
            }
        }

        private func handle(_ event: JSONValue) async throws {
            let name = event["hook_event_name"]?.stringValue
            guard let (name, action) = client.hookEvents.first(where: { $0.name == name }) else { return }
            let directory = (event["workspace_roots"]?.arrayValue?.first ?? event["cwd"])?.stringValue ?? "."
            let server = try server(for: event, in: directory, isCapture: action == .capture)
            let environment = ProcessInfo.processInfo.environment
            // A finished worktree may be gone by now.
            let candidates = [Checkout.namedDirectory(environment)].compactMap { $0 } + Checkout.ancestry(of: directory)
            guard candidates.contains(where: { chdir($0) == 0 }) else {
                throw ToolError("enter \(directory)", errno: errno)
            }
            if action == .capture {
                guard let transcript = event["transcript_path"]?.stringValue else { return }
                // The settings of a removed project may have named another store.
                guard access(candidates[0], F_OK) == 0 || access(directory, F_OK) == 0 || Checkout().gitDirectory != nil
                else {
                    throw ToolError("\(directory) is gone, so its project and its store are unknown")
                }
                // With capture alone, no hook runs at the start. Clients show no message when a session ends.
                if name == "Stop", let failure = captureFailure() { respond(to: name, with: nil, notices: [failure]) }
                // A session can end without a new turn.
                if name != "Stop" { try DeliveryLog.begin() }
                return try startCaptures(of: Checkout.resolved(transcript, in: directory), server)
            }
            try await addMemories(for: event, named: name, action, server)
        }

        private func addMemories(
            for event: JSONValue, named name: String, _ action: HookAction, _ server: Serve
        )
            async throws
        {
            // A subagent has the id of its parent's conversation, but not the memories that were given to it.
            let isSubagent = name == "SubagentStart"
            let isStart = action == .list && !isSubagent
            let id = isSubagent ? nil : event["session_id"]?.stringValue
            let session = HookSession(id, of: client, in: PersonalCommand.node.directory)
            if isStart {
                session.noteStart()
                let report: @Sendable (String) -> Void = { cause in
                    respond(to: name, with: nil, notices: ["The agent gets no memories (see `mneme doctor`): \(cause)"])
                }
                Self.reportFailure.withLock { $0 = report }
            }
            var options = server.client.options(agentID: nil)
            options.budgetMilliseconds = Int64(seconds * 1_000)
            // All requests share the resolver's client, so that only the first waits for a silent endpoint.
            let resolver = ProjectResolver(try server.destination(), options: options, store: server.client.store)
            let (project, notice) = try await project(of: server, by: resolver, isStart: isStart)
            let agent = server.agentId ?? ProcessInfo.processInfo.environment["AI_MEMORY_AGENT_ID"]
            let context = HookContext(resolver.client, agentID: agent, project: project, session: session)
            let added =
                try await action == .list
                ? context.atStart(isResumed: event["source"] == "resume") : context.forPrompt(event.string("prompt"))
            Self.reportFailure.withLock { $0 = nil }
            let failure = isStart && client.hookEvents.contains { $0.action == .capture } ? captureFailure() : nil
            respond(to: name, with: added.text, notices: [notice, failure].compactMap { $0 } + added.notices)
        }

        /// Returns the namespace and, at the start of a conversation, what the user should know about it.
        private func project(
            of server: Serve, by resolver: ProjectResolver, isStart: Bool
        ) async throws -> (namespace: String, notice: String?) {
            if let namespace = server.namespace { return (namespace, nil) }
            async let described = Checkout()
            try await resolver.connect()
            let checkout = await described
            let project = try await resolver.project(of: checkout, to: .read)
            return (project.namespace, isStart ? try await resolver.notice(for: checkout, project) : nil)
        }

        private func captureFailure() -> String? {
            CaptureLog(in: PersonalCommand.node.directory.path).takeFailure().map {
                "A conversation was not captured: " + $0
            }
        }

        /// Gives the text to the agent, and the notices only to the user, because they can concern other projects.
        private func respond(to event: String, with text: String?, notices: [String]) {
            var output = JSONObject()
            if client == .cursor {
                output["additional_context"] = text.map(JSONValue.string)
            } else {
                output["hookSpecificOutput"] = text.map {
                    ["additionalContext": .string($0), "hookEventName": .string(event)]
                }
                if !notices.isEmpty { output["systemMessage"] = .string("Mneme: " + notices.joined(separator: "\n")) }
            }
            if !output.isEmpty { Console.write(output.text + "\n") }
        }

        /// Returns the command of the client's entry, with the store that `mneme mcp` has there.
        private func server(for event: JSONValue, in directory: String, isCapture: Bool) throws -> Serve {
            if let server = try event[Self.entryKey]?.arrayValue.flatMap({ try Serve.of($0.compactMap(\.stringValue)) })
            {
                return server
            }
            let own = ProcessInfo.processInfo.environment
            let file = ClientFile(client, path: file ?? client.paths(own)[0])
            let directories = [own[client == .gemini ? "GEMINI_PROJECT_DIR" : "CLAUDE_PROJECT_DIR"], directory]
            if let (entry, withheld) = try file.startedEntry(own, in: directories.compactMap(\.self)),
                entry.intermediary == nil
            {
                var entry = entry
                var inherited = own.filter { !withheld.contains($0.key) }
                if isCapture, entry.followsDefault {
                    try chooseCaptureStore(of: &entry, &inherited, for: event)
                }
                let environment = inherited.merging(entry.environment) { $1 }
                // An entry may also set proxies, certificate authorities and directories, which apply to a whole process.
                let names = (withheld + entry.environment.keys).filter { !StoreConnection.variables.contains($0) }
                if names.contains(where: { environment[$0] != own[$0] }) {
                    let input = event.adding(Self.entryKey, .strings(entry.arguments))
                    try ProcessRestart.run(environment: environment, input: input.encoded())
                }
                let server = try ClientArguments.$environment.withValue(environment) { try Serve.of(entry.arguments) }
                if let server { return server }
            }
            throw ToolError(
                "\(file.path) has no entry that starts `mneme mcp`; run: mneme mcp install --client \(client)")
        }

        /// Makes an entry name the store for which capture was installed, whatever the default and the shell now say.
        private func chooseCaptureStore(
            of entry: inout ServerEntry, _ inherited: inout [String: String], for event: JSONValue
        ) throws {
            let saved = try SavedConnections(inherited.merging(entry.environment) { $1 })
            let name = captureIn ?? saved.captureName
            do { _ = try saved.connection(named: name) } catch {
                let notice =
                    "A conversation was not captured, because the connection '\(name)' is gone. To capture in "
                    + "your default store, run: mneme mcp install --client \(client) --capture"
                if event["hook_event_name"] == "Stop" { respond(to: "Stop", with: nil, notices: [notice]) }
                throw error
            }
            // The shell's key and certificates belong to the store that the shell uses.
            let shell = try StoreConnection(.init(), environment: inherited) { saved }
            if shell.name ?? (shell.endpoints == nil ? SavedConnections.personal : nil) != name {
                for variable in StoreConnection.variables { inherited[variable] = nil }
            }
            entry[.connection] = name
        }

        /// Starts the capture, and retries earlier ones. Each has a session of its own, so that the client neither waits
        /// for it nor ends it.
        private func startCaptures(of transcript: String, _ server: Serve) throws {
            // A client writes no transcript if nothing was said, or if the user has turned that off.
            guard access(transcript, F_OK) == 0 || errno != ENOENT else { return }
            let directory = PersonalCommand.node.directory
            try directory.prepare()
            let log = CaptureLog(in: directory.path)
            log.rotate()
            let options: [(String, String?)] = [
                ("--namespace", server.namespace), ("--agent-id", server.agentId),
                ("--endpoints", server.client.endpoints), ("--certs", server.client.certs),
                // Unlike an agent, a command would otherwise prefer a server on this machine.
                ("--connection", server.client.store.endpoints != nil ? nil : SavedConnections.personal),
            ]
            let words = options.compactMap { flag, value in value.map { "\(flag)=\($0)" } }
            let endpoints = try server.destination().endpoints.map(\.description).sorted()
            let queue = PendingCapture.queue(for: [client.rawValue, file ?? ""] + words + endpoints)
            func start(_ last: [String], output: String) throws {
                _ = try ChildProcess(
                    executable: SystemText.ownExecutable(),
                    arguments: ["mcp", "capture", "--queue=\(queue)"] + words + last,
                    outputPath: output, environment: server.client.store.environment, input: STDIN_FILENO)
            }
            try start(["--", transcript], output: log.path)
            for other in try PendingCapture(transcript, queue: queue).retries() {
                guard chdir(other.directory) == 0 else { continue }
                try start(["--retry", "--", other.transcript], output: log.retryPath)
            }
        }
    }
}

extension MCPCommand.Hook {
    /// Reads the arguments that `HookSet` installs, because ArgumentParser would delay each prompt. Returns nil for any
    /// others.
    static func installed(as words: [String]) -> Self? {
        guard words.count == 6, words.starts(with: ["mcp", "hook", "--client"]), words[4] == "--file",
            words[5].hasPrefix("/"), let client = AgentClient(argument: words[3])
        else { return nil }
        var hook = Self()
        hook.client = client
        hook.file = words[5]
        hook.captureIn = nil
        hook.timeout = defaultTimeout
        return hook
    }
}

extension MCPCommand.Serve {
    /// Reads the arguments of an entry, and the usual ones without ArgumentParser, which would delay each prompt.
    fileprivate static func of(_ words: [String]) throws -> Self? {
        guard words.count == 3, words.starts(with: ["mcp", "--profile"]),
            let profile = ServerCapabilities.Profile(argument: words[2])
        else { return try CommandRoute(words).parse() as? Self }
        var server = Self()
        server.profile = profile
        server.namespace = nil
        server.tier = nil
        server.db = nil
        server.agentId = nil
        server.client = try ClientArguments.withoutOptions()
        return server
    }
}
