import JSON
import MnemeStore

/// A guarantee that the store makes to its users.
public enum Promise: String, CaseIterable, Sendable {
    /// A memory that has not expired is never garbage-collected, even if one clock is wrong.
    case life
    /// A request that is retried with the same idempotency key gets its original response for a day.
    case key
    /// Recalling a memory never shortens its TTL.
    case recall
    /// Recalling a memory does not change its version, so conditional writes are unaffected.
    case tag
    /// The TTL of a memory that waited for approval starts when it is approved.
    case approvedLife
    /// An action that waited for approval still applies only to the version that it expected.
    case condition
    /// The approver is determined by the memory's current namespace.
    case approver
    /// A policy remains in effect until it is explicitly removed.
    case policy
    /// A policy applies to batch writes as it does to single writes.
    case door
    /// An imported memory that has not expired is visible.
    case importedLife
    /// A pending action is decided once it has enough votes.
    case votes
    /// A write to records takes effect whole and once if its conditions hold, and otherwise not at all.
    case records
    /// A search finds a memory by its current text, and not by text that was replaced or deleted.
    case search
}

/// Checks the effect of each log entry against the guarantees in `Promise`.
///
/// Comparing replicas cannot find these bugs, because all replicas would make the same mistake. The rules are derived
/// from the guarantees, not from the implementation, and never rely on the store's own explanations.
public struct PromiseChecker {
    /// How early a memory may be collected. A clock can be an hour off before time-based deletion has to detect it.
    private static let toleranceNanoseconds: Int64 = 2 * 3_600 * 1_000_000_000
    /// Slightly less than the retention period of idempotency keys.
    private static let keyNanoseconds: Int64 = 20 * 3_600 * 1_000_000_000

    /// The part of the store's contents that the guarantees concern.
    private struct StoreContents {
        struct Policy: Hashable {
            var memoryID: String
            var text: String
            var value: JSONValue
        }
        var memories: [String: Memory] = [:]
        /// Keyed by namespace.
        var policies: [String: Policy] = [:]
        var records = RecordPromise()

        init() {}

        init(_ reader: StoreReader, hasRecords: Bool) throws(StoreError) {
            if hasRecords { records = try RecordPromise(reader) }
            for (_, memory) in try reader.memories(afterRow: 0, limit: StoreReader.limitMax) {
                memories[memory.id] = memory
            }
            for binding in try reader.standardBindings(after: "", limit: StoreReader.limitMax) {
                guard let value = memories[binding.memoryID]?.metadataObject["governance"], !value.isNull else {
                    continue
                }
                policies[binding.namespace] = Policy(memoryID: binding.memoryID, text: value.text, value: value)
            }
        }
    }

    public private(set) var findings: [Promise: String] = [:]
    private var before = StoreContents()
    private var pendingRequests: [String: GovernedCommand] = [:]
    private var firstResponses: [String: (digest: [UInt8], command: Command, outcome: [UInt8], truth: Int64)] = [:]

    public init() {}

    /// Checks one applied command, and records the first violation of each guarantee in `findings`.
    /// - Parameters:
    ///   - envelope: The command that was applied.
    ///   - bytes: Its encoded outcome.
    ///   - trueTime: The actual time, in nanoseconds since 1970.
    ///   - canTellTime: Whether a majority of clocks was correct, so that the store could know the time.
    ///   - store: The store after applying the command.
    public mutating func check(
        _ envelope: CommandEnvelope, outcome bytes: [UInt8], trueTime: Int64, canTellTime: Bool, store: MemoryStore
    ) throws {
        let hasRecords = store.featureLevel() >= FeatureLevel.records
        let after = try store.readAtAnyLevel { reader throws(StoreError) in
            try StoreContents(reader, hasRecords: hasRecords)
        }
        defer { before = after }
        if store.isReadable(),
            let violation = try SearchPromise.violation(before: before.memories, after: after.memories, in: store)
        {
            recordFinding(.search, violation)
        }
        let outcome = try OutcomeCodec.decode(bytes)
        // A request that fails authentication neither consumes an idempotency key nor receives the key's outcome.
        if case .refused(.notAdmitted, _) = outcome { return }
        // A request that waits for a lease, or names an ended one, has had no effect and may be sent again.
        let mayRepeat: [Refusal] = [.leaseAwaited, .tooManyLeases, .leaseEnded]
        if case .refused(let refusal, _) = outcome, mayRepeat.contains(refusal) { return }
        let isFirst = try isFirst(envelope, bytes, truth: trueTime)
        checkRecords(envelope, isFirst ? outcome : nil, after)
        guard isFirst else { return }
        switch envelope.command {
        case .touch(let command): check(recallOf: command.ids, after)
        case .collect where canTellTime: checkCollection(after, truth: trueTime)
        case .governed(let command):
            if case .queued = outcome { pendingRequests[command.pendingID] = command }
        case .decide(let command): check(decision: command, outcome, after)
        case .storeBatch(let commands): check(commands, outcome)
        case .importRows(let command): check(command, after)
        case .mergeRows(let command):
            // Skipped rows are reported to the caller, so only imports without skipped rows are checked.
            if case .merged(let report) = outcome, report.skipped == 0 { check(command.rows, after) }
        default: break
        }
        checkPolicies(envelope.command, after)
    }

    private mutating func recordFinding(_ promise: Promise, _ text: String) {
        findings[promise] = findings[promise] ?? text
    }

    /// Checks idempotency. Returns false for a retry, which has no effect.
    private mutating func isFirst(_ envelope: CommandEnvelope, _ outcome: [UInt8], truth: Int64) throws -> Bool {
        guard let idempotency = envelope.idempotency else { return true }
        guard let first = firstResponses[idempotency.key] else {
            firstResponses[idempotency.key] = (idempotency.requestDigest, envelope.command, outcome, truth)
            return true
        }
        if truth - first.truth >= Self.keyNanoseconds {
            // After the retention period, replaying the stored outcome and executing the request again are both
            // correct.
            if first.outcome != outcome {
                firstResponses[idempotency.key] = (idempotency.requestDigest, envelope.command, outcome, truth)
            }
            return first.outcome != outcome
        }
        // A different command can have the same digest, because the digest excludes the expected version.
        if first.command != envelope.command, try OutcomeCodec.decode(outcome) == .idempotencyMismatch { return false }
        let (earlier, later) = try (OutcomeCodec.decode(first.outcome), OutcomeCodec.decode(outcome))
        if first.digest == idempotency.requestDigest, earlier.identity != later.identity {
            recordFinding(.key, "the request under \(idempotency.key) was carried out twice: \(earlier), then \(later)")
            return true
        }
        return false
    }

    private mutating func checkRecords(_ envelope: CommandEnvelope, _ outcome: Outcome?, _ after: StoreContents) {
        guard case .writeRecords(let command) = envelope.command else { return }
        // A key's deletion by prefix is limited to its grants, which this checker does not know.
        if case .key = envelope.credential?.kind, command.steps.contains(where: \.access.selection.isPrefix) { return }
        let violation = before.records.violation(
            by: command.steps, outcome, at: envelope.timeNanoseconds, after: after.records)
        if let violation { recordFinding(.records, violation) }
    }

    private mutating func check(recallOf ids: [String], _ after: StoreContents) {
        for id in ids {
            guard let old = before.memories[id], let new = after.memories[id] else { continue }
            if let end = new.expiresAt, old.expiresAt.map({ Timestamp.isLater($0, than: end) }) ?? true {
                recordFinding(
                    .recall, "\(id) lived until \(old.expiresAt ?? "for ever"), and after a recall until \(end)")
            }
            if new.version != old.version { recordFinding(.tag, "a recall changed the version of \(id)") }
        }
    }

    private mutating func checkCollection(_ after: StoreContents, truth: Int64) {
        for (id, memory) in before.memories where after.memories[id] == nil {
            let end = memory.expiresAt.flatMap { Timestamp.parse($0) } ?? .max
            if end.subtractingSaturated(truth) > Self.toleranceNanoseconds {
                recordFinding(.life, "\(id) was collected at \(Timestamp.text(nanoseconds: truth)), its end was \(end)")
            }
        }
    }

    private mutating func check(decision command: DecideCommand, _ outcome: Outcome, _ after: StoreContents) {
        if case .voted(let votes, let quorum) = outcome, votes >= quorum {
            recordFinding(.votes, "\(command.pendingID) has \(votes) of \(quorum) votes and is not decided")
        }
        guard case .decided(let memoryID, _) = outcome, command.isApproval,
            let request = pendingRequests[command.pendingID]
        else { return }
        switch request.action {
        case .store(let store):
            guard let made = memoryID.flatMap({ after.memories[$0] }), let end = made.expiresAt,
                let asked = store.expiresAt.flatMap({ Timestamp.parse($0) }), let begin = Timestamp.parse(store.at),
                let has = Timestamp.parse(end), let now = Timestamp.parse(command.at), now >= begin
            else { return }
            if has.subtractingSaturated(now) < asked.subtractingSaturated(begin) - 1_000_000_000 {
                recordFinding(
                    .approvedLife, "\(made.id) was to live \((asked - begin) / 1_000_000_000) s from its approval on")
            }
        case .delete(let delete):
            guard let old = before.memories[delete.id], after.memories[delete.id] == nil else { return }
            if let version = delete.expectedVersion, version != old.version {
                recordFinding(.condition, "version \(old.version) of \(old.id) was deleted, \(version) was meant")
            }
            if let agent = before.policies[old.namespace]?.value["approver"]?["agent"]?.stringValue,
                agent != command.caller
            {
                recordFinding(
                    .approver, "\(command.caller) approved a deletion in \(old.namespace), where \(agent) decides")
            }
        case .promote, .update: return
        }
    }

    private mutating func check(_ commands: [StoreCommand], _ outcome: Outcome) {
        guard case .storedBatch(let outcomes) = outcome else { return }
        for (command, outcome) in zip(commands, outcomes) {
            guard case .stored = outcome, before.policies[command.namespace]?.value["write"] == "approve" else {
                continue
            }
            recordFinding(.door, "\(command.id) was stored in \(command.namespace) without approval, among others")
        }
    }

    private mutating func check(_ command: ImportCommand, _ after: StoreContents) {
        for row in command.memories.map(\.memory) {
            if let end = row.expiresAt, !Timestamp.isLater(end, than: command.at) { continue }
            let found = after.memories.values.first { $0.title == row.title && $0.namespace == row.namespace }
            if let end = found?.expiresAt, !Timestamp.isLater(end, than: command.at) {
                recordFinding(.importedLife, "'\(row.title)' was imported at \(command.at) and ended \(end)")
            }
        }
    }

    /// Checks that a command that does not target a policy leaves all policies unchanged.
    private mutating func checkPolicies(_ command: Command, _ after: StoreContents) {
        var written: [StoreCommand] = []
        switch command {
        case .touch, .collect, .forget: break
        case .store(let store): written = [store]
        case .storeBatch(let stores): written = stores
        case .governed(let governed):
            guard case .store(let store) = governed.action else { return }
            written = [store]
        default: return
        }
        guard !written.contains(where: { $0.metadata.contains("governance") }) else { return }
        for (namespace, policy) in before.policies where after.policies[namespace]?.text != policy.text {
            recordFinding(
                .policy, "the policy of \(namespace) is gone, and nobody ended it: \(command)".prefix(300).description)
        }
    }
}

extension Int64 {
    /// Subtracts without overflow, because an expiry can be `Int64.max`.
    fileprivate func subtractingSaturated(_ other: Int64) -> Int64 {
        let (difference, overflow) = subtractingReportingOverflow(other)
        return overflow ? (self < other ? .min : .max) : difference
    }
}

extension Outcome {
    /// The outcome without the texts that a purge or an erasure removes from stored outcomes. Ids, versions and counts
    /// stay, and they differ if a request is carried out again.
    fileprivate var identity: String {
        switch self {
        case .updated(let memory): "updated \(memory.id) \(memory.version)"
        case .versionConflict(let memory): "conflict \(memory.id) \(memory.version)"
        case .titleTaken(_, _, let owner): "title taken \(owner)"
        case .entity(let id, let created, _): "entity \(id) \(created)"
        case .refused(.notExecuted, _): "not executed"
        case .merged(let report): "merged \([report.created, report.replaced, report.unchanged, report.skipped])"
        default: "\(self)"
        }
    }
}
