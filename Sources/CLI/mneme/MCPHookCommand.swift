// The command that a client's lifecycle hooks run.

import ArgumentParser
import ClusterTools
import Foundation
import JSON
import MCPRelay
import PersonalNode
import Posix

extension MCPCommand {
    /// `mneme mcp hook`: handles one lifecycle event of a client. It always exits with 0, because other codes make
    /// clients discard the prompt or show an error for each one.
    struct Hook: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Handle one lifecycle event of an MCP client.",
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
            let server = try adoptEntry()
            let directory = (event["workspace_roots"]?.arrayValue?.first ?? event["cwd"])?.stringValue ?? "."
            guard chdir(directory) == 0 else { throw ToolError("enter \(directory)", errno: errno) }
            let environment = ProcessInfo.processInfo.environment
            let project = server.namespace ?? CallerIdentity.projectNamespace(ofAgentWith: environment)
            if action == .capture {
                guard let transcript = event["transcript_path"]?.stringValue else { return }
                return try startCapture(of: transcript, in: project, server)
            }
            let options = server.client.options(agentID: server.agentId ?? environment["AI_MEMORY_AGENT_ID"])
            let context = HookContext(try server.destination(), options: options, project: project)
            let prompt = event["prompt"]?.stringValue ?? ""
            guard let text = try await action == .list ? context.atStart() : context.forPrompt(prompt) else { return }
            let output: JSONValue =
                client == .cursor
                ? ["additional_context": .string(text)]
                : ["hookSpecificOutput": ["additionalContext": .string(text), "hookEventName": .string(name)]]
            Console.write(output.text + "\n")
        }

        /// Takes on the environment of the client's entry, and returns its arguments.
        private func adoptEntry() throws -> Serve {
            let environment = ProcessInfo.processInfo.environment
            let file = ClientFile(client, path: file ?? client.paths(environment)[0])
            if let (entry, withheld) = try file.startedEntry(environment), entry.intermediary == nil {
                for variable in withheld { unsetenv(variable) }
                for (variable, value) in entry.environment { setenv(variable, value, 1) }
                if let server = try CommandRoute(entry.arguments).parse() as? Serve { return server }
            }
            throw ToolError(
                "\(file.path) has no entry that starts `mneme mcp`; run: mneme mcp install --client \(client)")
        }

        /// Starts `mneme mine` in a session of its own, so that the client neither waits for it nor ends it.
        private func startCapture(of transcript: String, in project: String, _ server: Serve) throws {
            let directory = PersonalCommand.node.directory
            try directory.prepare()
            let log = directory.path + "/capture.log"
            unlink(log)
            let options: [(String, String?)] = [
                ("--namespace", project + "/conversations"), ("--min-messages", "2"), ("--agent-id", server.agentId),
                ("--endpoints", server.client.endpoints), ("--certs", server.client.certs),
                // Unlike an agent, a command would otherwise prefer a server on this machine.
                ("--connection", ClientArguments.areNamed(server.client.endpoints) ? nil : SavedConnections.personal),
            ]
            let words = options.compactMap { flag, value in value.map { "\(flag)=\($0)" } }
            _ = try ChildProcess(
                executable: SystemText.ownExecutable(), arguments: ["mine", "--redact"] + words + ["--", transcript],
                outputPath: log, input: STDIN_FILENO)
        }
    }
}
