import ClusterTools
import JSON
import MnemeCrypto
import PersonalNode
import Posix
import Projects
import TextFormats

/// Edits an MCP client's configuration file. Only Mneme's entry and hooks change; comments, order and line endings are
/// preserved.
public struct ClientFile {
    /// A change to the file. Nil removes the entry or the hooks.
    public enum Change: Sendable {
        case entry(ServerEntry?)
        case hooks(HookSet?)
    }

    /// The content of a file. Values are parsed on demand, because hooks read large files for every prompt.
    struct Settings {
        let path: String
        let entry: JSONValue?
        /// Nil for TOML.
        fileprivate let json: JSONConfigEditor?
        fileprivate var parent: ClosedRange<Int>?

        func section(_ keys: [String]) -> Self? {
            json?.value(at: keys, in: parent).map { Self(path: path, entry: nil, json: json, parent: $0) }
        }

        func value(_ keys: [String]) throws(ToolError) -> JSONValue? {
            guard let json, let range = json.value(at: keys, in: parent) else { return nil }
            do { return try json.parsed(range) } catch { throw ToolError("\(path): \(error)") }
        }
    }

    private let client: AgentClient
    private let file: SettingsFile

    public init(_ client: AgentClient, path: String) {
        self.client = client
        file = SettingsFile(path: path)
    }

    public var path: String { file.path }

    /// Returns Mneme's entry, or nil if the file has none.
    public func entry() throws(ToolError) -> ServerEntry? { try entry(in: file.read()) }

    /// Returns Mneme's entry as the client starts it, with its placeholders expanded.
    /// - Parameters:
    ///   - environment: The client's environment.
    ///   - directories: Where the client works.
    /// - Returns: The entry, and the variables that the client does not pass on to it; or nil if the file has no entry.
    /// - Throws: if the client does not use this entry in those directories.
    public func startedEntry(
        _ environment: [String: String], in directories: [String]
    ) throws -> (entry: ServerEntry, withheld: [String])? {
        let settings = try settings()
        guard let value = settings.entry else { return nil }
        let starts = directories.map { Checkout.resolved($0) }
        try ClientOverrides(client: client, own: settings, entry: value, starts: starts, environment: environment)
            .check()
        var entry = ServerEntry(value)
        guard client != .codex else {
            let forwarded = value["env_vars"]?.arrayValue?.compactMap(\.stringValue) ?? []
            let others = [SavedConnections.variable, "AI_MEMORY_AGENT_ID"] + Checkout.directoryVariables
            return (entry, (ServerEntry.storeVariables + others).filter { !forwarded.contains($0) })
        }
        entry.arguments = entry.arguments.map { client.expanding($0, environment) }
        entry.environment = entry.environment.mapValues { client.expanding($0, environment) }
        // Gemini CLI withholds such variables from servers, but not from hooks.
        let secret = ServerEntry.storeVariables.filter { $0.contains("KEY") || $0.contains("CERT") }
        return (entry, client == .gemini ? secret : [])
    }

    func settings() throws(ToolError) -> Settings { try settings(in: file.read()) }

    /// Returns what Mneme's hooks in this file do.
    public func hookActions() throws(ToolError) -> Set<HookAction> {
        let editor = json(try file.text(of: file.read()), section: HookSet.section)
        return Set(client.hookEvents.filter { editor.hasHook(for: $0.name) }.map(\.action))
    }

    /// Returns the connection that the installed hooks name for capture.
    public func captureName() throws(ToolError) -> String? {
        let editor = json(try file.text(of: file.read()), section: HookSet.section)
        return client.hookEvents.lazy.compactMap { editor.captureName(for: $0.name) }.first
    }

    /// Returns the events whose hooks in this file Codex skips, because its `settings` have no approval for them.
    public func unapprovedHooks(in settings: ClientFile) throws(ToolError) -> [String] {
        let editor = json(try file.text(of: file.read()), section: HookSet.section)
        let keys = try TOMLConfigEditor(settings.file.text(of: settings.file.read()), lineEnd: "\n").keys()
        return client.hookEvents.map(\.name).filter { event in
            guard let position = editor.ownHandler(for: event)?.position else { return false }
            let snakeCase = event.map { $0.isUppercase ? "_" + $0.lowercased() : String($0) }.joined().dropFirst()
            let names = [path, Checkout.resolved(path)].map { "\($0):\(snakeCase):\(position)" }
            return !keys.contains { key in key.hasPrefix("hooks.state.") && names.contains { key.contains($0) } }
        }
    }

    /// Returns the lines that would be removed and added, with keys replaced by their ids, or nil if nothing would
    /// change.
    public func difference(_ change: Change) throws(ToolError) -> String? {
        let before = try file.read()
        let after = try edited(before, change)
        let closes = change.writesKey && file.isReadableByOthers
        guard before != after || closes else { return nil }
        var keys = [String]()
        if case .entry(let new) = change { keys = [try entry(in: before), new].compactMap { $0?[.apiKey] } }
        let lines = [before, after].map { bytes in
            keys.sorted { $0.count > $1.count }.reduce(String(decoding: bytes, as: UTF8.self), Self.hiding)
                .split(whereSeparator: \.isNewline)
        }
        let changes: [String] = lines[1].difference(from: lines[0]).sorted { $0.sortKey < $1.sortKey }.map { change in
            switch change {
            case .remove(_, let line, _): "- " + line.prefix(600)
            case .insert(_, let line, _): "+ " + line.prefix(600)
            }
        }
        return (changes + (closes ? ["The entry has a key, so other users lose access to this file."] : []))
            .joined(separator: "\n")
    }

    /// Applies the change and replaces the file. The file is read again first, because a running client may have
    /// changed it while the user was being prompted.
    public func write(_ change: Change) throws(ToolError) {
        try file.write(edited(file.read(), change), isPrivate: change.writesKey)
    }

    /// Returns the id under which `mneme keys list` shows the key with this secret.
    public static func keyID(of secret: String) -> String {
        hexadecimal(SHA256Digest.of(Array(secret.utf8)).prefix(8))
    }

    private static func hiding(in text: String, _ key: String) -> String {
        let forms = [ServerEntry.quoted(key), "'\(key)'", ServerEntry.quoted("--api-key=\(key)"), "'--api-key=\(key)'"]
        return forms.reduce(text) { $0.replacing($1, with: "<key \(keyID(of: key))>") }
    }

    func entry(in content: [UInt8]) throws(ToolError) -> ServerEntry? {
        try settings(in: content).entry.map { ServerEntry($0) }
    }

    private func settings(in content: [UInt8]) throws(ToolError) -> Settings {
        let bytes = try file.text(of: content)
        do throws(ToolError) {
            if client == .codex {
                return Settings(path: path, entry: try TOMLConfigEditor(bytes, lineEnd: "\n").entry(), json: nil)
            }
            let editor = json(bytes, section: serversSection)
            return Settings(path: path, entry: try editor.entry(), json: editor)
        } catch {
            throw ToolError("\(path) was not changed: \(error)")
        }
    }

    func edited(_ content: [UInt8], _ change: Change) throws(ToolError) -> [UInt8] {
        let bytes = try file.text(of: content)
        let byteOrderMark = Array(content.dropLast(bytes.count))
        do throws(ToolError) {
            switch change {
            case .entry(let entry) where client == .codex:
                return try byteOrderMark + TOMLConfigEditor(bytes, lineEnd: Self.lineEnd(of: bytes)).setting(entry)
            case .entry(let entry): return try byteOrderMark + json(bytes, section: serversSection).setting(entry)
            case .hooks(let hooks):
                return try byteOrderMark + json(bytes, section: HookSet.section).setting(hooks, of: client)
            }
        } catch {
            throw ToolError("\(path) was not changed: \(error)")
        }
    }

    private var serversSection: String { client == .vscode ? "servers" : "mcpServers" }

    private func json(_ bytes: [UInt8], section: String) -> JSONConfigEditor {
        JSONConfigEditor(bytes, section: section, lineEnd: Self.lineEnd(of: bytes))
    }

    private static func lineEnd(of bytes: [UInt8]) -> String { bytes.contains(0x0d) ? "\r\n" : "\n" }
}

extension ClientFile.Change {
    fileprivate var writesKey: Bool { if case .entry(let entry) = self { entry?[.apiKey] != nil } else { false } }
}

extension CollectionDifference.Change {
    /// Sorts removed lines before added lines.
    fileprivate var sortKey: (Int, Int) {
        switch self {
        case .remove(let offset, _, _): (0, offset)
        case .insert(let offset, _, _): (1, offset)
        }
    }
}
