import JSON

/// Operations on links, graph traversal and entities. They require full ids and do not resolve prefixes.
extension MemoryOperations {
    public static let graphLimitDefault = 200
    private static let entitiesPerAliasMax = 20

    /// Creates a link between two memories, optionally with a signature.
    public func link(
        _ key: LinkKey, signature: MemorySignature? = nil, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Void> {
        try check(Validation.link(key))
        try await requireHolder(of: IDSearch(.live, [key.sourceID, key.targetID]), caller)
        let now = now()
        let link = LinkCommand(key: key, at: now.text)
        let command: Command = signature.map { .signedLink(SignedLinkCommand(link, signature: $0)) } ?? .link(link)
        let committed = try await submit(command, caller, at: now)
        guard case .linked = committed.outcome else { throw refusal(committed) }
        return committed.with(())
    }

    /// Removes a link and returns the number of links removed. With `takesEveryRelation`, removes all links from the
    /// source to the target.
    public func unlink(
        _ key: LinkKey, takesEveryRelation: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Int> {
        try check(Validation.link(key))
        try await requireHolder(of: IDSearch(.live, [key.sourceID]), caller)
        var commandOptions = CommandOptions()
        commandOptions.relation = takesEveryRelation ? nil : key.relation
        let command = UnlinkCommand(sourceID: key.sourceID, targetID: key.targetID)
        return try await submitCounting(.unlink(command), caller, at: now(), commandOptions: commandOptions)
    }

    /// Sets the end of a link's validity to `until`, or to the current time.
    /// - Returns: The new and the previous end time, or nil if the link does not exist.
    public func invalidate(
        _ key: LinkKey, until: String?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(end: String, previous: String?)?> {
        try check(Validation.link(key) ?? until.flatMap { Validation.timestamp($0, "valid_until") })
        try await requireHolder(of: IDSearch(.live, [key.sourceID]), caller)
        let now = now()
        let end = until ?? now.text
        let committed = try await submit(.invalidate(InvalidateCommand(key: key, validUntil: end)), caller, at: now)
        switch committed.outcome {
        case .invalidated(let previous): return committed.with((end, previous))
        case .notFound: return committed.with(nil)
        default: throw refusal(committed)
        }
    }

    /// Lists the links of the memory with this ID.
    public func links(of id: String, _ caller: Caller) async throws(OperationError) -> Stamped<[Link]> {
        try check(Validation.id(id))
        try await requireHolder(of: IDSearch(.live, [id]), caller)
        return try await query("links", caller) { (reader, _) throws(StoreError) in try reader.links(of: id) }
    }

    /// Returns the outgoing links of a memory, ordered by the time at which they became valid.
    public func timeline(
        of sourceID: String, since: String?, until: String?, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[GraphStep]> {
        try check(Validation.id(sourceID), of: "source_id")
        let limit = min(max(1, limit ?? Self.graphLimitDefault), PageLimits.rowsMax)
        try await requireHolder(of: IDSearch(.live, [sourceID]), caller)
        return try await query("timeline", caller) { (reader, _) throws(StoreError) in
            try reader.timeline(of: sourceID, since: since, until: until, limit: limit)
        }
    }

    /// Follows outgoing links from a memory, up to the query's maximum depth.
    public func walk(_ requested: GraphQuery, _ caller: Caller) async throws(OperationError) -> Stamped<[GraphStep]> {
        try check(Validation.id(requested.sourceID), of: "source_id")
        var walk = requested
        walk.limit = min(max(1, requested.limit), PageLimits.rowsMax)
        // Drop empty and whitespace-only entries. A list that ends up empty matches no agent.
        walk.allowedAgents = requested.allowedAgents?.compactMap { WrittenText.trimmed($0).nonEmpty }
        for agent in walk.allowedAgents ?? [] { try check(Validation.agentID(agent), of: "allowed_agents entry") }
        guard (1...StoreReader.graphDepthMax).contains(walk.depthMax) else {
            throw OperationError(
                .unprocessable("max_depth must be between 1 and \(StoreReader.graphDepthMax) (got \(walk.depthMax))"))
        }
        try await requireHolder(of: IDSearch(.live, [walk.sourceID]), caller)
        return try await query("kg_query", caller) { [walk] (reader, _) throws(StoreError) in
            walk.allowedAgents?.isEmpty == true ? [] : try reader.walk(walk)
        }
    }

    // MARK: Entities

    /// Creates an entity, or adds aliases to the existing entity with that name.
    public func registerEntity(
        name: String, namespace: String, aliases given: [String], metadata: JSONObject, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(id: String, isNew: Bool, aliases: [String])> {
        try check(Validation.title(name), of: "canonical_name")
        try check(Validation.namespace(namespace), of: "namespace")
        try fleetView.requireWriter(of: [namespace], caller)
        let aliases = given.compactMap { WrittenText.trimmed($0).nonEmpty }
        try check(Validation.aliases(aliases))
        var metadata = caller.sanitized(.object(metadata)).objectValue ?? metadata
        metadata[MetadataKey.kind] = "entity"
        // Unlike a memory, an entity gets no anonymous author.
        if let agent = WrittenText.trimmed(caller.permit?.key.agentID ?? caller.claim ?? caller.name ?? "").nonEmpty {
            try check(Validation.agentID(agent), of: "agent_id")
            if metadata[MetadataKey.author] == nil { metadata[MetadataKey.author] = .string(agent) }
        }
        try check(Validation.metadata(.object(metadata)))
        let now = now()
        let command = EntityCommand(
            id: freshID(), name: name, namespace: namespace, aliases: aliases, metadata: metadata.text, at: now.text)
        let committed = try await submit(.registerEntity(command), caller, at: now)
        guard case .entity(let id, let isNew, let all) = committed.outcome else { throw refusal(committed) }
        return committed.with((id, isNew, all))
    }

    /// Returns the entities that have this alias, newest first.
    public func entities(
        alias: String, namespace: String?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[Entity]> {
        guard let alias = WrittenText.trimmed(alias).nonEmpty else { throw .invalid("alias is required") }
        let namespace = namespace?.nonBlank
        try check(namespace.flatMap(Validation.namespace), of: "namespace")
        if let namespace { try fleetView.requireOwner(of: namespace, caller) }
        let reach = ShardReach(namespace, orBelow: false)
        return try await read(within: reach, caller) { (caller) throws(OperationError) in
            try await query("entity", caller, isBrief: caller.readableNamespaces == nil) {
                (reader, _) throws(StoreError) in
                try reader.entities(alias: alias, namespace: namespace, limit: Self.entitiesPerAliasMax)
            }
        } acrossShards: { () throws(OperationError) in
            try await merge(gather(EntitiesCall(alias: alias, namespace: namespace), within: reach, caller)) { parts in
                let all = parts.joined().sorted { $0.position.precedes($1.position, newestFirst: true) }
                return Array(all.prefix(Self.entitiesPerAliasMax))
            }
        }
    }
}
