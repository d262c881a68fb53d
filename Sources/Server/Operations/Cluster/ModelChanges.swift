// Choosing the cluster's embedding model. The leader's backlog does the rest.

import Embedding

/// What became of the wish for a model.
public struct ModelChange: Sendable {
    public var tag: String
    /// False if the cluster uses this model already.
    public var isUnderWay: Bool
    /// Names the members that lack the model's files; nil if there are none.
    public var warning: String?
}

extension MemoryOperations {
    /// Nodes say within a moment that a fetch has ended, and the wish may come sooner.
    private static let accountPatienceMilliseconds = 1_000

    /// - Parameters:
    ///   - name: of a known model, or the tag of one that a node was started with.
    ///   - isForced: members may lack its files. They recall by words alone until they have them.
    public func useModel(
        _ name: String, isForced: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ModelChange> {
        try caller.require(.admin)
        guard try await hasLevel(FeatureLevel.models, caller) else {
            let reason = "choosing a model needs feature level \(FeatureLevel.models), which not all members have yet"
            throw OperationError(.service(.unavailable(reason: reason + "; nothing was written")))
        }
        try await barrier(.linearizable, caller)
        var status = await service.status()
        let tag = try Self.tag(named: name, status)
        let deadline =
            ContinuousClock.now + .milliseconds(caller.milliseconds(atMost: Self.accountPatienceMilliseconds))
        while !isForced, let lack = status.lack(ofModel: tag) {
            guard ContinuousClock.now < deadline else {
                throw OperationError(.conflict("\(lack). Nothing was changed; --force goes on all the same"))
            }
            do { try await Task.sleep(for: .milliseconds(100)) } catch { throw OperationError(.conflict(lack)) }
            status = await service.status()
        }
        let found = try await count(.useModel(UseModelCommand(model: tag)), caller, needs: .admin, at: now())
        return found.with(ModelChange(tag: tag, isUnderWay: found.value > 0, warning: status.lack(ofModel: tag)))
    }

    private static func tag(named name: String, _ status: NodeStatus) throws(OperationError) -> String {
        if let known = KnownModel.named(name), known.role == .embedder { return known.tag }
        let chosen = [status.models.current, status.models.next].compactMap { $0 }
        let told = status.members.flatMap { status.models.nodes[$0.id]?.files ?? [] } + chosen
        let own = Set(told).filter { KnownModel.tagged($0) == nil }.sorted()
        if let tag = (own + KnownModel.embedders.map(\.tag)).first(where: { $0 == name.nonBlank }) { return tag }
        let names = (KnownModel.embedders.map(\.name) + own).joined(separator: ", ")
        throw .invalid("no embedding model is called '\(Validation.shortened(name))'; there are \(names)")
    }
}

extension NodeStatus {
    /// What an operator should know of the members' models, and what to do about it.
    public var modelWarnings: [String] {
        let lacks = [models.current, models.next].compactMap { $0.flatMap(lack(ofModel:)) }
        guard models.current == nil, models.next == nil else { return lacks }
        let own = Set(members.flatMap { models.nodes[$0.id]?.loaded ?? [] })
        guard own.count > 1 else { return [] }
        return [
            "the nodes use different models (\(own.sorted().joined(separator: ", "))), and only the leader's gets new "
                + "vectors: choose one with `mneme model use NAME`"
        ]
    }

    /// nil if every member has the files of the model.
    fileprivate func lack(ofModel tag: String) -> String? {
        let ids = models.lacking(tag, among: members.map(\.id))
        guard !ids.isEmpty else { return nil }
        let list = ids.map { "\($0)" }.joined(separator: ", ")
        let remedy = KnownModel.tagged(tag).map { "run `mneme model fetch \($0.name)`" } ?? "give --model its folder"
        return "\(ids.count == 1 ? "node \(list) lacks" : "nodes \(list) lack") the model \(tag): \(remedy) there "
            + "(a build that does not know it needs an upgrade first; a node with --no-embeddings takes none)"
    }
}
