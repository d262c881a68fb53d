// The user's named connections to clusters, and which of them is the default.

import Client
import ClusterTools
import Foundation
import JSON
import Posix

/// What a client needs to reach one cluster.
public struct SavedConnection: Equatable, Sendable {
    public static let endpointsVariable = "MNEME_ENDPOINTS"

    public var endpoints: String
    public var certificates: String?
    public var apiKey: String?

    /// Describes endpoints in a form that is valid in any working directory.
    public init(_ list: [Endpoint], apiKey: String?) {
        var directory: String?
        for case .directory(let path)? in list.map(\.trust) { directory = URL(fileURLWithPath: path).path }
        // When certificates are set, an endpoint without a scheme would use TLS.
        endpoints = list.map { directory != nil && $0.socketPath == nil ? $0.url : $0.description }
            .joined(separator: ",")
        certificates = directory
        self.apiKey = apiKey
    }

    fileprivate init?(_ json: JSONValue) {
        guard let endpoints = json["endpoints"]?.stringValue, !endpoints.isEmpty else { return nil }
        self.endpoints = endpoints
        certificates = json["certs"]?.stringValue
        apiKey = json["api_key"]?.stringValue
    }

    fileprivate var json: JSONValue {
        ["api_key": .nullable(apiKey), "certs": .nullable(certificates), "endpoints": .string(endpoints)]
    }
}

/// The content of `~/.config/mneme/connections.json`, which only its owner can read.
public struct SavedConnections: Sendable {
    public static let variable = "MNEME_CONNECTION"
    /// The built-in name of the personal node.
    public static let personal = "personal"
    /// The built-in name of whichever connection is the default.
    public static let followsDefault = "default"

    public var byName: [String: SavedConnection] = [:]
    /// The connection of commands and agents that name no store.
    public private(set) var defaultName: String?
    /// The default before its first change, if there was one.
    private var firstDefault: String?
    private let directory: String
    private let file: SettingsFile

    /// Returns the directory of the user's settings: `$XDG_CONFIG_HOME/mneme`, or else `~/.config/mneme`.
    public static func directory(_ environment: [String: String]) -> String {
        let named = environment["XDG_CONFIG_HOME"].flatMap {
            $0.hasPrefix("/") && !SandboxDirectories.contains($0) ? $0 : nil
        }
        return (named ?? PersonalDirectory.home(environment) + "/.config") + "/mneme"
    }

    public init(_ environment: [String: String]) throws(ToolError) {
        directory = Self.directory(environment)
        file = SettingsFile(path: directory + "/connections.json")
        // A service account may be unable to enter its home directory, and has no connections then.
        guard access(file.path, F_OK) == 0 else { return }
        let bytes = try file.text(of: file.read())
        let remedy = "correct or delete \(file.path)"
        let json: JSONValue
        do { json = try JSONValue.parse(bytes) } catch {
            throw ToolError("the saved connections are not valid JSON (\(error)); \(remedy)")
        }
        for member in json["connections"]?.objectValue?.members ?? [] {
            guard let connection = SavedConnection(member.value) else {
                throw ToolError("the saved connection '\(member.key)' has no endpoints; \(remedy)")
            }
            byName[member.key] = connection
        }
        defaultName = json["default"]?.stringValue
        firstDefault = json["first_default"]?.stringValue
    }

    public mutating func setDefault(_ name: String?) {
        firstDefault = captureName
        defaultName = name
    }

    /// Where a hook captures that names no connection, and whose entry follows the default.
    public var captureName: String { firstDefault ?? defaultName ?? Self.personal }

    /// Returns the connection with this name, or nil for the personal node.
    public func connection(named name: String) throws(ToolError) -> SavedConnection? {
        guard name == Self.personal || byName[name] != nil else {
            let names = ([Self.personal] + byName.keys.sorted()).joined(separator: ", ")
            throw ToolError("no connection is named '\(name)'; use one of \(names), or run: mneme connection add")
        }
        return byName[name]
    }

    /// Returns the name, or the default's name if there is none or it is `default`.
    public func resolving(_ name: String?) -> String? {
        name == nil || name == "" || name == Self.followsDefault ? defaultName : name
    }

    public func save() throws(ToolError) {
        let json: JSONValue = [
            "connections": .object(JSONObject(byName.map { ($0.key, $0.value.json) })),
            "default": .nullable(defaultName), "first_default": .nullable(firstDefault),
        ]
        try file.write(Array((json.text + "\n").utf8), isPrivate: true)
        GitExclusion.add(to: directory)
    }
}
