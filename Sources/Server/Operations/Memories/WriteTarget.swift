/// The memory that the id or id prefix of a write names.
///
/// A retry must get its first outcome, although its id may now match nothing, or a newer memory. It is therefore
/// submitted without any check of what the id matches, and apply answers it from the stored outcome.
public struct WriteTarget: Sendable {
    /// The memories among which a prefix is resolved.
    enum Scope {
        case live, anyVersion
        /// Also erased memories and approval requests. Only UUIDs can be abbreviated, so that `note-1` never erases
        /// `note-10`.
        case erasable
    }

    /// The id for the command. If it is not resolved, it is as the caller gave it, and apply writes nothing under it.
    public fileprivate(set) var id: String
    /// The live memory that the id matches now, if it was looked up.
    public fileprivate(set) var match: Memory?
    /// Whether the id is a prefix in a retry, so that only the stored outcome knows its memory.
    fileprivate(set) var isRepeatedPrefix = false
    /// Why the id of a retry matches no single memory. It counts if the stored outcome has expired.
    fileprivate var failure: OperationError?

    /// The memory that the write is known to concern. Checks and advice use only this one.
    public var subject: Memory? { isRepeatedPrefix ? nil : match }

    func checkOutcome(_ committed: Committed, expectedVersion: UInt64?) throws(OperationError) {
        switch committed.outcome {
        case .notFound: throw failure ?? .notFound(at: committed.stamp)
        case .versionConflict(let current):
            throw OperationError(
                .versionConflict(current: current, expected: expectedVersion ?? 0), at: committed.stamp)
        default: break
        }
    }
}

extension MemoryOperations {
    /// A stored outcome that ends within this time may be gone when the command is applied.
    private static let outcomeMarginSeconds: Int64 = 60

    /// Resolves the id of a write that needs to see its live memory first.
    public func liveTarget(_ id: String, _ caller: Caller) async throws(OperationError) -> WriteTarget {
        try await target(id, looksUp: true, caller)
    }

    /// Validates the id of a write, finds its shard, resolves a prefix and detects a retry.
    /// - Parameters:
    ///   - looksUp: Whether to read the memory even for a full id, whose existence apply checks anyway.
    ///   - namespace: A namespace that the request writes too. See `requireHolder`, also for `seconds`.
    ///   - admit: The write's own checks, which run on its shard before anything is read.
    func target(
        _ id: String, in scope: WriteTarget.Scope = .live, looksUp: Bool = false, writing namespace: String? = nil,
        taking seconds: Int = 0, _ caller: Caller, admit: () async throws(OperationError) -> Void = {}
    ) async throws(OperationError) -> WriteTarget {
        try check(Validation.id(id))
        try caller.authorize(scope == .erasable ? caller.erasureAccess : .write)
        try await requireHolder(of: scope.search(for: id), writing: namespace, taking: seconds, caller)
        try await admit()
        var target = WriteTarget(id: id)
        if IDGenerator.isFullID(id), !looksUp { return target }
        let found = try await matches(of: id, in: scope, caller)
        target.match = found.memory
        if found.ids == [id] { return target }
        try caller.checkPrefix(id, matching: found.ids)
        let outcomeEnd = try await endOfStoredOutcome(caller)
        // Without a match, apply says why a version or an erasure is missing.
        if found.ids.isEmpty, scope == .live { target.failure = .notFound() }
        if found.ids.count > 1 { target.failure = Self.ambiguous(id, found.ids, at: nil) }
        if let failure = target.failure, outcomeEnd == nil { throw failure }
        guard found.ids.count == 1 else {
            target.isRepeatedPrefix = outcomeEnd != nil
            return target
        }
        // An outcome that is about to expire may not answer the command, which is then a new write.
        let soon = Timestamp.adding(seconds: Self.outcomeMarginSeconds, to: now().nanoseconds)
        target.isRepeatedPrefix = outcomeEnd ?? .min > soon
        // In a fleet, the outcome may move to another shard before apply, and the match may be a newer memory.
        if !(target.isRepeatedPrefix && fleetView.isInFleet) { target.id = found.ids[0] }
        return target
    }

    /// The read is linearizable, whatever the caller's consistency level.
    private func matches(
        of id: String, in scope: WriteTarget.Scope, _ caller: Caller
    ) async throws(OperationError) -> (ids: [String], memory: Memory?) {
        try await barrier(.linearizable, caller)
        let viewer = caller.detached.viewing(from: caller.asAgent)
        let found = try await read("lookup", viewer, isBrief: scope == .live && caller.readableNamespaces == nil) {
            (reader) throws(StoreError) in try scope.matches(of: id, in: reader)
        }
        try fleetView.requireSameEpoch(caller)
        return found.value
    }

    /// Returns nil unless this cluster keeps an outcome other than "not found" under the caller's idempotency key.
    private func endOfStoredOutcome(_ caller: Caller) async throws(OperationError) -> Int64? {
        guard caller.idempotency != nil else { return nil }
        let found = try await LocateCall.outcomeOnly.run(on: self, as: caller.afterBarrier)
        try fleetView.requireSameEpoch(caller)
        return found.outcomeEnd
    }
}

extension WriteTarget.Scope {
    fileprivate func search(for id: String) -> IDSearch {
        switch self {
        case .live: .memory(id)
        case .anyVersion: .anyVersion(id)
        case .erasable: .anyVersion(id, kind: .erasable)
        }
    }

    fileprivate func matches(
        of id: String, in reader: StoreReader
    ) throws(StoreError) -> (ids: [String], memory: Memory?) {
        switch self {
        case .live:
            let found = try reader.lookup(id)
            if case .found(let memory) = found { return (found.ids, memory) }
            return (found.ids, nil)
        case .anyVersion: return (try reader.knownIDs(withPrefix: id), nil)
        case .erasable:
            let ids = try reader.knownIDs(withPrefix: id) + reader.erasedOrRequestIDs(withPrefix: id)
            return (ids.contains(id) ? [id] : Set(ids.filter(IDGenerator.isFullID)).sorted(), nil)
        }
    }
}

extension MemoryLookup {
    /// The ids that an id or a prefix matches.
    var ids: [String] {
        switch self {
        case .found(let memory): [memory.id]
        case .ambiguous(let ids): ids
        case .notFound: []
        }
    }
}
