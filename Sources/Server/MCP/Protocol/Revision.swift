import JSON

/// The two eras of the protocol. A request says by itself which one it belongs to, so a server keeps no sessions.
enum Revision {
    /// These open with `initialize`.
    static let withHandshake = [oldest, "2025-03-26", "2025-06-18", newestWithHandshake]
    static let oldest = "2024-11-05"
    static let newestWithHandshake = "2025-11-25"
    /// Here every request carries its version and its client in `_meta`.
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

    func meta(_ name: String) -> JSONValue? { parameters["_meta"]?[Revision.metaPrefix + name] }

    public var isStateless: Bool {
        if method == "server/discover" || method == "subscriptions/listen" { return true }
        return meta("protocolVersion").map { !Revision.withHandshake.contains($0.stringValue ?? "") } ?? false
    }

    /// What the client calls itself, if this message says so.
    public var clientName: String? {
        (method == "initialize" ? parameters["clientInfo"] : meta("clientInfo"))?["name"]?.stringValue
    }

    var unknownMethod: RPCError { RPCError(.unknownMethod, "method not found: \(method.prefix(128))") }

    /// Checks what every request of its era has to bring.
    func checkEnvelope() throws(RPCError) {
        guard rpcVersion == "2.0" else { throw RPCError(.invalidRequest, #"invalid JSON-RPC version (must be "2.0")"#) }
        // Some languages encode an empty map as an empty array.
        guard parameters.objectValue != nil || parameters.isNull || parameters == [] else {
            throw RPCError(.invalidParameters, "params must be an object")
        }
        guard isStateless else { return }
        guard let version = meta("protocolVersion")?.stringValue else { throw Self.missingMeta("protocolVersion") }
        guard version == Revision.stateless else { throw Revision.unsupported(version) }
        guard meta("clientCapabilities")?.objectValue != nil else { throw Self.missingMeta("clientCapabilities") }
        if Self.handshakeMethods.contains(method) { throw unknownMethod }
    }

    static func missingMeta(_ name: String) -> RPCError {
        RPCError(.invalidParameters, "params._meta lacks \(Revision.metaPrefix)\(name)")
    }
}

/// A name as it may stand in an agent id: each run of other characters becomes one dash.
public func agentIDPart(_ name: String) -> String {
    let words = name.split { !$0.isASCII || !($0.isLetter || $0.isNumber || "_-.".contains($0)) }
    var part = words.joined(separator: "-").drop { $0 == "-" }
    while part.last == "-" { part.removeLast() }
    return String(part)
}
