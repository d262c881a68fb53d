import Client
import ClusterTools
import Foundation
import JSON
import Posix
import StoreAccess

/// The `shell` command: an interactive prompt that keeps running after errors.
struct ShellCommand {
    static let command = Subcommand("shell", "Browse memories at an interactive prompt") { call in
        let shell = ShellCommand(call: call, store: try await call.store())
        call.print("\(call.arguments.route.rows[0].name) shell — type 'help' for commands, 'quit' to leave")
        while true {
            // A failure to write the prompt to standard error cannot be reported anywhere.
            _ = Descriptor.write(Array((MemoryText.current.color("memory>", code: 96) + " ").utf8), to: STDERR_FILENO)
            guard let words = readLine()?.split(whereSeparator: \.isWhitespace).map(String.init) else { break }
            guard let verb = words.first else { continue }
            if ["quit", "exit", "q"].contains(verb) { break }
            do { try await shell.run(verb, Array(words.dropFirst())) } catch let failure as CommandFailure {
                Console.error(block: failure.description)
            } catch {
                Console.error(block: "error: \(error)")
            }
        }
        call.print("goodbye")
    }

    private static let help = """
          recall <context>    find the most relevant memories
          search <query>      find memories that contain all words
          list [namespace]    list memories by priority
          get <id>            show a memory
          stats               count memories
          namespaces          list namespaces
          delete <id>         delete a memory without archiving it
          quit                leave
        """

    let call: Invocation
    let store: StoreClient

    private func run(_ verb: String, _ words: [String]) async throws {
        func argument(_ usage: String) throws -> String {
            guard !words.isEmpty else { throw CommandFailure("usage: \(usage)") }
            return words.joined(separator: " ")
        }
        let text = MemoryText.current
        switch verb {
        case "help", "h": call.print(block: Self.help)
        case "recall", "r":
            let request: JSONValue = ["context": .string(try argument("recall <context>")), "ranking": "keyword"]
            show(try await store.send("POST", "/api/v1/recall", request).rows("memories"), "result(s)") {
                let content = String($0.content.prefix(100)).escapedLine
                let bar = text.bar($0, showsScore: !call.host.isCalledAsAIMemory)
                return "\(bar) score=\(Console.fixed($0.score ?? 0, decimals: 2))\n    \(content)"
            }
        case "search", "s":
            let found = try await store.get("/api/v1/search", [("q", try argument("search <query>"))])
            show(found.rows("results"), "result(s)") { "(p=\($0.priority))" }
        case "list", "ls":
            show(try await store.memories(namespace: words.first, limit: 20), "memory(ies)") {
                "(ns=\($0.namespace.escapedLine), \(text.age($0.updatedAt)))"
            }
        case "get":
            guard let memory = try await store.find(try argument("get <id>"))?["memory"].flatMap(MemoryRecord.init)
            else {
                throw CommandFailure("not found")
            }
            call.print(block: FieldOrderJSON.text(memory))
        case "stats":
            let stats = try await store.get("/api/v1/stats")
            call.print(
                block: "  total: \(stats.integer("total")), links: \(stats.integer("links_count"))"
                    + QueryCommands.counts(stats.rows("by_tier"), by: "tier"))
        case "namespaces", "ns":
            for row in try await store.get("/api/v1/namespaces").rows("namespaces") {
                call.print(styled: "  \(text.color(row.string("namespace"), code: 96)): \(row.integer("count"))")
            }
        case "delete", "del", "rm": try await delete(call.memoryID(argument("delete <id>"), in: store))
        default: throw CommandFailure("unknown command: \(verb). Type 'help' for commands.")
        }
    }

    private func delete(_ id: String) async throws {
        guard try await store.find(id)?["memory"]?.string("id") == id else { throw CommandFailure("  not found") }
        let result = try await store.send("DELETE", StoreClient.path("memories", id))
        call.print(result["pending_id"]?.stringValue.map { "  queued for approval: pending_id=\($0)" } ?? "  deleted")
    }

    private func show(_ rows: [JSONValue], _ unit: String, _ rest: (MemoryRecord) -> String) {
        let text = MemoryText.current
        for memory in rows.compactMap(MemoryRecord.init) {
            let tier = text.color(memory.tier, code: MemoryText.tierColors[memory.tier])
            call.print(styled: "  [\(tier)] \(text.color(memory.withShownTitle.title, code: 1)) \(rest(memory))")
        }
        call.print("  \(rows.count) \(unit)")
    }
}
