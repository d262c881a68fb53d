import ArgumentParser
import Client
import ClusterTools
import JSON
import Operations
import Posix
import Projects

/// `mneme project`: shows the namespace that agents use in a directory, and moves memories between projects.
struct ProjectCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "project", abstract: "Show the current project, or move its memories.",
        subcommands: [Show.self, Move.self], defaultSubcommand: Show.self)

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the namespace that agents use in this directory, and why.",
            discussion: "To choose another for a repository, run: git config mneme.project NAME")

        @OptionGroup var client: ClientArguments

        func run() async throws {
            let checkout = Checkout()
            let resolver = try await client.projectResolver()
            let project = try await resolver.project(of: checkout, to: .inspect)
            let notice = try await resolver.notice(for: checkout, project)
            let document: JSONValue = [
                "directory": .string(checkout.root), "identity": .nullable(checkout.identity?.address),
                "namespace": .string(project.namespace), "notice": .nullable(notice), "reason": .string(project.reason),
            ]
            if client.json { return print(document.text) }
            print("project:   \(project.namespace)")
            print("because:   \(project.reason)")
            print("directory: \(checkout.root)")
            if let notice { print(notice) }
        }
    }

    struct Move: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Move the memories of a project, with its conversations, to another.",
            discussion: "They keep their ids, links and history. If the command is interrupted, run it again.")

        @Argument(help: "The namespace that has the memories.") var from: String
        @Argument(help: "The namespace that gets them.") var to: String
        @Argument(help: "Move only the memories with these ids, and their corrections.") var ids: [String] = []
        @Flag(help: "List the memories without moving them.") var dryRun = false
        @Option(name: .long, help: ClientArguments.agentHelp) var agentId: String?
        @OptionGroup var client: ClientArguments

        func validate() throws {
            if let reason = Validation.namespace(from) ?? Validation.namespace(to) { throw ValidationError(reason) }
            guard !(from + to).contains(where: { $0.isWhitespace || $0 == "*" }), from != to else {
                throw ValidationError("give two different namespaces, without spaces or wildcards")
            }
        }

        func run() async throws {
            let move = ProjectMove(try await client.editingClient(agentID: agentId))
            let steps = try await move.plan(from: from, to: to, prefixes: ids)
            guard !steps.isEmpty else {
                throw ToolError("\(from) has no memories; 'mneme namespaces' lists those that do")
            }
            let checkout = Checkout()
            let resolver = try await client.projectResolver()
            var hasProject = true
            // Register a renamed repository while its memories still show which namespace is its own.
            do { if !dryRun { _ = try await resolver.project(of: checkout, to: .read) } } catch is ProjectConflict {
                hasProject = false
            }
            do { if !dryRun, ids.isEmpty { try await move.copyCaptureLedger(from: from, to: to) } } catch {
                throw ToolError(
                    "nothing was moved, because conversations that were removed from \(from) could be captured again "
                        + "in \(to): \(error). To move only memories, give their ids")
            }
            var moved = [JSONValue]()
            for step in steps {
                if !dryRun, let reason = try await move.perform(step) {
                    Console.error("not moved: \(step.id): \(reason)")
                    continue
                }
                moved.append(.string(step.id))
                if dryRun, !client.json { print("\(step.id) \(step.title)") }
            }
            let document: JSONValue = ["dry_run": .bool(dryRun), "moved": .array(moved), "total": .count(steps.count)]
            let summary = "\(dryRun ? "would move" : "moved") \(moved.count) of \(steps.count) from \(from) to \(to)"
            print(client.json ? document.text : summary)
            guard moved.count == steps.count else { throw ExitCode(ExitStatus.failure) }
            guard !dryRun, ids.isEmpty else { return }
            guard hasProject else { return }
            try await resolver.follow(checkout, from: from, to: to)
            if checkout.isKnownProject, try await resolver.project(of: checkout, to: .inspect).namespace == from {
                Console.error(
                    "note: this repository still uses \(from); to change that: git config mneme.project \(to.shellWord)"
                )
            }
        }
    }
}

extension ClientArguments {
    func projectResolver() async throws -> ProjectResolver {
        ProjectResolver(.cluster(try await memoryEndpoints()), options: options(agentID: nil), store: store)
    }

    /// Returns the namespace that a command writes to: the given one, or else the project's.
    func namespace(
        _ given: String?, orProjectOf checkout: @autoclosure () -> Checkout = Checkout()
    ) async throws -> String {
        if let given { return given }
        let project = try await projectResolver().project(of: checkout(), to: .write)
        if let notice = project.notice { Console.error("note: " + notice) }
        return project.namespace
    }
}
