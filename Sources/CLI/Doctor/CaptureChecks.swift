import Client
import ClusterTools
import Foundation
import MCPRelay
import Mining
import PersonalNode
import Posix
import StoreAccess

/// Finds the `ClientText` in a store, and the commands that erase it.
struct CaptureChecks {
    enum Store {
        case nodes(StoreClient, StoreConnection)
        case personal(PersonalDirectory)

        var connection: StoreConnection { if case .nodes(_, let connection) = self { connection } else { .personal } }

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
            let (found, notes) = try await clientText()
            let transcripts = try found.namespaces.isEmpty ? [:] : Self.transcripts()
            return try notes
                + found.namespaces.sorted().flatMap { namespace in
                    let copies = try found.copies(in: namespace) { Self.transcript(of: $0, transcripts) }
                    return findings(copies, in: namespace, transcripts)
                }
        } catch let refused as ClientError where refused.status ?? 500 < 500 {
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
            let mine = store.connection.command(["mine", "--clean", "--namespace=" + namespace, "--"] + paths) + " && "
            return .warning(
                .capture,
                text(ids.count)
                    + ". This erases it and keeps what was said. If the store has keys, use an administrator's",
                (paths.isEmpty ? "" : mine) + store.connection.command(["erase", "--"] + ids))
        }
        if !others.isEmpty {
            let advice =
                "run mneme doctor where the transcripts are, or copy what you need from mneme history --json, and then: "
            let cause = " that were edited or archived, or whose transcripts are not on this machine"
            findings.append(
                .warning(
                    .capture, text(others.count) + cause, advice + store.connection.command(["erase", "--"] + others)))
        }
        return findings
    }

    // MARK: Transcripts

    /// Returns the files and folders of Claude Code's sessions by their names, and Codex's files by their sessions.
    private static func transcripts() throws -> [String: String] {
        func home(of client: AgentClient) -> String {
            Files.parent(client.hooksPath(ProcessInfo.processInfo.environment) ?? "")
        }
        var paths = try Rollouts.newestPaths(in: home(of: .codex))
        let projects = home(of: .claude) + "/projects"
        guard Files.exists(projects) else { return paths }
        for folder in try Files.names(in: projects).map({ "\(projects)/\($0)" }) where Files.isDirectory(folder) {
            for name in try Files.names(in: folder) { paths[name] = "\(folder)/\(name)" }
        }
        return paths
    }

    /// The id of a subagent's run, or of the turns after an edited prompt, is that of its session with a suffix.
    private static func transcript(of conversation: String, _ transcripts: [String: String]) -> String? {
        let session = String(conversation.prefix { $0 != "#" && $0 != "/" })
        if let rollout = transcripts[session], rollout.hasSuffix(".jsonl") { return rollout }
        if session == conversation { return transcripts[session + ".jsonl"] }
        return transcripts[session].map { $0 + "/subagents" }.flatMap { Files.exists($0) ? $0 : nil }
    }

    // MARK: Reading the store

    /// - Returns: Also notes on what was not read.
    private func clientText() async throws -> (ClientText, notes: [Finding]) {
        let search: ClientTextSearch
        switch store {
        case .nodes(let client, _):
            search = try await ClientTextSearch(in: client, limit: ClientTextSearch.clusterLimit)
        case .personal(let directory):
            guard directory.endpoint.socketPath.map(Files.exists) == true,
                await PersonalNode.isServed(at: directory.endpoint)
            else { return (try ClientText(inStopped: directory.path + "/data/store"), []) }
            let client = StoreClient(endpoints: store.endpoints, options: ClientOptions(apiKey: nil))
            search = try await ClientTextSearch(in: client, limit: .max)
        }
        return (search.found, search.omissions.sorted().map { .ok(.capture, $0) })
    }
}
