// The decision table that recovery applies where a segment's valid records end. Each row is one rule, and the first
// matching row wins. A test checks that every combination of observations matches a row.
//
// The table distinguishes torn writes from corruption. Damage counts as torn only if an interrupted write by this
// program could have caused it (Protocol-Aware Recovery, FAST'18, §3.3). A wrong "torn" drops an acknowledged entry,
// while a wrong "corrupt" only requires manual recovery.

/// The scan's findings at the offset where a segment's valid records end.
struct RecoveryObservations: Hashable, Sendable {
    /// No segment follows this one.
    var isLastSegment: Bool
    /// Everything from the first invalid record to the end of the file is zero.
    var isZeroToEnd: Bool
    /// Valid records of an incomplete batch precede the first invalid record.
    var hasOpenBatch: Bool
    /// A valid record of a later batch follows the first invalid record.
    var hasLaterBatch: Bool
    /// The state machine has applied an index at or beyond the first one that is missing here.
    var isBelowKnownDurable: Bool
    /// Nonzero bytes extend further than the maximum batch size.
    var exceedsBatch: Bool
    /// A whole sector overlapping the first invalid record is still zero, as it was before the batch.
    var hasUnwrittenSector: Bool
    /// The first invalid record lacks the nonzero byte that ends every record (`RecordHeader.endMark`), and only zeros
    /// follow.
    var isCutShort: Bool
    /// The record's checksums are valid but its content is not.
    var hasInvalidContent: Bool
}

enum RecoveryDecision: Hashable, Sendable {
    /// The segment ends here. Continue with the next one.
    case nextSegment
    /// The log ends here and nothing is missing.
    case clean
    /// The log ends before the state machine's applied index. That is valid only if a snapshot was installed and the
    /// log reset was not yet written, which the node checks.
    case endsBeforeState
    /// The last batch was interrupted. Drop the whole batch, zero its region and continue.
    case torn
    /// Refuse to start and change nothing.
    case corrupt(String)
}

struct RecoveryRow: Sendable {
    var isLastSegment: Bool?
    var isZeroToEnd: Bool?
    var hasOpenBatch: Bool?
    var hasLaterBatch: Bool?
    var isBelowKnownDurable: Bool?
    var exceedsBatch: Bool?
    var hasUnwrittenSector: Bool?
    var isCutShort: Bool?
    var hasInvalidContent: Bool?
    var decision: RecoveryDecision

    func matches(_ observed: RecoveryObservations) -> Bool {
        func agrees(_ wanted: Bool?, _ seen: Bool) -> Bool { wanted == nil || wanted == seen }
        return agrees(isLastSegment, observed.isLastSegment) && agrees(isZeroToEnd, observed.isZeroToEnd)
            && agrees(hasOpenBatch, observed.hasOpenBatch) && agrees(hasLaterBatch, observed.hasLaterBatch)
            && agrees(isBelowKnownDurable, observed.isBelowKnownDurable) && agrees(exceedsBatch, observed.exceedsBatch)
            && agrees(hasUnwrittenSector, observed.hasUnwrittenSector) && agrees(isCutShort, observed.isCutShort)
            && agrees(hasInvalidContent, observed.hasInvalidContent)
    }
}

enum RecoveryTable {
    static let rows: [RecoveryRow] = [
        // 1. Valid checksums mean that the invalid content was written that way, so it is not an interrupted write.
        RecoveryRow(hasInvalidContent: true, decision: .corrupt("a record has valid checksums but invalid content")),
        // 2. The writer moves to a new segment when the next batch does not fit, leaving records followed by zeros.
        RecoveryRow(isLastSegment: false, isZeroToEnd: true, hasOpenBatch: false, decision: .nextSegment),
        // 3. A segment is started only after the previous one is fully synced, so only the last segment can be torn.
        RecoveryRow(
            isLastSegment: false, decision: .corrupt("a later segment exists, so this one was completely durable")),
        // 4. A batch is started only after the previous one is synced, so everything before a later batch was durable.
        RecoveryRow(
            hasLaterBatch: true, decision: .corrupt("a later valid write follows, so this one was completely durable")),
        // 5. The log ends cleanly but the state machine is ahead of it. An interrupted reset after a snapshot looks
        //    like this, and the log itself is not damaged.
        RecoveryRow(isZeroToEnd: true, hasOpenBatch: false, isBelowKnownDurable: true, decision: .endsBeforeState),
        // 6. The normal end of the log.
        RecoveryRow(isZeroToEnd: true, hasOpenBatch: false, decision: .clean),
        // 7. Entries are applied only once they are durable: the damaged batch cannot have been in flight.
        RecoveryRow(
            isBelowKnownDurable: true,
            decision: .corrupt("the state machine has applied the entries that belong here, so they were durable")),
        // 8. Only one write of bounded size is in flight, so it cannot explain damage beyond it (bug 63 in
        //    Tests/bug-catalogue.md).
        RecoveryRow(
            exceedsBatch: true, decision: .corrupt("the damage is too large to be caused by one interrupted write")),
        // 9. Sectors are written whole or not at all, and unwritten ones are zero, so this is a torn write (bug 62).
        RecoveryRow(hasUnwrittenSector: true, decision: .torn),
        // 10. Only a prefix of the write reached the file (a quota, a full disk, or a kill between two calls). A
        //     flipped bit cannot look like this, because the record's end mark would still be present.
        RecoveryRow(isCutShort: true, decision: .torn),
        // 11. The damage is ambiguous, such as a flipped bit in the last batch, which may have been acknowledged.
        RecoveryRow(decision: .corrupt("the damage does not look like an interrupted write")),
    ]

    static func decide(_ observed: RecoveryObservations) -> RecoveryDecision {
        for row in rows where row.matches(observed) { return row.decision }
        // Unreachable, because the last row matches everything. Refusing is the safe default.
        return .corrupt("no recovery rule applies")
    }
}
