import Foundation
import JSON

/// The programs that Mneme can enter itself into: where each keeps its MCP servers, and what an entry holds.
public enum AgentClient: String, CaseIterable, Sendable {
    case claude, codex, cursor, vscode

    /// The file that holds for all projects of the user.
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

public struct ServerEntry: Sendable {
    static let name = "mneme"
    /// Clients drop most variables. Without these an agent would find another store or model than the person's shell.
    private static let passedOn = ["XDG_DATA_HOME", "XDG_CACHE_HOME", "MNEME_MODEL_DIR"]
    /// These are passed on too, but name no path.
    private static let choices = ["MNEME_MODEL", "MNEME_RERANK"]

    var command: String
    public var arguments = ["mcp"]
    public var environment: [String: String]

    /// The command is a whole path, because editors have another `PATH` than shells. A link in `PATH` is preferred to
    /// the file behind it, because it stays when versions change.
    public init(executable: String, _ environment: [String: String]) {
        let candidates = (environment["PATH"] ?? "").split(separator: ":").map { "\($0)/\(Self.name)" }
        let link = candidates.first {
            $0.hasPrefix("/") && URL(fileURLWithPath: $0).resolvingSymlinksInPath().path == executable
        }
        command = link ?? executable
        self.environment = environment.filter {
            Self.passedOn.contains($0.key)
                ? $0.value.hasPrefix("/") : Self.choices.contains($0.key) && !$0.value.isEmpty
        }
    }

    var json: String {
        let variables = JSONObject(environment.map { ($0.key, JSONValue.string($0.value)) })
        let rest = variables.isEmpty ? "" : #", "env": \#(variables.text)"#
        return #"{"type": "stdio", "command": \#(Self.quoted(command)), "args": \#(argumentList)\#(rest)}"#
    }

    /// The values are written alike in JSON and TOML.
    typealias Setting = (key: String, value: String)
    var settings: [Setting] { [("command", Self.quoted(command)), ("args", argumentList)] }
    var variables: [Setting] { environment.sorted { $0.key < $1.key }.map { ($0.key, Self.quoted($0.value)) } }

    private var argumentList: String { "[\(arguments.map(Self.quoted).joined(separator: ", "))]" }

    /// A string of JSON is also one of TOML.
    private static func quoted(_ text: String) -> String { JSONValue.string(text).text }
}
