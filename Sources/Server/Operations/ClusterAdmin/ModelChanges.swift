// Selecting the cluster's embedding model. The leader then computes the new vectors in the background.

import Embedding

/// The result of a request to change the embedding model.
public struct ModelChange: Sendable {
    public var tag: String
    /// False if the cluster already uses this model.
    public var isInProgress: Bool
    /// A warning that lists the members without the model's files, or says that memory may run out.
    public var warning: String?
}

/// Asks a shard which of its members lack a model's files.
struct ModelFilesCall: ShardCall {
    struct Reply: Codable {
        var warning: String?
    }

    static let name = "model-files"
    var tag: String
    var timeoutMilliseconds: Int?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Reply {
        try caller.authorize(.admin)
        return Reply(warning: await operations.service.status().missingFilesWarning(forModel: tag))
    }
}

extension ClusterAdmin {
    private static let modelFilesMilliseconds = 2_000
    /// How many shards one warning describes.
    private static let describedShardsMax = 5
    /// How long to wait for members to report their model files. A request can arrive just after a download, before the
    /// node has reported it.
    private static let modelReportWaitMilliseconds = 1_000

    /// Switches the cluster to another embedding model.
    /// - Parameters:
    ///   - name: The name of a known model, or the tag of a model that a node was started with.
    ///   - isForced: Proceed even if some members lack the model's files. They use keyword-only recall until they have
    ///     them.
    public func useModel(
        _ name: String, isForced: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ModelChange> {
        try caller.authorize(.admin)
        try operations.fleetView.requireRoot(caller)
        try await operations.barrier(.linearizable, caller)
        let tag = try Self.tag(named: name, await service.status())
        let deadline =
            ContinuousClock.now + .milliseconds(caller.milliseconds(atMost: Self.modelReportWaitMilliseconds))
        var warning = await missingFilesWarning(forModel: tag)
        while !isForced, let problem = warning {
            guard ContinuousClock.now < deadline else {
                throw OperationError(.conflict("\(problem). Nothing was changed; use --force to proceed anyway"))
            }
            do { try await Task.sleep(for: .milliseconds(100)) } catch { throw OperationError(.conflict(problem)) }
            warning = await missingFilesWarning(forModel: tag)
        }
        let found = try await operations.submitCounting(
            .model(.use(UseModelCommand(model: tag))), caller, needs: .admin, at: operations.now())
        if found.value > 0, let known = KnownModel.tagged(tag),
            let memory = await memoryWarning(dimension: known.dimension)
        {
            warning = warning.map { "\($0); \(memory)" } ?? memory
        }
        return found.with(ModelChange(tag: tag, isInProgress: found.value > 0, warning: warning))
    }

    /// Warns if the index of a new model, which is built beside the current one, would come near the memory limit.
    func memoryWarning(dimension: Int) async -> String? {
        let status = await service.status()
        let estimate = await service.readIfPossible { (reader) throws(StoreError) in try reader.estimatedVectorCount() }
        let count = max(status.vectors?.passages ?? 0, estimate ?? 0)
        return status.resources?.warning(addingVectors: count, dimension: dimension)
    }

    /// Describes the members that lack the model's files, in a fleet those of all shards.
    private func missingFilesWarning(forModel tag: String) async -> String? {
        let status = await service.status()
        let own = status.missingFilesWarning(forModel: tag)
        // Other shards can try an endpoint only once it has been chosen.
        guard let fleet = service.fleet(), status.models.external(tag) == nil else { return own }
        var replies = await operations.askOthers(of: fleet, within: Self.modelFilesMilliseconds) {
            ModelFilesCall(tag: tag, timeoutMilliseconds: $0)
        }
        replies[fleet.shardName] = ModelFilesCall.Reply(warning: own)
        let warnings = fleet.shards.compactMap { (shard) -> String? in
            guard let reply = replies[shard.name] else { return "shard '\(shard.name)' did not answer" }
            return reply.warning.map { "in shard '\(shard.name)', \($0)" }
        }
        let rest = warnings.count - Self.describedShardsMax
        let shown = Array(warnings.prefix(Self.describedShardsMax)) + (rest > 0 ? ["and \(rest) more shards"] : [])
        return shown.joined(separator: "; ").nonEmpty
    }

    /// Withdraws the cluster's choice of a model, so that each node's own settings decide again.
    /// - Returns: Whether a model was chosen.
    public func clearModel(_ caller: Caller) async throws(OperationError) -> Stamped<Bool> {
        try caller.authorize(.admin)
        try operations.fleetView.requireRoot(caller)
        let found = try await operations.submitCounting(
            .model(.choice(.clear)), caller, needs: .admin, at: operations.now())
        return found.with(found.value > 0)
    }

    private static func tag(named name: String, _ status: NodeStatus) throws(OperationError) -> String {
        if let known = KnownModel.named(name), known.role == .embedder { return known.tag }
        if let external = status.models.external.first(where: { $0.name == name }) { return external.tag }
        let chosen = [status.models.current, status.models.next].compactMap { $0 }
        let reported = status.members.flatMap { status.models.nodes[$0.id]?.files ?? [] } + chosen
        let own = Set(reported).filter { KnownModel.tagged($0) == nil }.sorted()
        if let tag = (own + KnownModel.embedders.map(\.tag)).first(where: { $0 == name.nonBlank }) { return tag }
        let names = (KnownModel.embedders.map(\.name) + own).joined(separator: ", ")
        throw .invalid(
            "unknown embedding model '\(Validation.shortened(name))'; available models: \(names). "
                + "For any other model, give the URL of its server with --endpoint")
    }
}

extension NodeStatus {
    /// Operator warnings about missing or mismatched embedding models, each with its remedy.
    public var modelWarnings: [String] {
        let lacks = [models.current, models.next].compactMap { $0.flatMap(missingFilesWarning(forModel:)) }
        guard models.current == nil, models.next == nil else { return lacks }
        let own = Set(members.flatMap { models.nodes[$0.id]?.loaded ?? [] })
        guard own.count > 1 else { return [] }
        return [
            """
            the nodes use different models (\(own.sorted().joined(separator: ", "))), and only the leader's model gets \
            new vectors: choose one with `mneme model use NAME`
            """
        ]
    }

    /// Describes which members lack the model's files and how to fix that. Returns nil if all members have them.
    fileprivate func missingFilesWarning(forModel tag: String) -> String? {
        let ids = models.nodesMissing(tag, among: members.map(\.id))
        guard !ids.isEmpty else { return nil }
        let list = ids.map { "\($0)" }.joined(separator: ", ")
        if models.external(tag) != nil {
            return "\(ids.count == 1 ? "node \(list) has" : "nodes \(list) have") not reached the endpoint of \(tag): "
                + "run `mneme doctor` there"
        }
        let remedy =
            KnownModel.tagged(tag).map { "run `mneme model fetch \($0.name)`" } ?? "pass its directory to --model"
        return "\(ids.count == 1 ? "node \(list) lacks" : "nodes \(list) lack") the model \(tag): \(remedy) there "
            + "(upgrade first if the build does not know the model; a node with --no-embeddings loads none)"
    }
}
