/// The memories and approval requests of a subtree, and the other memories that may have their texts.
public struct ErasableIDs: Sendable {
    public var ids: [String] = []
    /// Those of `ids` that are identical copies in other namespaces of this shard.
    public var copies: [String] = []
    /// The memories that were in the subtree, and are now in another namespace.
    public var moved: [String] = []
    public var derived: [String] = []
    public var similar = SimilarPlaces()
    /// In a fleet, the shards that may have records of the subtree, or their labels.
    public var labelShards: [String]?
    /// Names the shards that `derived` does not cover, and the similar places that the lists lack.
    public var warning: String?
}

/// Returns the namespace of each of the memories that a shard has.
struct LastNamespacesCall: ShardCall {
    static let name = "last-namespaces"
    var ids: [String]

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> [String: String] {
        try await operations.barrier(.linearizable, caller)
        return try await operations.read("last namespaces", caller) { reader throws(StoreError) in
            var namespaces: [String: String] = [:]
            for id in ids { namespaces[id] = try reader.lastNamespace(of: id) }
            return namespaces
        }.value
    }
}

/// What a client needs to erase a subtree one id at a time, with a single rewrite of each node's files.
extension MemoryOperations {
    /// The store remembers no more erasures than this.
    private static let erasableMax = 100_000

    /// Returns the ids that can be erased in a namespace and below it. In a fleet, each shard lists its own.
    public func erasableIDs(
        in namespace: String, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ErasableIDs> {
        try await authorizeErasure(caller)
        try check(Validation.namespace(namespace))
        let labels = namespace.unicodeScalars.split(separator: "/").map(String.init)
        try caller.authorizeErasure(in: RecordSelection(RecordSpace(labels), isPrefix: true))
        try fleetView.requireOnlyShard(caller)
        let named = try await read("erasable", caller) { reader throws(StoreError) in
            try reader.ids(namedIn: namespace, limit: Self.erasableMax + 1)
        }
        guard named.value.count <= Self.erasableMax else {
            throw .invalid("the namespace has more than \(Self.erasableMax) memories; erase those below it one by one")
        }
        try refusePattern(namespace, found: named.value.count)
        // A memory may have moved to a namespace that the caller cannot read.
        let here = try await LastNamespacesCall(ids: named.value).run(on: self, as: .fleet)
        let elsewhere = try await namespacesOnOtherShards(of: named.value.filter { here[$0] == nil })
        var found = ErasableIDs()
        found.labelShards = await labelShards(within: namespace)
        let prefix = ComposedText.of(namespace + "/").utf8
        for id in named.value {
            if let last = here[id] ?? elsewhere[id], !ComposedText.of(last + "/").utf8.starts(with: prefix) {
                found.moved.append(id)
            } else if elsewhere[id] == nil {
                found.ids.append(id)
            }
        }
        if !found.ids.isEmpty { (found.derived, found.warning) = try await derivedIDs(from: found.ids, caller) }
        let copies = try await IdenticalCopies(operations: self).find(among: found.derived, of: found.ids, caller)
            .filter {
                !found.moved.contains($0)
            }
        // The copies come first, so that an interrupted series finds them again.
        found.ids = copies + found.ids
        found.copies = copies
        found.derived.removeAll(where: copies.contains)
        found.similar = try await SimilarPlaces.find(resembling: namespace, on: self, as: caller).value
        // Erasing a shared root would erase everybody's conversations, so only the adapter can remove these.
        let conversations = found.similar.scopes.map { root, scope in
            "not erased: the Pydantic AI conversations with the scope '\(scope)' in \(root.namespace). If that is "
                + "the same person, delete each of them with ConversationStore.delete, and then erase again."
        }
        let warnings = ([found.warning] + conversations + [found.similar.warning]).compactMap(\.self)
        let peers = try await read("peers", caller.detached) { [namespace] reader throws(StoreError) in
            try reader.warningsOfPeers(erasing: ["--namespace=" + namespace])
        }.value
        let lines = (warnings.isEmpty ? [] : [warnings.joined(separator: " ")]) + peers
        found.warning = lines.isEmpty ? nil : lines.joined(separator: "\n")
        return named.with(found)
    }

    /// The audit log stays behind when a memory moves, so only its present shard knows whose memory it is.
    private func namespacesOnOtherShards(of ids: [String]) async throws(OperationError) -> [String: String] {
        var namespaces: [String: String] = [:]
        for shard in ids.isEmpty ? [] : service.fleet()?.otherShardNames ?? [] {
            namespaces.merge(try await ask(shard, LastNamespacesCall(ids: ids), as: .fleet)) { first, _ in first }
        }
        return namespaces
    }

    /// Tells the members whether to wait for more erasures before they rewrite their files.
    /// A failure is only logged, since it costs at most a delay or another rewrite.
    func announce(moreErasures: Bool, _ caller: Caller) async {
        do {
            let isAnnounced = try await read("erasure series", caller.detached) { reader throws(StoreError) in
                try reader.expectsMoreErasures()
            }
            guard isAnnounced.value != moreErasures else { return }
            let report = ScrubReport(finished: moreErasures ? 1 : 0)
            let command = Command.reportScrub(.init(node: ReportScrubCommand.erasureSeries, report: report))
            _ = try await service.submit(
                CommandEnvelope(timeNanoseconds: now().nanoseconds, command: command), timeoutMilliseconds: 2_000)
        } catch {
            options.logger.warning("cannot announce whether more erasures follow", metadata: ["reason": "\(error)"])
        }
    }
}
