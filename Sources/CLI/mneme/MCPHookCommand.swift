// The command that a client's lifecycle hooks run.

import ArgumentParser
import ClusterTools
import Foundation
import JSON
import MCPRelay
import Mining
import PersonalNode
import Posix
import Projects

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
        @Option(help: "Seconds after which the hook gives up.") var timeout = 2.0

        func run() async {
            DispatchQueue.global().asyncAfter(deadline: .now() + min(max(0, timeout), 3_600)) { [timeout] in
                Console.error("mneme: the hook gave up after \(timeout) s; if this recurs, run: mneme doctor")
                _exit(ExitStatus.success)
            }
            do {
                try await handle(JSONValue.parse(Array(FileHandle.standardInput.readToEnd() ?? Data())))
            } catch {
                Console.error(block: "mneme: the hook did nothing: \(error)")
            }
        }

        private func handle(_ event: JSONValue) async throws {
            let name = event["hook_event_name"]?.stringValue
            guard let (name, action) = client.hookEvents.first(where: { $0.name == name }) else { return }
            let directory = (event["workspace_roots"]?.arrayValue?.first ?? event["cwd"])?.stringValue ?? "."
            let server = try adoptEntry(in: directory)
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
                return try startCapture(of: Checkout.resolved(transcript, in: directory), server)
            }
            let options = server.client.options(agentID: server.agentId ?? environment["AI_MEMORY_AGENT_ID"])
            let (project, notices): (String, [String])
            do { (project, notices) = try await self.project(of: server, isStart: action == .list) } catch let conflict
                as ProjectConflict where action == .list
            {
                respond(to: name, with: nil, notices: [conflict.description])
                throw conflict
            }
            let session = HookSession(event["session_id"]?.stringValue, of: client, in: PersonalCommand.node.directory)
            let context = HookContext(try server.destination(), options: options, project: project, session: session)
            let (prompt, isResumed) = (event["prompt"]?.stringValue ?? "", event["source"] == "resume")
            let added = try await action == .list ? context.atStart(isResumed: isResumed) : context.forPrompt(prompt)
            respond(to: name, with: added.text, notices: notices + added.notices)
        }

        /// Returns the namespace and, at the start of a conversation, what the user should know.
        private func project(of server: Serve, isStart: Bool) async throws -> (namespace: String, notices: [String]) {
            var (namespace, notices) = (server.namespace ?? "", [String?]())
            if server.namespace == nil {
                async let described = Checkout()
                let resolver = ProjectResolver(try server.destination(), options: server.client.options(agentID: nil))
                try await resolver.connect()
                let checkout = await described
                let project = try await resolver.project(of: checkout, to: .read)
                namespace = project.namespace
                if isStart { notices.append(try await resolver.notice(for: checkout, project)) }
            }
            if isStart, client.hookEvents.contains(where: { $0.action == .capture }) {
                notices.append(captureFailure())
            }
            return (namespace, notices.compactMap { $0 })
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

        /// Takes on the environment of the client's entry, and returns its arguments.
        private func adoptEntry(in directory: String) throws -> Serve {
            let environment = ProcessInfo.processInfo.environment
            let file = ClientFile(client, path: file ?? client.paths(environment)[0])
            let started = environment[client == .gemini ? "GEMINI_PROJECT_DIR" : "CLAUDE_PROJECT_DIR"]
            let directories = [started, directory].compactMap { $0 }
            if let (entry, withheld) = try file.startedEntry(environment, in: directories), entry.intermediary == nil {
                for variable in withheld { unsetenv(variable) }
                for (variable, value) in entry.environment { setenv(variable, value, 1) }
                if let server = try CommandRoute(entry.arguments).parse() as? Serve { return server }
            }
            throw ToolError(
                "\(file.path) has no entry that starts `mneme mcp`; run: mneme mcp install --client \(client)")
        }

        /// Starts the capture in a session of its own, so that the client neither waits for it nor ends it.
        private func startCapture(of transcript: String, _ server: Serve) throws {
            let directory = PersonalCommand.node.directory
            try directory.prepare()
            let log = CaptureLog(in: directory.path)
            log.rotate()
            let options: [(String, String?)] = [
                ("--namespace", server.namespace), ("--agent-id", server.agentId),
                ("--endpoints", server.client.endpoints), ("--certs", server.client.certs),
                // Unlike an agent, a command would otherwise prefer a server on this machine.
                ("--connection", ClientArguments.areNamed(server.client.endpoints) ? nil : SavedConnections.personal),
            ]
            let words = options.compactMap { flag, value in value.map { "\(flag)=\($0)" } }
            _ = try ChildProcess(
                executable: SystemText.ownExecutable(), arguments: ["mcp", "capture"] + words + ["--", transcript],
                outputPath: log.path, input: STDIN_FILENO)
        }
    }
}
