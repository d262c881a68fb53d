import Foundation
import JSON

/// The MCP clients that Mneme can add itself to, and the location of each one's configuration file.
public enum AgentClient: String, CaseIterable, Sendable {
    case claude, codex, cursor, vscode

    /// Returns the path of the user-wide configuration file, which applies to all projects.
    public func path(home: String, _ environment: [String: String]) -> String {
        let named = environment.filter { !$0.value.isEmpty }
        switch self {
        case .claude: return (named["CLAUDE_CONFIG_DIR"] ?? home) + "/.claude.json"
        case .codex: return (named["CODEX_HOME"] ?? home + "/.codex") + "/config.toml"
        case .cursor: return home + "/.cursor/mcp.json"
        case .vscode: return (named["XDG_CONFIG_HOME"] ?? home + "/.config") + "/Code/User/mcp.json"
        }
    }
}

/// Mneme's entry in a client's list of MCP servers: the command, its arguments and its environment.
public struct ServerEntry: Sendable {
    static let name = "mneme"
    /// Path variables that are copied into the entry. Clients drop most variables, and without these an agent would use
    /// a different store or model than the user's shell.
    private static let pathVariables = ["XDG_DATA_HOME", "XDG_CACHE_HOME", "MNEME_MODEL_DIR"]
    /// Variables that are also copied into the entry, but are not paths.
    private static let optionVariables = ["MNEME_MODEL", "MNEME_RERANK"]

    var command: String
    public var arguments = ["mcp"]
    public var environment: [String: String]

    /// Creates an entry whose command is an absolute path, because editors have a different `PATH` than shells. A
    /// symlink in `PATH` is preferred to its target, because the link survives upgrades.
    public init(executable: String, _ environment: [String: String]) {
        let candidates = (environment["PATH"] ?? "").split(separator: ":").map { "\($0)/\(Self.name)" }
        let link = candidates.first {
            $0.hasPrefix("/") && URL(fileURLWithPath: $0).resolvingSymlinksInPath().path == executable
        }
        command = link ?? executable
        self.environment = environment.filter {
            Self.pathVariables.contains($0.key)
                ? $0.value.hasPrefix("/") : Self.optionVariables.contains($0.key) && !$0.value.isEmpty
        }
    }

    var json: String {
        let variables = JSONObject(environment.map { ($0.key, JSONValue.string($0.value)) })
        let rest = variables.isEmpty ? "" : #", "env": \#(variables.text)"#
        return #"{"type": "stdio", "command": \#(Self.quoted(command)), "args": \#(argumentList)\#(rest)}"#
    }

    /// A key and its encoded value. The encoding is valid in both JSON and TOML.
    typealias Setting = (key: String, value: String)
    var settings: [Setting] { [("command", Self.quoted(command)), ("args", argumentList)] }
    var variables: [Setting] { environment.sorted { $0.key < $1.key }.map { ($0.key, Self.quoted($0.value)) } }

    private var argumentList: String { "[\(arguments.map(Self.quoted).joined(separator: ", "))]" }

    /// Quotes text as a JSON string, which is also a valid TOML string.
    private static func quoted(_ text: String) -> String { JSONValue.string(text).text }
}
