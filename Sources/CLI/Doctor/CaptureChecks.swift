import Client
import ClusterTools
import Foundation
import Import
import JSON
import MCPRelay
import Mining
import PersonalNode
import Posix
import StoreAccess

/// Finds the `ClientText` in a store, and the commands that erase it.
struct CaptureChecks {
    enum Store {
        /// - Parameter flags: What selects the store in a command.
        case nodes(StoreClient, flags: String)
        case personal(PersonalDirectory)

        var flags: String { if case .nodes(_, let flags) = self { flags } else { "--connection personal" } }

        var endpoints: [Endpoint] {
            switch self {
            case .nodes(let client, _): client.endpoints
            case .personal(let directory): [directory.endpoint]
            }
        }
    }

    /// Keeps each command short enough to read and to paste.
    private static let conversationsPerCommand = 20

    let store: Store

    func findings() async -> [Finding] {
        do {
            let found = try await clientText()
            let transcripts = try found.namespaces.isEmpty ? [:] : Self.transcripts()
            return try found.namespaces.sorted().flatMap { namespace in
                let copies = try found.copies(in: namespace) { Self.transcript(of: $0, transcripts) }
                return findings(copies, in: namespace, transcripts)
            }
        } catch let refused as ErrorResponse where refused.status < 500 {
            return [.ok(.capture, "conversations were not checked: \(refused)")]
        } catch {
            return [.warning(.capture, "cannot check the stored conversations: \(error)", "run this again")]
        }
    }

    private func findings(
        _ all: [ClientText.Copies], in namespace: String, _ transcripts: [String: String]
    ) -> [Finding] {
        var cleanable: [(path: String?, ids: [String])] = []
        var others = all.flatMap(\.edited)
        for copies in all {
            let path = copies.replaceable.isEmpty ? nil : Self.transcript(of: copies.conversation, transcripts)
            if path == nil { others += copies.replaceable }
            let ids = copies.erasable + (path == nil ? [] : copies.replaceable)
            if !ids.isEmpty { cleanable.append((path, ids)) }
        }
        let text = { (count: Int) in
            "\(namespace) may have a client's own text, which can include erased facts, in \(count) of its memories"
        }
        var findings = stride(from: 0, to: cleanable.count, by: Self.conversationsPerCommand).map { start -> Finding in
            let group = cleanable[start...].prefix(Self.conversationsPerCommand)
            let ids = group.flatMap(\.ids)
            let paths = Set(group.compactMap(\.path)).sorted()
            let mine = command("mine --clean --namespace=\(namespace.shellWord)", paths) + " && "
            return .warning(
                .capture,
                text(ids.count)
                    + ". This erases it and keeps what was said. If the store has keys, use an administrator's",
                (paths.isEmpty ? "" : mine) + command("erase", ids))
        }
        if !others.isEmpty {
            let advice = "run mneme doctor where the transcripts are, or copy what you need with mneme get, and then: "
            let cause = " that were edited, or whose transcripts are not on this machine"
            findings.append(.warning(.capture, text(others.count) + cause, advice + command("erase", others)))
        }
        return findings
    }

    private func command(_ start: String, _ arguments: [String]) -> String {
        "mneme \(start) \(store.flags) -- " + arguments.map(\.shellWord).joined(separator: " ")
    }

    // MARK: Transcripts

    /// Returns the files and folders of Claude Code's sessions, by their names.
    private static func transcripts() throws -> [String: String] {
        let settings = AgentClient.claude.hooksPath(ProcessInfo.processInfo.environment) ?? ""
        let projects = Files.parent(settings) + "/projects"
        guard Files.exists(projects) else { return [:] }
        var paths: [String: String] = [:]
        for folder in try Files.names(in: projects).map({ "\(projects)/\($0)" }) where Files.isDirectory(folder) {
            for name in try Files.names(in: folder) { paths[name] = "\(folder)/\(name)" }
        }
        return paths
    }

    /// The id of a subagent's run is that of its session with a suffix.
    private static func transcript(of conversation: String, _ transcripts: [String: String]) -> String? {
        let session = String(conversation.prefix { $0 != "#" && $0 != "/" })
        if session == conversation { return transcripts[session + ".jsonl"] }
        return transcripts[session].map { $0 + "/subagents" }.flatMap { Files.exists($0) ? $0 : nil }
    }

    // MARK: Reading the store

    private func clientText() async throws -> ClientText {
        switch store {
        case .nodes(let client, _): return try await Self.clientText(in: client)
        case .personal(let directory):
            guard directory.endpoint.socketPath.map(Files.exists) == true,
                await PersonalNode.isServed(at: directory.endpoint)
            else {
                return try Self.clientText(inStopped: directory.path + "/data/store")
            }
            return try await Self.clientText(
                in: StoreClient(endpoints: store.endpoints, options: ClientOptions(apiKey: nil)))
        }
    }

    private static func clientText(in client: StoreClient) async throws -> ClientText {
        var found = ClientText()
        for source in ClientText.sources {
            let filter: JSONValue = ["mined_from": .string(source)]
            try await client.forEachRow("/api/v1/memories", "memories", [("filter", filter.text)]) { found.add($0) }
        }
        let archives = try await client.onEachShard { try await $0.get("/api/v1/archive/stats").rows("by_namespace") }
        let mined = found.namespaces
        for namespace in Set(archives.joined().map { $0.string("namespace") })
        where mined.contains(namespace) || namespace.hasSuffix("/conversations") || namespace.hasSuffix("-export") {
            try await client.forEachRow("/api/v1/archive", "archived", [("namespace", namespace)]) { found.add($0) }
        }
        return found
    }

    /// Reads the database itself, because a personal node is usually stopped, and `doctor` starts none.
    private static func clientText(inStopped store: String) throws -> ClientText {
        var found = ClientText()
        guard Files.exists(store + "/CURRENT") else { return found }
        let generation = String(decoding: try Input.bytes(of: store + "/CURRENT"), as: UTF8.self).prefix(
            while: \.isNumber)
        let database = try SQLiteFile(inspecting: "\(store)/generation-\(generation)/state.db")
        for (table, reason) in [("memories", "NULL"), ("archive", "archive_reason")] {
            let sql = """
                SELECT json_object('id', id, 'namespace', namespace, 'source', source, 'content', content,
                'metadata', json(metadata), 'archive_reason', \(reason)) FROM \(table) WHERE source IN (?1, ?2)
                """
            let results = try database.rows(sql, ClientText.sources.map { .text($0) }) { row in
                Result { found.add(try JSONValue.parse(row.text(0) ?? "")) }
            }
            for result in results { try result.get() }
        }
        return found
    }
}
