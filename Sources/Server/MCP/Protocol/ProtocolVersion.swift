import JSON

/// The supported MCP versions, which are either handshake-based or stateless. Each request shows which kind it uses, so
/// the server keeps no sessions.
enum ProtocolVersion {
    /// The versions that start with an `initialize` handshake.
    static let withHandshake = [oldest, withBatches, "2025-06-18", newestWithHandshake]
    static let oldest = "2024-11-05"
    static let withBatches = "2025-03-26"
    static let newestWithHandshake = "2025-11-25"
    /// The version in which every request carries its protocol version and client info in `_meta`.
    static let stateless = "2026-07-28"
    static let metaPrefix = "io.modelcontextprotocol/"

    static func unsupported(_ requested: String) -> RPCError {
        RPCError(
            .unsupportedVersion, "unsupported protocol version",
            data: ["requested": .string(requested), "supported": .strings([stateless] + withHandshake.reversed())])
    }
}

extension RPCMessage {
    private static let handshakeMethods: Set = [
        "initialize", "ping", "notifications/initialized", "resources/subscribe", "resources/unsubscribe",
    ]

    func meta(_ name: String) -> JSONValue? { parameters["_meta"]?[ProtocolVersion.metaPrefix + name] }

    public var isStateless: Bool {
        if method == "server/discover" || method == "subscriptions/listen" { return true }
        return meta("protocolVersion").map { !ProtocolVersion.withHandshake.contains($0.stringValue ?? "") } ?? false
    }

    /// The client's self-reported name, if this message includes it.
    public var clientName: String? {
        (method == "initialize" ? parameters["clientInfo"] : meta("clientInfo"))?["name"]?.stringValue
    }

    /// Whether this message says that the client can list its roots.
    public var offersRoots: Bool {
        (method == "initialize" ? parameters["capabilities"] : meta("clientCapabilities"))?["roots"]?.objectValue != nil
    }

    var unknownMethod: RPCError { RPCError(.unknownMethod, "method not found: \(method.prefix(128))") }

    /// Checks the fields that the request's protocol version requires.
    func checkEnvelope() throws(RPCError) {
        guard rpcVersion == "2.0" else { throw RPCError(.invalidRequest, #"invalid JSON-RPC version (must be "2.0")"#) }
        // Some languages encode an empty map as an empty array.
        guard parameters.objectValue != nil || parameters.isNull || parameters == [] else {
            throw RPCError(.invalidParameters, "params must be an object")
        }
        guard isStateless else { return }
        guard let version = meta("protocolVersion")?.stringValue else { throw Self.missingMeta("protocolVersion") }
        guard version == ProtocolVersion.stateless else { throw ProtocolVersion.unsupported(version) }
        guard meta("clientCapabilities")?.objectValue != nil else { throw Self.missingMeta("clientCapabilities") }
        if Self.handshakeMethods.contains(method) { throw unknownMethod }
    }

    static func missingMeta(_ name: String) -> RPCError {
        RPCError(.invalidParameters, "params._meta lacks \(ProtocolVersion.metaPrefix)\(name)")
    }
}

/// Converts a name into part of an agent id, replacing each run of disallowed characters with one dash.
public func agentIDPart(_ name: String) -> String {
    let words = name.split { !$0.isASCII || !($0.isLetter || $0.isNumber || "_-.".contains($0)) }
    var part = words.joined(separator: "-").drop { $0 == "-" }
    while part.last == "-" { part.removeLast() }
    return String(part)
}
