/// The result of applying a command. Every node computes the same outcome, and the idempotency table stores it.
///
/// A refusal such as a version conflict is also an outcome: the command was replicated and applied successfully.
///
/// Strings in an outcome are a stored format, because the digest that replicas compare covers stored outcomes. So are
/// the names and labels of these cases, because `Refusal.notExecuted` stores an interpolated outcome as its detail.
public enum Outcome: Hashable, Sendable {
    /// The surviving row's id and version; `created` is false when it merged into an existing row.
    case stored(id: String, version: UInt64, created: Bool)
    /// One result per element of a batch, in order.
    case storedBatch([Outcome])
    /// The row after the update.
    case updated(Memory)
    case deleted(id: String)
    case touched(count: Int)
    case registerSet(version: UInt64)
    /// No row with this id.
    case notFound
    /// `expectedVersion` did not match. Carries the current row.
    case versionConflict(current: Memory)
    /// The register's version did not match. Carries its current version and value; version 0 means that it is absent.
    case registerConflict(version: UInt64, value: [UInt8])
    /// Another row owns (title, namespace).
    case titleTaken(title: String, namespace: String, ownerID: String)
    /// The generated id already belongs to another row. This should never happen with random ids, but is checked.
    case idTaken(id: String)
    /// The idempotency key was used before for a different request.
    case idempotencyMismatch
    /// Entry without a command (no-op, configuration).
    case none

    // From feature level 2 on.

    /// A namespace policy, the visibility rule or the caller's key denied the command.
    case denied(reason: String)
    /// The action was queued for approval.
    case queued(pendingID: String, memoryID: String?)
    /// The command cannot be executed in the current state. Nothing changed.
    case refused(Refusal, detail: String)
    /// A vote was counted, but the quorum has not been reached yet.
    case voted(votes: Int, quorum: Int)
    /// A pending action was rejected, or approved and executed. `memoryID` is the memory that it affected or created.
    case decided(memoryID: String?, by: String)
    /// The id that was promoted or restored, or that of a new clone or subscription.
    case promoted(id: String)
    case linked(created: Bool)
    /// The number of rows or items that the command affected.
    case counted(Int)
    case invalidated(previous: String?)
    /// All aliases, oldest first.
    case entity(id: String, created: Bool, aliases: [String])
    case standardSet(id: String, parent: String?)
    case archived(ids: [String], missing: [String])
    /// - Parameter merged: imported memories that were merged into an existing memory with the same title and a
    ///   different id.
    case imported(count: Int, links: Int, errors: [String], merged: [MergedID])

    // From feature level 3 on.

    case pushed(PushReport)
    case merged(MergeReport)

    // From feature level 4 on.

    /// The command reached its size limit (`RemovalStep`) after removing `count` rows. More may remain, and the next
    /// command continues at the cursor.
    case unfinished(count: Int, RemovalCursor)

    /// A lease was granted or renewed. It exists from feature level 9 on.
    case leased(Lease)

    // From feature level 10 on.

    /// One result for each step of a write to records.
    case recordsWritten([RecordResult])
    /// The condition of this step failed. `version` is that of the record, or nil if it is absent.
    case recordConflict(step: Int, version: Int64?)

    /// What the dry run of a forget or a purge would remove, with the first ids. It exists from feature level 13 on.
    case matched(count: Int, ids: [String])
}

extension Array {
    /// The part that `Outcome.matched` names.
    var firstMatches: Self { Array(prefix(1_000)) }
}

/// Counts the results of the items that a federation peer pushed, in the same way as ai-memory v0.6.3.
public struct PushReport: Hashable, Sendable {
    /// Memories that were merged, including those where the local row won.
    public var applied = 0
    public var deleted = 0
    public var archived = 0
    public var restored = 0
    public var links = 0
    public var pendings = 0
    public var decisions = 0
    public var standards = 0
    public var clears = 0
    /// Items that were ignored without an error, because the memory or action that they refer to does not exist here,
    /// or because a local deletion, archiving or restore overrides them.
    public var noop = 0
    /// Items that could not be applied.
    public var skipped = 0
    /// Items that changed the local store.
    public var changed = 0
    /// How far each sender has synchronized, as recorded under `PushCommand.receiver`.
    public var clock: [ClockEntry] = []

    /// The newest `updated_at` that a sender is known to have seen.
    public struct ClockEntry: Hashable, Sendable {
        public var sender: String
        public var seen: String
        public init(sender: String, seen: String) {
            self.sender = sender
            self.seen = seen
        }
    }

    public init() {}

    /// Sums the reports of a push that was split into several commands. The last non-empty clock is kept.
    public static func + (left: PushReport, right: PushReport) -> PushReport {
        var sum = right
        for field in fields { sum[keyPath: field] += left[keyPath: field] }
        if right.clock.isEmpty { sum.clock = left.clock }
        return sum
    }

    /// The counters, in encoding order.
    static var fields: [WritableKeyPath<PushReport, Int>] {
        [
            \.applied, \.deleted, \.archived, \.restored, \.links, \.pendings, \.decisions, \.standards, \.clears,
            \.noop,
            \.skipped, \.changed,
        ]
    }
}

/// The id of an imported memory, and the id of the existing memory that it was merged into.
public struct MergedID: Hashable, Sendable {
    public var id: String
    public var into: String
}

/// The reason why a command changed nothing. Raw values are part of the outcome's encoding. The type and case names are
/// stored too, in the detail of `notExecuted`.
public enum Refusal: UInt8, Sendable, CaseIterable, Codable {
    /// The memory named by `detail` does not exist.
    case memoryMissing = 1
    case pendingMissing = 2
    /// The pending action was already decided. `detail` is its status.
    case alreadyDecided = 3
    /// The caller is not the policy's approver. `detail` is the agent that may approve.
    case wrongApprover = 4
    case voterUnknown = 5
    /// An approved action could not be executed and remains pending.
    case notExecuted = 6
    /// The memory named by `detail` has the entity's title but is not an entity.
    case notAnEntity = 7
    case ownParent = 8
    /// `detail` is the size of the metadata in bytes.
    case metadataTooLarge = 9
    /// A live memory has the id of the archived memory to restore.
    case stillThere = 10
    /// The target of a promotion is not an ancestor of the memory's namespace, which is in `detail`.
    case notAnAncestor = 11
    /// `detail` is the limit.
    case tooManySubscriptions = 12
    /// `detail` is the limit.
    case tooManyTags = 13
    /// `detail` is the limit.
    case tooManyAliases = 14
    /// The requester, named by `detail`, tried to approve their own action.
    case ownRequest = 15
    /// Authentication failed: the caller's key is expired or revoked, or a key is required and none was given.
    case notAdmitted = 16
    /// A change to keys or signers was refused. `detail` is the reason.
    case keyConflict = 17
    /// A signature is invalid. `detail` is the reason.
    case badSignature = 18
    /// The history does not have the version in `detail`, or the caller may not see it.
    case versionMissing = 19
    /// The removed memory named by `detail` has changed since the version that a revert expected.
    case changedSince = 20
    /// The approval request named by `detail` has not been decided yet.
    case undecided = 21
    /// The agent in `detail` holds the lease or is ahead in line for it.
    case leaseHeld = 23
    /// The same, but the request waits, and so took or renewed a place in the line.
    case leaseAwaited = 24
    /// The `LeaseCondition` in `detail` does not name a lease that is held.
    case leaseEnded = 25
    /// `detail` is the holder.
    case notLeaseHolder = 26
    /// `detail` is the limit for all agents together.
    case tooManyLeases = 27
    /// The command must wait until the stored rows have been migrated.
    case migrating = 22
    /// The memory named by `detail` no longer has the version for which its update was requested.
    case outdatedRequest = 28
    /// The memory to correct has a successor. `detail` is the current memory.
    case superseded = 29
    /// The `TitleCondition` in `detail` held when a store was requested, but no longer does.
    case conditionFailed = 45
    /// A write to records exceeds a limit at the step whose index is `detail`.
    case writeTooLarge = 40
    /// `detail` is the limit on unfinished deletions of records.
    case tooManySweeps = 41
    /// A record's vectors do not fit its space. `detail` is the record's position in the command, its dimension and
    /// that of the space, separated by spaces.
    case otherDimension = 50
    /// A policy needs to know whether the caller is registered, and the root of the fleet has not been asked.
    case registrationUnknown = 70
    /// The shard named by `detail` owns what the command would change.
    case elsewhere = 60
    /// The namespace in `detail` takes no writes, because it is about to move to another shard.
    case frozen = 61
    /// The command contradicts the state of the fleet. `detail` is the reason.
    case fleetConflict = 62
}
