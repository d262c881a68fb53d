/// The memories and approval requests of a subtree, and the other memories that may have their texts.
public struct ErasableIDs: Sendable {
    public var ids: [String]
    /// The memories that were in the subtree, and are now in another namespace.
    public var moved: [String]
    public var derived: [String]
    /// Names the shards that `derived` does not cover.
    public var warning: String?
}

/// What a client needs to erase a subtree one id at a time, with a single rewrite of each node's files.
extension MemoryOperations {
    /// The store remembers no more erasures than this.
    private static let erasableMax = 100_000

    /// Returns the ids that can be erased in a namespace and below it.
    public func erasableIDs(
        in namespace: String, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ErasableIDs> {
        try await authorizeErasure(caller)
        try check(Validation.namespace(namespace))
        try requireOnlyShard(within: .subtree(namespace), caller)
        try await requireLevel(FeatureLevel.historyFixes, for: "erasing a namespace", caller)
        let found = try await read("erasable", caller) { reader throws(StoreError) in
            try reader.erasableIDs(in: namespace, limit: Self.erasableMax)
        }
        guard let value = found.value else {
            throw .invalid("the namespace has more than \(Self.erasableMax) memories; erase those below it one by one")
        }
        try refusePattern(namespace, found: value.ids.count)
        let (derived, warning) = try await derivedIDs(from: value.ids, caller)
        return found.with(ErasableIDs(ids: value.ids, moved: value.moved, derived: derived, warning: warning))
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
