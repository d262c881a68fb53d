/// The error type of all operations. Its messages match those of v0.6.3, and each interface adds its own status codes.
public struct OperationError: Error, Sendable, CustomStringConvertible, Codable {
    /// The kind of failure, which interfaces map to a status code.
    public indirect enum Reason: Sendable, Codable {
        /// A value failed validation.
        case invalid(String)
        /// The values are well formed, but the request cannot be processed.
        case unprocessable(String)
        case tooLarge(String)
        case notFound(String)
        /// The changes after a watch position cannot be served.
        case gone(String)
        case denied(String)
        /// The caller has no valid key. Missing, unknown, revoked and expired keys are indistinguishable.
        case notAdmitted
        case limited(String, retrySeconds: Int)
        /// The request conflicts with the current state.
        case conflict(String)
        /// `expected` is 0 if the memory was expected not to exist.
        case versionConflict(current: Memory, expected: UInt64)
        /// The condition of a step failed. `version` is that of its record, or nil if that is absent.
        case recordConflict(step: Int, version: Int64?)
        /// The operation needs the embedding model, which is not loaded or is overloaded.
        case noEmbedder(String)
        /// The write is committed in this cluster, but too few federation peers have it.
        case quorumNotMet(QuorumStatus, reason: String)
        case failed(String)
        case service(ServiceError)
        case cluster(ClusterRefusal)
        /// Another shard of the fleet must serve the request, and nothing was written. The interfaces forward it.
        case elsewhere(shard: String)
        /// The request touches a subtree that is being moved, and nothing was written. The interfaces wait, and repeat it.
        case moving
        /// The request is served by one shard at a time, and these are in its reach.
        case severalShards([String])

        /// - Parameter action: The name of a store, delete or promote. v0.6.3 says "governance:" twice for these.
        static func denied(by reason: String, action: String = "") -> Reason {
            let shown = OutcomeText.shown(reason)
            switch Denier(storedReason: reason) {
            case .key: return .denied("\(action)denied by \(shown)")
            case .governance where action.isEmpty && shown.hasPrefix("governance: "):
                return .denied("denied by \(shown)")
            case .governance: return .denied("\(action)denied by governance: \(shown)")
            }
        }
    }

    /// The source of a denial. An outcome stores only the text of the denial.
    private enum Denier {
        case key, governance

        init(storedReason: String) { self = storedReason.hasPrefix(Permit.denialPrefix) ? .key : .governance }
    }

    /// The exact condition, for an interface that words it differently from `reason`.
    public enum Cause: Equatable, Sendable, Codable {
        case memoryNotFound
        case embedderNotLoaded
        case refused(Refusal, detail: String)
    }

    /// Shards exchange these as JSON.
    private struct Fields: Sendable, Codable {
        var cause: Cause?
        var reason: Reason
        var stamp: StateStamp?
        var ownerSeconds: Int?
        var leaseWait: LeaseWait?
        var possibleRetry: PossibleRetry?
    }

    /// Keeps the error as small as a pointer. Every `try` with a typed error reserves room for it, and has code that
    /// copies it.
    private indirect enum Box { case fields(Fields) }

    private var box: Box
    private var fields: Fields {
        get {
            switch box {
            case .fields(let fields): fields
            }
        }
        set { box = .fields(newValue) }
    }

    public var cause: Cause? {
        get { fields.cause }
        set { fields.cause = newValue }
    }
    public var reason: Reason {
        get { fields.reason }
        set { fields.reason = newValue }
    }
    /// The store state in which the error arose, or nil if the store was not accessed.
    public var stamp: StateStamp? {
        get { fields.stamp }
        set { fields.stamp = newValue }
    }
    /// For `.elsewhere`: how much longer than for an ordinary request the other shard may take.
    var ownerSeconds: Int? {
        get { fields.ownerSeconds }
        set { fields.ownerSeconds = newValue }
    }
    /// For `.elsewhere` and `.moving`: the wait that the next attempt continues.
    var leaseWait: LeaseWait? {
        get { fields.leaseWait }
        set { fields.leaseWait = newValue }
    }
    /// Set if a write with an idempotency key was refused because it spans shards.
    var possibleRetry: PossibleRetry? {
        get { fields.possibleRetry }
        set { fields.possibleRetry = newValue }
    }

    /// The text for logs. Interfaces build their responses from `reason` instead.
    public var description: String { if case .service(.storage(let text)) = reason { text } else { "\(reason)" } }

    init(_ reason: Reason, cause: Cause? = nil, at stamp: StateStamp? = nil) {
        box = .fields(Fields(cause: cause, reason: reason, stamp: stamp))
    }

    public init(from decoder: any Decoder) throws { box = .fields(try Fields(from: decoder)) }
    public func encode(to encoder: any Encoder) throws { try fields.encode(to: encoder) }

    public static let unauthenticatedMessage = "missing or invalid API key"

    static func limited(_ subject: String, to limit: String, seconds: Int) -> OperationError {
        OperationError(.limited("\(subject) is limited to \(limit); try again in \(seconds) s", retrySeconds: seconds))
    }

    static func invalid(_ text: String) -> OperationError { OperationError(.invalid(text)) }
    static func unavailable(_ text: String) -> OperationError { OperationError(.service(.unavailable(reason: text))) }
    static func elsewhere(_ shard: String, taking seconds: Int = 0) -> OperationError {
        var error = OperationError(.elsewhere(shard: shard))
        error.ownerSeconds = seconds
        return error
    }
    static func notFound(at stamp: StateStamp? = nil) -> OperationError {
        OperationError(.notFound("not found"), cause: .memoryNotFound, at: stamp)
    }
}

/// Throws an `invalid` error if a `Validation` function returned a problem.
/// - Parameter field: A field name to put in front of the message.
func check(_ problem: String?, of field: String? = nil) throws(OperationError) {
    if let problem { throw .invalid(field.map { "invalid \($0): \(problem)" } ?? problem) }
}

extension MemoryOperations {
    /// Converts an outcome other than the operation's success case into an error.
    func refusal(_ committed: Committed) -> OperationError {
        var error = OperationError(reason(committed.outcome), at: committed.stamp)
        if committed.outcome == .notFound { error.cause = .memoryNotFound }
        if case .refused(let refusal, let detail) = committed.outcome {
            error.cause = .refused(refusal, detail: detail)
        }
        return error
    }

    private func reason(_ outcome: Outcome) -> OperationError.Reason {
        switch outcome {
        case .notFound: return .notFound("not found")
        case .refused(let refusal, let detail): return Self.reason(refusal, detail: detail)
        case .titleTaken(let title, let namespace, let ownerID):
            return .conflict("title '\(title)' already exists in namespace '\(namespace)' (memory \(ownerID))")
        case .idempotencyMismatch: return .unprocessable("Idempotency-Key was used before for a different request")
        case .denied(let reason): return .denied(by: reason)
        case .recordConflict(let step, let version): return .recordConflict(step: step, version: version)
        case .stored, .storedBatch, .updated, .deleted, .touched, .registerSet, .versionConflict, .registerConflict,
            .idTaken, .none, .queued, .voted, .decided, .promoted, .linked, .counted, .invalidated, .entity,
            .unfinished, .leased, .standardSet, .archived, .imported, .pushed, .merged, .recordsWritten, .matched:
            options.logger.error("a write ended with an unexpected outcome", metadata: ["outcome": "\(outcome)"])
            return .failed("internal server error")
        }
    }

    static func reason(_ refusal: Refusal, detail: String) -> OperationError.Reason {
        switch refusal {
        case .memoryMissing: .notFound("memory not found: \(Validation.shortened(detail))")
        case .pendingMissing: .notFound("pending action not found or already decided")
        case .alreadyDecided: .conflict("already decided: status=\(detail)")
        case .wrongApprover: .denied("approve rejected: only '\(detail)' may approve")
        case .voterUnknown: .denied("approve rejected: voter '\(detail)' is not a registered agent")
        case .ownRequest:
            .denied("approve rejected: '\(detail)' requested this action, so another agent must approve it")
        case .elsewhere: .elsewhere(shard: detail)
        case .frozen: .moving
        case .fleetConflict: .conflict(detail)
        case .notAdmitted: .notAdmitted
        case .registrationUnknown:
            .service(.unavailable(reason: "the root shard was not asked whether the caller is registered; try again"))
        case .keyConflict: .conflict(OutcomeText.shown(detail))
        case .badSignature: .unprocessable("invalid signature: \(OutcomeText.shown(detail))")
        case .migrating:
            .conflict("the cluster is still migrating stored memories after an upgrade; try again when it has finished")
        case .notExecuted: .failed("approved but execution failed")
        case .outdatedRequest:
            .conflict(
                "memory \(detail) has changed since the version that this change was requested for; "
                    + "reject the request, so that its author can make a new one")
        case .conditionFailed:
            .conflict(
                "this store was requested with \(detail), which no longer holds for its title; "
                    + "reject the request, so that its author can make a new one")
        case .leaseHeld, .leaseAwaited: .conflict("the lease is taken by '\(detail)'; wait for it, or try again later")
        case .leaseEnded:
            .conflict(
                "the lease \(detail) is not held: it has expired, was released or was never granted; "
                    + "stop the work that depends on it, or acquire it again")
        case .notLeaseHolder: .denied("only the holder '\(detail)' or an administrator may renew or release this lease")
        case .tooManyLeases:
            .limited(
                "this agent has used its share of the \(detail) leases and places in line; release some first",
                retrySeconds: 1)
        case .writeTooLarge:
            .tooLarge(
                "from steps[\(detail)] on, this write deletes or pops more than one write may, so nothing was written; "
                    + "split it into several writes, or use narrower prefixes")
        case .otherDimension: .otherDimension(detail)
        case .tooManySweeps:
            .limited("\(detail) large deletions of records are still being cleared; try again", retrySeconds: 1)
        case .versionMissing:
            .notFound("version \(detail) of this memory is not kept; its history lists those that are")
        case .changedSince: .conflict("memory \(detail) has changed since the version in If-Match")
        case .superseded: .conflict("this memory is already superseded; correct the current one, \(detail), instead")
        case .undecided: .conflict("request \(detail) has not been decided; reject it before you remove it")
        case .notAnEntity: .conflict("title is taken by a non-entity memory (\(detail))")
        case .ownParent: .invalid("namespace cannot be its own parent")
        case .metadataTooLarge:
            .invalid("metadata exceeds max size of \(Validation.metadataBytesMax) bytes (it would be \(detail))")
        case .stillThere: .conflict("memory \(detail) exists; delete or archive it before restoring the older one")
        case .notAnAncestor: .invalid("the target is not an ancestor of namespace '\(detail)'")
        case .tooManySubscriptions: .invalid("subscriptions are limited to \(detail)")
        case .tooManyTags: .invalid("too many tags across the memories (max \(detail))")
        case .tooManyAliases: .invalid("too many aliases for one entity (max \(detail))")
        }
    }
}
