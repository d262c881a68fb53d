import Foundation
import PersonalNode

/// The MCP clients that Mneme can add itself to, and the locations of their configuration files.
public enum AgentClient: String, CaseIterable, Sendable {
    case claude, codex, cursor, gemini, vscode

    /// Returns the user-wide files that list MCP servers. The first is the one that the client reads; VS Code has a
    /// second if it runs both on this machine and remotely.
    public func paths(_ environment: [String: String]) -> [String] {
        let named = environment.filter { !$0.value.isEmpty }
        let home = PersonalDirectory.home(environment)
        switch self {
        case .claude: return [(named["CLAUDE_CONFIG_DIR"] ?? home) + "/.claude.json"]
        case .codex: return [(named["CODEX_HOME"] ?? home + "/.codex") + "/config.toml"]
        case .cursor: return [home + "/.cursor/mcp.json"]
        case .gemini: return [(named["GEMINI_CLI_HOME"] ?? home) + "/.gemini/settings.json"]
        case .vscode:
            let local = (named["XDG_CONFIG_HOME"] ?? home + "/.config") + "/Code"
            let server = home + "/.vscode-server"
            let paths = [local + "/User/mcp.json", server + "/data/User/mcp.json"]
            guard access(server, F_OK) == 0 else { return [paths[0]] }
            guard access(local, F_OK) == 0 else { return [paths[1]] }
            let isRemote = ["SSH_CONNECTION", "WSL_DISTRO_NAME", "VSCODE_IPC_HOOK_CLI"].contains { named[$0] != nil }
            return isRemote ? paths.reversed() : paths
        }
    }

    /// Returns the user-wide file that lists hooks, or nil if Mneme has no hooks for this client.
    public func hooksPath(_ environment: [String: String]) -> String? {
        let named = environment.filter { !$0.value.isEmpty }
        let home = PersonalDirectory.home(environment)
        switch self {
        case .claude: return (named["CLAUDE_CONFIG_DIR"] ?? home + "/.claude") + "/settings.json"
        case .codex: return (named["CODEX_HOME"] ?? home + "/.codex") + "/hooks.json"
        case .cursor: return home + "/.cursor/hooks.json"
        case .gemini: return paths(environment)[0]
        case .vscode: return nil
        }
    }

    /// Expands `${NAME}`, `${NAME:-DEFAULT}`, Cursor's `${env:NAME}` and Gemini's `$NAME`. A placeholder without a value
    /// stays as it is.
    func expanding(_ text: String, _ environment: [String: String]) -> String {
        // Compiling the pattern would delay every prompt that runs a hook.
        guard text.utf8.contains(UInt8(ascii: "$")) else { return text }
        return text.replacing(#/\$\{(?:env:)?(\w+)(?::-([^{}]*))?\}|\$(\w+)/#) { match -> String in
            let (whole, braced, fallback, bare) = match.output
            let name: Substring? = braced ?? (self == .gemini ? bare : nil)
            return name.flatMap { environment[String($0)] } ?? String(fallback ?? whole)
        }
    }

    /// The client's events on which Mneme acts. Cursor documents no way to add context to a prompt, and `mine` reads
    /// only the transcripts of Claude Code and Codex.
    public var hookEvents: [(name: String, action: HookAction)] {
        switch self {
        case .claude, .codex:
            [
                ("SessionStart", .list), ("SubagentStart", .list), ("UserPromptSubmit", .recall), ("Stop", .capture),
                ("SessionEnd", .capture),
            ]
        case .cursor: [("sessionStart", .list)]
        case .gemini: [("SessionStart", .list), ("BeforeAgent", .recall)]
        case .vscode: []
        }
    }
}

/// What a hook does.
public enum HookAction: Sendable {
    /// Gives the agent the project's latest memories.
    case list
    /// Gives the agent the memories that are relevant to a prompt.
    case recall
    /// Stores the conversation so far.
    case capture
}
