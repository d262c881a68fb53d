// Mneme's hooks in a client's configuration, and how they are added to a JSON file and removed from it.

import ClusterTools
import Posix

/// The hooks to install. They name the file of the MCP entry and hold no settings of their own, so they always use the
/// agent's store and key.
public struct HookSet: Sendable {
    static let section = "hooks"
    /// The words by which Mneme recognizes its own hooks.
    static let marker = " mcp hook --client "
    /// The client's limit for a hook, which ends by itself well before.
    private static let timeoutSeconds = 10
    /// Codex warns of a higher limit at the end of a session.
    private static let codexEndSeconds = 3

    let actions: Set<HookAction>
    private let executable: String
    private let entryPath: String
    private let captureName: String?

    /// - Parameter captureName: The connection that gets the conversations of an entry that follows the default.
    public init(_ actions: Set<HookAction>, executable: String, entryPath: String, captureName: String? = nil) {
        self.captureName = captureName
        self.actions = actions
        self.executable = executable
        self.entryPath = entryPath
    }

    func handler(for event: String, of client: AgentClient) -> String {
        let captures = client.hookEvents.contains { $0.name == event && $0.action == .capture }
        let store = captures ? captureName.map { " --capture-in \($0.shellWord)" } ?? "" : ""
        // Clients discard the prompt on exit code 2, which a release without this command would return.
        let line = "\(executable.shellWord)\(Self.marker)\(client)\(store) --file \(entryPath.shellWord) || true"
        let seconds = client == .codex && event == "SessionEnd" ? Self.codexEndSeconds : Self.timeoutSeconds
        let timeout = seconds * (client == .gemini ? 1_000 : 1)
        return #"{"type": "command", "command": \#(ServerEntry.quoted(line)), "timeout": \#(timeout)}"#
    }
}

extension JSONConfigEditor {
    func hasHook(for event: String) -> Bool { ownHandler(for: event) != nil }

    /// Returns the connection that Mneme's hook for an event names for capture.
    func captureName(for event: String) -> String? {
        let command = ownHandler(for: event).flatMap { value(at: ["command"], in: $0.handler) }.map(text)
        return command?.firstMatch(of: #/mcp hook --client \S+ --capture-in (\S+)/#).map { String($0.1) }
    }

    /// Makes Mneme's hooks those of the set, and leaves all others in their order.
    func setting(_ hooks: HookSet?, of client: AgentClient) throws(ToolError) -> [UInt8] {
        guard hooks != nil || client.hookEvents.contains(where: { hasHook(for: $0.name) }) else { return bytes }
        var editor = try validated()
        if client == .cursor, hooks != nil, editor.value(at: ["version"]) == nil {
            editor = editor.with(editor.putting("1", at: ["version"]))
        }
        for (event, action) in client.hookEvents {
            if let hooks, hooks.actions.contains(action) {
                editor = try editor.adding(
                    hooks.handler(for: event, of: client), to: event, isGrouped: client != .cursor)
            } else {
                editor = editor.removingHooks(for: event)
            }
        }
        return editor.bytes
    }

    /// - Parameter isGrouped: Whether the client lists groups of handlers, and not the handlers themselves.
    private func adding(_ handler: String, to event: String, isGrouped: Bool) throws(ToolError) -> Self {
        if let own = ownHandler(for: event) { return with(replacing(own.handler, with: handler)) }
        if let all = value(at: [section]), !isObject(all) { throw ToolError("`\(section)` is not an object") }
        let element = isGrouped ? #"{"hooks": [\#(handler)]}"# : handler
        guard let list = value(at: [section, event]) else {
            let parent = value(at: [section]) == nil ? with(putting("{}", at: [section])) : self
            return with(parent.putting("[\(element)]", at: [section, event]))
        }
        guard isArray(list) else { throw ToolError("`\(section).\(event)` is not an array") }
        return with(appending(element, toArray: list))
    }

    /// Also removes the group, the list and the section that this leaves empty.
    private func removingHooks(for event: String) -> Self {
        guard let own = ownHandler(for: event) else { return self }
        var editor = with(removing(own.removable))
        for path in [[section, event], [section]] where editor.value(at: path)?.count == 2 {
            editor = editor.with(editor.removing(at: path))
        }
        return editor.removingHooks(for: event)
    }

    /// Finds Mneme's handler. `removable` is its group, unless the user has put other handlers there. `position` is
    /// the index of the group and that of the handler, as in `1:0`.
    func ownHandler(for event: String) -> (handler: ClosedRange<Int>, removable: ClosedRange<Int>, position: String)? {
        let groups = value(at: [section, event]).map(elements) ?? []
        for group in groups.indices {
            let element = groups[group]
            let handlers = value(at: ["hooks"], in: element).map(elements) ?? [element]
            let own = handlers.firstIndex { value(at: ["command"], in: $0).map(text)?.contains(HookSet.marker) == true }
            if let own { return (handlers[own], handlers.count == 1 ? element : handlers[own], "\(group):\(own)") }
        }
        return nil
    }
}
