import JSON
import Operations
import Version

/// The tools, prompts and features that the MCP server offers, and the replies that need no store.
///
/// `mneme mcp` produces these replies locally. Clients wait only a few seconds for the tool list and never request it
/// again, so it must not depend on a node that is starting or unreachable.
public struct ServerCapabilities: Sendable {
    /// The set of tools that the server lists.
    public enum Profile: String, Sendable, CaseIterable {
        /// Seven tools with only their common arguments, to use little of a model's context.
        case core
        /// The 43 tools of v0.6.3.
        case full
        /// `core` with leases.
        case team
        /// `full` with leases.
        case all
        /// Six tools that keep texts without an expiry, in the namespace of the project.
        case agent

        var isShort: Bool { self == .core || self == .team || self == .agent }
        /// Whether the lease tools and the `lease` argument of writes are listed.
        public var hasLeases: Bool { self == .team || self == .all }
    }

    /// The feature tiers of v0.6.3, which select the models in use. They are unrelated to the tier of a memory.
    public enum FeatureTier: String, Sendable { case keyword, semantic, smart, autonomous }

    public var profile = Profile.full
    /// The feature tier, or nil to use every feature that the node has.
    public var tier: FeatureTier?
    /// The default namespace of the `agent` profile, or nil for `global`.
    public var project: String?
    /// Set on `MCPHandler.agentPath`.
    var personal: PersonalNamespaces?
    /// How far the client's clock is ahead of UTC.
    var utcOffsetMinutes = 0
    public var server = (name: "mneme", version: productVersion)
    /// Whether the transport has a session, which `resources/subscribe` requires. Only stdio has one.
    public var hasSession = false

    private static let instructions =
        "Long-term memory shared by your user's agents. Call memory_recall before you answer about earlier work, and "
        + "memory_get for the text of a hit. Call memory_store for decisions, preferences and corrections; use tier "
        + "\"long\" for what must outlive a week."
    /// How long a client may cache the result of each method.
    private static let cacheMilliseconds: [String: Int] = [
        "server/discover": 300_000, "tools/list": 300_000, "prompts/list": 300_000, "resources/templates/list": 300_000,
        "resources/list": 0, "resources/read": 0,
    ]

    public init() {}

    /// Validates the request and returns its result, or nil if producing the result requires the store.
    public func result(of request: RPCMessage) throws(RPCError) -> JSONValue? {
        try request.checkEnvelope()
        try Self.checkCursor(of: request)
        switch request.method {
        case "initialize":
            let requested = request.parameters["protocolVersion"]?.stringValue ?? ProtocolVersion.oldest
            let version =
                ProtocolVersion.withHandshake.contains(requested) ? requested : ProtocolVersion.newestWithHandshake
            return introduction(subscribes: hasSession).adding("protocolVersion", .string(version))
                .adding("serverInfo", serverInfo)
        case "server/discover":
            return introduction(subscribes: true).adding("supportedVersions", [.string(ProtocolVersion.stateless)])
        case "ping", "notifications/initialized": return [:]
        case "tools/list":
            let tools = Tool.ofAllProfiles.filter { $0.isIn(profile) }.map { $0.json(profile) }
            return ["tools": .array(tools), "toolsVersion": "2026-04-26"]
        case "prompts/list": return Prompts.list
        case "prompts/get": return try Prompts.prompt(request, profile)
        case "resources/templates/list": return Resource.templates
        case "tools/call": _ = try tool(of: request).arguments(of: request)
        case "resources/subscribe", "resources/unsubscribe": if !hasSession { throw request.unknownMethod }
        case "resources/list", "resources/read", "completion/complete", "subscriptions/listen",
            ResourceSubscription.method:
            break
        default: throw request.unknownMethod
        }
        return nil
    }

    /// Encodes a reply, adding the fields that the stateless protocol version requires in every result.
    public func reply(to request: RPCMessage, _ result: JSONValue) -> [UInt8] {
        guard request.isStateless else { return RPCMessage.reply(id: request.id, "result", result) }
        let meta = (result["_meta"] ?? [:]).adding(ProtocolVersion.metaPrefix + "serverInfo", serverInfo)
        let type = result["resultType"] ?? "complete"
        var result = result.adding("resultType", type).adding("_meta", meta)
        if let milliseconds = Self.cacheMilliseconds[request.method] {
            result = result.adding("ttlMs", .count(milliseconds)).adding("cacheScope", "private")
        }
        return RPCMessage.reply(id: request.id, "result", result)
    }

    /// Encodes a failure. A tool failure is sent as a result so that the model reads it. Any other failure is a
    /// JSON-RPC error.
    public func reply(to request: RPCMessage, failure: String) -> [UInt8] {
        guard request.method == "tools/call" else { return RPCError(.failed, failure).reply(to: request.id) }
        return reply(to: request, Self.toolResult(failure).adding("isError", true))
    }

    /// Wraps `text` as an MCP tool result with one text item.
    public static func toolResult(_ text: String) -> JSONValue {
        ["content": [["text": .string(text), "type": "text"]]]
    }

    /// Returns whether the request calls a tool that may write.
    public static func writes(_ request: RPCMessage) -> Bool {
        request.method == "tools/call" && Tool.named[request.parameters["name"]?.stringValue ?? ""]?.effect != .reads
    }

    /// Returns how long the request may wait in line for a lease.
    public static func waitingTime(of request: RPCMessage) -> Duration {
        guard request.parameters["name"]?.stringValue == LeaseTools.acquire.name else { return .zero }
        let seconds = request.parameters["arguments"]?["wait_secs"]?.decoded.asInteger?.integerValue ?? 0
        return .seconds(min(max(0, seconds), LeaseTools.waitSecondsMax))
    }

    func tool(of request: RPCMessage) throws(RPCError) -> Tool {
        guard let name = request.parameters["name"]?.stringValue, !name.isEmpty else {
            throw RPCError(.invalidParameters, "missing or empty tool name")
        }
        if let tool = Tool.named[name], tool.isIn(profile) { return tool }
        let wider = Tool.named[name].map { $0.isPlain ? "`agent`" : $0.isIn(.full) ? "`full`" : "`team` or `all`" }
        let hint = wider.map { " (it is available only with the tool profile \($0))" } ?? ""
        // v0.6.3 clients expect a different error code than the specification defines.
        throw RPCError(
            request.isStateless ? .invalidParameters : .unknownMethod, "unknown tool: \(name.prefix(128))\(hint)")
    }

    /// Only `resources/list` has several pages, and its cursor is the URI of a resource.
    private static func checkCursor(of request: RPCMessage) throws(RPCError) {
        guard request.method.hasSuffix("/list"), let cursor = request.parameters["cursor"], !cursor.isNull, cursor != ""
        else { return }
        if request.method == "resources/list", let uri = cursor.stringValue, Resource(uri: uri) != nil { return }
        throw RPCError(.invalidParameters, "invalid cursor; omit it, or pass the nextCursor of the previous page")
    }

    private var serverInfo: JSONValue { ["name": .string(server.name), "version": .string(server.version)] }

    private func introduction(subscribes: Bool) -> JSONValue {
        let resources: JSONValue = ["subscribe": .bool(subscribes)]
        let capabilities: JSONValue = ["completions": [:], "prompts": [:], "resources": resources, "tools": [:]]
        let instructions = profile == .agent ? ProjectTools.instructions : Self.instructions
        return ["capabilities": capabilities, "instructions": .string(instructions)]
    }
}
