import Client
import Foundation
import JSON
import PersonalNode

/// Mneme's entry in a client's list of MCP servers: the command, its arguments and its environment.
public struct ServerEntry: Sendable {
    /// A setting that an entry can have as an argument or as a variable.
    public struct Option: Sendable {
        public static let endpoints = Option(flag: "--endpoints", variable: SavedConnection.endpointsVariable)
        public static let connection = Option(flag: "--connection", variable: SavedConnections.variable)
        public static let certificates = Option(flag: "--certs", variable: ClientTrust.variable)
        public static let apiKey = Option(flag: "--api-key", variable: ClientOptions.keyVariable)
        public static let agentID = Option(flag: "--agent-id", variable: "AI_MEMORY_AGENT_ID")
        public static let profile = Option(flag: "--profile", variable: nil)

        let flag: String
        let variable: String?
    }

    static let name = "mneme"
    /// The keys under which clients keep the address of a server that they reach over HTTP.
    static let urlKeys = ["url", "httpUrl"]
    /// Path variables that are copied into the entry. Clients drop most variables, and without these an agent would use
    /// a different store or model than the user's shell.
    private static let pathVariables = ["XDG_DATA_HOME", "XDG_CACHE_HOME", "XDG_CONFIG_HOME", "MNEME_MODEL_DIR"]
    /// The variables that describe a store without naming a connection.
    static let storeVariables =
        [Option.endpoints, .certificates, .apiKey].compactMap(\.variable) + [ClientOptions.keyFileVariable]
    /// Variables that are also copied into the entry, but are not paths.
    private static let optionVariables = ["MNEME_MODEL", "MNEME_RERANK"]

    public private(set) var command: String
    public var arguments = ["mcp"]
    public var environment: [String: String]
    /// Whether Claude Code gives the tools to the model at once. Otherwise the model must search for them first.
    public var alwaysLoads: Bool?
    private(set) var url: String?
    /// The variables to delete from the file. Those that are neither here nor in `environment` stay as they are.
    private(set) var removedVariables = Set<String>()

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
                ? $0.value.hasPrefix("/") && !SandboxDirectories.contains($0.value)
                : Self.optionVariables.contains($0.key) && !$0.value.isEmpty
        }
    }

    /// Reads an entry as a client's file has it.
    init(_ json: JSONValue) {
        command = json["command"]?.stringValue ?? ""
        arguments = json["args"]?.arrayValue?.map { $0.stringValue ?? $0.text } ?? []
        environment = [:]
        for member in json["env"]?.objectValue?.members ?? [] { environment[member.key] = member.value.stringValue }
        alwaysLoads = json["alwaysLoad"]?.boolValue
        url = Self.urlKeys.compactMap { json[$0]?.stringValue }.first
    }

    /// The URL, or the program such as `ssh` or `docker`, through which the entry reaches its store. It is nil if the
    /// entry starts `mneme mcp` itself.
    public var intermediary: String? {
        if let url { return String(url.prefix { $0 != "?" }) }
        let program = command.split(separator: "/").last
        let isOwn = arguments.isEmpty || arguments.first == "mcp" || program == Self.name[...]
        return isOwn && program != "ai-memory" ? nil : command
    }

    /// The value of an option. A new value is written as a variable if the option has one, because other users can see
    /// the arguments of a process.
    public subscript(option: Option) -> String? {
        get {
            guard let range = range(of: option.flag) else {
                return option.variable.flatMap { environment[$0] }.flatMap { $0.allSatisfy(\.isWhitespace) ? nil : $0 }
            }
            return arguments[range].last.map { String($0.trimmingPrefix(option.flag + "=")) }
        }
        set {
            guard newValue != self[option] else { return }
            while let range = range(of: option.flag) { arguments.removeSubrange(range) }
            if let variable = option.variable {
                environment[variable] = newValue
                if newValue == nil { removedVariables.insert(variable) } else { removedVariables.remove(variable) }
            } else if let newValue {
                arguments += [option.flag, newValue]
            }
        }
    }

    /// Whether the entry has a key or a key file of its own.
    public var hasKey: Bool { self[.apiKey] != nil || environment[ClientOptions.keyFileVariable]?.isEmpty == false }

    /// Removes the entry's key and the name of its key file.
    public mutating func removeKey() {
        self[.apiKey] = nil
        let variable = ClientOptions.keyFileVariable
        if environment.removeValue(forKey: variable) != nil { removedVariables.insert(variable) }
    }

    private func range(of flag: String) -> Range<Int>? {
        arguments.lastIndex { $0 == flag || $0.hasPrefix(flag + "=") }.map {
            $0..<min($0 + (arguments[$0] == flag ? 2 : 1), arguments.count)
        }
    }

    /// Takes over the arguments and variables of the entry that this one replaces. Of an entry with an intermediary,
    /// only the profile applies to a new command.
    public mutating func inherit(from old: ServerEntry) {
        guard old.intermediary == nil else {
            let query = old.url?.split { "?&".contains($0) }.first { $0.hasPrefix("profile=") }
            self[.profile] = query.map { String($0.trimmingPrefix("profile=")) } ?? old[.profile]
            let variables = Self.storeVariables + [SavedConnections.variable]
            removedVariables = Set(variables.filter { old.environment[$0] != nil })
            return
        }
        if !old.arguments.isEmpty { arguments = old.arguments }
        environment.merge(old.environment) { new, _ in new }
    }

    /// Gives an entry that names a connection empty endpoints, certificates and key, unless it has its own. Otherwise
    /// those that the client inherits from a shell would override the connection.
    public mutating func maskInheritedStore() {
        let namesConnection = environment[SavedConnections.variable]?.isEmpty == false && self[.endpoints] == nil
        for variable in Self.storeVariables where environment[variable, default: ""].allSatisfy(\.isWhitespace) {
            // The shell's key would also override the entry's key file. A space marks that file as the entry's own.
            let usesKeyFile = variable == ClientOptions.keyVariable && hasKey && self[.apiKey] == nil
            if namesConnection || usesKeyFile {
                environment[variable] = usesKeyFile ? " " : ""
                removedVariables.remove(variable)
            } else if environment.removeValue(forKey: variable) != nil {
                removedVariables.insert(variable)
            }
        }
    }

    var json: String {
        let variables = JSONObject(environment.map { ($0.key, JSONValue.string($0.value)) })
        let rest = variables.isEmpty ? "" : #", "env": \#(variables.text)"#
        let members = settings.map { #""\#($0.key)": \#($0.value)"# }.joined(separator: ", ")
        return #"{"type": "stdio", \#(members)\#(rest)}"#
    }

    /// A key and its encoded value. The encoding is valid in both JSON and TOML.
    typealias Setting = (key: String, value: String)
    var settings: [Setting] {
        let always: [Setting] = [("command", Self.quoted(command)), ("args", argumentList)]
        return alwaysLoads.map { always + [("alwaysLoad", String($0))] } ?? always
    }
    var variables: [Setting] { environment.sorted { $0.key < $1.key }.map { ($0.key, Self.quoted($0.value)) } }

    private var argumentList: String { "[\(arguments.map(Self.quoted).joined(separator: ", "))]" }

    /// Quotes text as a JSON string that is also a valid TOML string, which must escape DEL too.
    static func quoted(_ text: String) -> String { JSONValue.string(text).text.escapedLine }
}
