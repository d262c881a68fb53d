import Foundation
import JSON
import Posix
import Projects

/// Finds the settings with which a client disables Mneme's entry in a directory, or replaces it with another.
///
/// A hook never uses the other entry. The user may not have approved it, and a cloned repository could then have
/// conversations sent to its own server.
struct ClientOverrides {
    let client: AgentClient
    /// The file that has the entry.
    let own: ClientFile.Settings
    let entry: JSONValue
    /// The directories in which the client may have been started.
    let starts: [String]
    let environment: [String: String]

    private let name = JSONValue.string(ServerEntry.name)
    private var userPath: String { Checkout.resolved(client.paths(environment)[0]) }

    /// The starts and their ancestors, except for those from the home directory up.
    private var directories: [String] {
        let outer = Checkout.ancestry(of: Checkout.home)
        return starts.flatMap(Checkout.ancestry).filter { starts.contains($0) || !outer.contains($0) }
    }

    /// Throws unless the client uses the entry.
    func check() throws {
        try refuse(if: Self.isDisabled(entry), own.path)
        switch client {
        case .claude: try checkClaude()
        case .codex:
            try checkEntries(
                in: files(["/etc/codex/managed_config.toml"] + directories.map { $0 + "/.codex/config.toml" }))
        case .cursor: try checkCursor()
        case .gemini: try checkGemini()
        case .vscode: break
        }
    }

    private func checkClaude() throws {
        for managed in try files(["/etc/claude-code/managed-mcp.json"]) {
            try compare(managed.entry ?? [:], managed.path)
        }
        // A linked worktree has the local settings of its main worktree.
        var directories = directories
        for directory in directories where access(directory + "/.git", F_OK) == 0 {
            if access(directory + "/.git/HEAD", F_OK) != 0 { directories.append(Checkout(directory).root) }
        }
        let lists = ["disabledMcpServers"] + (own.path.hasSuffix("/.mcp.json") ? ["disabledMcpjsonServers"] : [])
        for user in try files([userPath]) {
            try refuse(if: isListed(user.value(["disabledMcpServers"])), user.path)
            for project in Set(directories).compactMap({ user.section(["projects", $0]) }) {
                try compare(project.value(["mcpServers", ServerEntry.name]), user.path)
                for list in lists { try refuse(if: isListed(project.value([list])), user.path) }
            }
        }
        try checkEntries(in: files(starts.flatMap(Checkout.ancestry).map { $0 + "/.mcp.json" }))
        let command = JSONValue.array([entry["command"] ?? .null] + (entry["args"]?.arrayValue ?? []))
        let matches = { (rule: JSONValue) in rule["serverName"] == name || rule["serverCommand"] == command }
        let shared = ["/etc/claude-code/managed-settings.json", client.hooksPath(environment)].compactMap { $0 }
        let local = directories.flatMap { [$0 + "/.claude/settings.json", $0 + "/.claude/settings.local.json"] }
        for file in try files(shared + local) {
            for list in lists { try refuse(if: isListed(file.value([list])), file.path) }
            try refuse(if: file.value(["deniedMcpServers"])?.arrayValue?.contains(where: matches) == true, file.path)
            guard let allowed = try file.value(["allowedMcpServers"])?.arrayValue else { continue }
            // Once a list has commands, a name is not enough.
            let commands = allowed.filter { $0["serverCommand"] != nil }
            try refuse(if: !(commands.isEmpty ? allowed : commands).contains(where: matches), file.path)
        }
    }

    private func checkCursor() throws {
        try checkEntries(in: files(directories.map { $0 + "/.cursor/mcp.json" }))
        let slugs = directories.map { $0.split { !$0.isASCII || !($0.isLetter || $0.isNumber) }.joined(separator: "-") }
        for file in try files(slugs.map { "\(Checkout.home)/.cursor/projects/\($0)/mcp-disabled.json" }) {
            try refuse(if: isListed(file.value([])), file.path)
        }
    }

    private func checkGemini() throws {
        let system = environment["GEMINI_CLI_SYSTEM_SETTINGS_PATH"] ?? "/etc/gemini-cli/settings.json"
        let defaults = environment["GEMINI_CLI_SYSTEM_DEFAULTS_PATH"] ?? "/etc/gemini-cli/system-defaults.json"
        let overriding = try files([system] + directories.map { $0 + "/.gemini/settings.json" })
        try checkEntries(in: overriding)
        for file in try overriding + files([own.path, userPath, defaults]) {
            let allowed = try file.value(["mcp", "allowed"]) ?? []
            try refuse(
                if: isListed(file.value(["mcp", "excluded"])) || (allowed != [] && !isListed(allowed)), file.path)
            try refuse(if: file.value(["admin", "mcp", "enabled"]) == false, file.path)
        }
        let folder = URL(fileURLWithPath: client.paths(environment)[0]).deletingLastPathComponent().path
        for file in try files([folder + "/mcp-server-enablement.json"]) {
            try refuse(if: file.value([ServerEntry.name, "enabled"]) == false, file.path)
        }
        for file in try files([folder + "/trustedFolders.json"]) {
            let nearest = try starts.flatMap(Checkout.ancestry).compactMap { try file.value([$0]) }.first
            try refuse(if: nearest == "DO_NOT_TRUST", file.path)
        }
    }

    /// Reads those of the files that exist.
    private func files(_ paths: [String]) throws -> [ClientFile.Settings] {
        try paths.filter { access($0, F_OK) == 0 }.map { path in
            let file = ClientFile(client, path: path)
            if file.path == own.path { return own }
            let settings = try file.settings()
            // A damaged file may have had an entry when the client started. The user's file can be too large to parse.
            if file.path != userPath { _ = try settings.value([]) }
            return settings
        }
    }

    /// - Parameter files: In the order of their precedence.
    private func checkEntries(in files: [ClientFile.Settings]) throws {
        for file in files.filter({ $0.path != userPath }).prefix(while: { $0.path != own.path }) {
            try compare(file.entry, file.path)
        }
    }

    private func compare(_ other: JSONValue?, _ path: String) throws {
        guard let other else { return }
        try refuse(if: Self.isDisabled(other), path)
        let fields = ["command", "args", "env", "env_vars", "envFile", "cwd"] + ServerEntry.urlKeys
        guard fields.allSatisfy({ other[$0] ?? [:] == entry[$0] ?? [:] }) else {
            throw ToolError("\(path) has another entry for this directory, which needs its own hooks")
        }
    }

    private func refuse(if isDisabled: Bool, _ path: String) throws {
        if isDisabled { throw ToolError("\(path) disables the server here") }
    }

    private func isListed(_ list: JSONValue?) -> Bool {
        list?.arrayValue?.contains {
            $0.stringValue?.lowercased().trimmingCharacters(in: .whitespaces) == ServerEntry.name
        }
            == true
    }

    private static func isDisabled(_ entry: JSONValue) -> Bool {
        entry["enabled"] == false || entry["disabled"] == true
    }
}
