import JSON
import Operations

/// One MCP tool: its name, description, input schema and handler.
///
/// To add a tool, define it in the matching `*Tools` enum and include it in `Tool.named`. Permissions are checked by the
/// operations that the handler calls.
struct Tool: Sendable {
    /// A tool's effect on the store. Clients use it to decide whether to ask the user for confirmation.
    enum Effect {
        case reads
        /// The tool only adds data, and is idempotent.
        case ensures
        /// Every call adds more data.
        case adds
        /// The tool can overwrite or remove data.
        case replaces
        /// The tool removes everything that matches. Unknown arguments are rejected, because ignoring one could remove
        /// too much.
        case removesMatching
    }

    private(set) var name: String
    let effect: Effect
    let summary: String
    let properties: [Property]
    /// Whether the `lease` argument guards the tool's writes.
    let isGuardable: Bool
    /// Whether the tool makes the node contact an address outside the store.
    let isOpenWorld: Bool
    /// Whether the tool belongs to the `agent` profile. It then refuses unknown arguments.
    private(set) var isPlain = false
    let handler: @Sendable (ToolCall) async throws -> JSONValue

    init(
        _ name: String, _ effect: Effect, _ summary: String, _ properties: [Property] = [], isGuardable: Bool = true,
        isOpenWorld: Bool = false, handler: @escaping @Sendable (ToolCall) async throws -> JSONValue
    ) {
        self.name = "memory_" + name
        self.effect = effect
        self.summary = summary
        self.properties = properties + (effect == .reads ? [] : [.idempotencyKey])
        self.isGuardable = isGuardable && effect != .reads
        self.isOpenWorld = isOpenWorld
        self.handler = handler
    }

    /// This tool for the `agent` profile. Its name has no prefix, which sets it apart from the tools of v0.6.3.
    var plain: Tool {
        var tool = self
        tool.name = String(name.trimmingPrefix("memory_"))
        tool.isPlain = true
        return tool
    }

    /// The tools of v0.6.3, in the order in which it lists them.
    static let all: [Tool] = [
        MemoryTools.store, SearchTools.recall, SearchTools.search, SearchTools.list, NamespaceTools.taxonomy,
        SearchTools.checkDuplicate, GraphTools.registerEntity, GraphTools.entity, GraphTools.timeline,
        GraphTools.invalidate, GraphTools.walk, MemoryTools.delete, MemoryTools.promote, LifecycleTools.forget,
        InfoTools.stats, MemoryTools.update, MemoryTools.get, GraphTools.link, GraphTools.links,
        LifecycleTools.consolidate, InfoTools.capabilities, InfoTools.expandQuery, InfoTools.autoTag,
        InfoTools.detectContradiction, LifecycleTools.archived, LifecycleTools.restore, LifecycleTools.purge,
        LifecycleTools.archiveStats, LifecycleTools.collect, SearchTools.startSession, NamespaceTools.setStandard,
        NamespaceTools.standard, NamespaceTools.clearStandard, NamespaceTools.pending, NamespaceTools.approve,
        NamespaceTools.reject, AgentTools.register, AgentTools.agents, AgentTools.notify, AgentTools.inbox,
        AgentTools.subscribe, AgentTools.unsubscribe, AgentTools.subscriptions,
    ]
    static let ofAllProfiles = all + LeaseTools.all + ProjectTools.all
    static let named = Dictionary(uniqueKeysWithValues: ofAllProfiles.map { ($0.name, $0) })
    private static let core: [Tool] = [
        MemoryTools.store, SearchTools.recall, SearchTools.search, SearchTools.list, MemoryTools.get,
        MemoryTools.update, MemoryTools.delete,
    ]

    private static let callMembers: Set = ["name", "arguments", "_meta", "task", "inputResponses", "requestState"]
    private static let leaseArguments = [Property.lease, .text("if_lease")]

    /// The tool's own arguments, and those that `run` handles for every tool.
    var accepted: [Property] {
        properties + [.viewingNamespace] + (isGuardable ? Self.leaseArguments : [])
            + (effect == .reads ? [.partial] : [])
    }
    var usage: String {
        let names = properties.filter(\.isListed).map(\.name)
        return "\(name) takes \(names.isEmpty ? "no arguments" : names.joined(separator: ", "))"
    }

    func isIn(_ profile: ServerCapabilities.Profile) -> Bool {
        if isPlain || profile == .agent { return isPlain && profile == .agent }
        if LeaseTools.all.contains(where: { $0.name == name }) { return profile.hasLeases }
        return !profile.isShort || Self.core.contains { $0.name == name }
    }

    func json(_ profile: ServerCapabilities.Profile) -> JSONValue {
        let offered = properties + (isGuardable && profile.hasLeases ? [.lease] : [])
        let shown = offered.filter { $0.isListed && (!profile.isShort || !$0.isAdvanced) }
        let required = shown.filter(\.isRequired).map(\.name)
        let schema: JSONValue = [
            "properties": .object(JSONObject(shown.map { ($0.name, $0.schema) })), "type": "object",
        ]
        let annotations: JSONValue = [
            "destructiveHint": .bool(effect == .replaces || effect == .removesMatching),
            "idempotentHint": .bool(effect != .adds),
            "openWorldHint": .bool(isOpenWorld), "readOnlyHint": .bool(effect == .reads),
        ]
        return [
            "annotations": annotations, "description": .string(summary),
            "inputSchema": schema.adding("required", required.isEmpty ? nil : .strings(required)),
            "name": .string(name),
        ]
    }

    /// Returns the arguments of a call.
    ///
    /// A bulk removal without arguments removes everything. It therefore rejects calls whose arguments may have been
    /// lost: null `arguments`, or a member of `params` that the protocol does not define.
    func arguments(of request: RPCMessage) throws(RPCError) -> JSONObject {
        if effect != .reads, request.hasMisplacedArguments {
            throw RPCError(.invalidParameters, "arguments belong in params; nothing was done")
        }
        let containers = [request.parameters, request.parameters["_meta"] ?? .null]
        let isMisplacedDryRun = effect != .reads && containers.contains(where: \.asksForDryRun)
        if isMisplacedDryRun { throw RPCError(.invalidParameters, "dry_run belongs in arguments; nothing was done") }
        for member in request.parameters.objectValue?.members ?? [] where effect == .removesMatching {
            if member.key == "arguments", member.value.isNull {
                throw RPCError(.invalidParameters, "arguments must be an object, or be omitted; nothing was done")
            }
            guard Self.callMembers.contains(member.key) else {
                let key = Validation.shortened(member.key)
                throw RPCError(.invalidParameters, "unknown member '\(key)' of params; nothing was done")
            }
        }
        return try request.arguments()
    }

    /// Converts the arguments, runs the call, and returns its result as text.
    func run(_ original: ToolCall) async throws -> String {
        var call = original
        if isGuardable || effect == .reads { try takeLease(from: &call) }
        if effect != .removesMatching, effect != .reads, JSONValue.object(call.arguments).asksForDryRun {
            throw CallFailure("\(name) does not support dry_run; nothing was done")
        }
        call.caller.idempotency = effect == .reads ? nil : try idempotency(call)
        let arguments = try ToolArguments(call.arguments, for: self)
        call.arguments = arguments.values
        call.caller = call.caller.viewing(from: call.name("as_agent"))
        if effect == .reads, call.operations.fleetView.isInFleet {
            call.caller.allowMissingShards(partial: call.arguments[Property.partial.name]?.boolValue)
        }
        let warnings = RequestWarnings()
        call.caller.warnings = warnings
        do {
            let result = warnings.added(
                to: try await handler(call).adding("warning", arguments.warning.map { .string($0) }))
            return text(of: result.naming(missingShards: call.caller.routing.missingShards?.names ?? []), call)
        } catch {
            // A misnamed argument is often the cause of the failure.
            var failure = CallFailure(error)
            if let warning = arguments.warning { failure.description += "; " + warning }
            throw failure
        }
    }

    private func text(of whole: JSONValue, _ call: ToolCall) -> String {
        func takes(_ argument: String) -> Bool { properties.contains { $0.name == argument } }
        let table = takes("format") ? call.table : nil
        let isLimited = table == nil && takes(Property.fullContent.name) && !call.flag(Property.fullContent.name)
        var result = isLimited ? whole.withinSizeLimit : whole
        if takes("offset"), result["truncated"] == true, let count = result["count"]?.integerValue {
            result = result.adding("next_offset", .count((call.integer("offset") ?? 0) + count))
        }
        return table?.text(of: result) ?? result.stringValue ?? result.pretty
    }

    /// Moves the `lease` argument to the caller. Every profile accepts it, also under the name of the HTTP header,
    /// because ignoring it would leave the write unguarded.
    private func takeLease(from call: inout ToolCall) throws {
        for key in Self.leaseArguments.map(\.name) {
            guard let value = call.arguments[key] else { continue }
            call.arguments[key] = nil
            if value.isNull || value == "" { continue }
            guard isGuardable else { throw CallFailure("\(name) only reads, so call it without \(key)") }
            let lease = try LeaseCondition(parsing: WrittenText.trimmed(value.stringValue ?? value.text), from: key)
            if let other = call.caller.leases.first, !call.caller.leases.contains(lease) {
                throw CallFailure("the call is already guarded by the lease \(other), and cannot name a second one")
            }
            if call.caller.leases.isEmpty { call.caller.leases = [lease] }
        }
    }

    /// Returns the call's idempotency key. The digest covers only the tool name and arguments, because a retry has a
    /// different JSON-RPC id.
    private func idempotency(_ call: ToolCall) throws(CallFailure) -> Idempotency? {
        var arguments = call.arguments
        let given = arguments[Property.idempotencyKey.name].flatMap { $0.isNull || $0 == "" ? nil : $0 }
        arguments[Property.idempotencyKey.name] = nil
        // `mneme mcp` sets `auto_summary` if a language model wrote the summary. Exclude such a summary, because it
        // differs on each attempt.
        if call.flag("auto_summary") { arguments["summary"] = nil }
        guard let key = given.map({ $0.stringValue ?? $0.text }) ?? call.caller.idempotency?.key else { return nil }
        guard key.utf8.count <= 128, key.utf8.allSatisfy(ASCII.isVisible) else {
            throw CallFailure("idempotency_key must be 1 to 128 visible ASCII characters")
        }
        return Idempotency(key: key, requestDigest: SHA256Digest.of(Array((name + arguments.text).utf8)))
    }
}

extension JSONValue {
    /// Adds the shards that a result lacks: as a member of an object, or as the last line of a text.
    fileprivate func naming(missingShards names: [String]) -> JSONValue {
        guard !names.isEmpty else { return self }
        guard let text = stringValue else { return adding("missing_shards", .strings(names)) }
        return .string("\(text)\nmissing_shards: \(names.joined(separator: ", ")); their memories are left out.")
    }

    /// Whether this object requests a dry run, in any common spelling and with any value other than false or null.
    public var asksForDryRun: Bool {
        ["dry_run", "dryRun", "dry-run", "dryrun"].contains { self[$0].map { !$0.isNull && $0 != false } ?? false }
    }
}
