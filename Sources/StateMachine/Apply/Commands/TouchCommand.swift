/// Records that memories were recalled: it updates access counts, extends TTLs, and may promote a memory or raise its
/// priority. It never writes the full-text index. From feature level 8 on, its envelope carries the caller and
/// credential of the recall.
public struct TouchCommand: CommandDefinition {
    static let number: UInt8 = 5
    static let featureLevel = FeatureLevel.initial

    /// The recalled ids in rank order. An id occurs once for each time that it was recalled.
    public var ids: [String]
    public var at: String
    /// `at` in nanoseconds since 1970, from which the new expiries are computed.
    public var atNanoseconds: Int64
    public var shortStepSeconds: Int64
    public var midStepSeconds: Int64
    public init(ids: [String], at: String, atNanoseconds: Int64, shortStepSeconds: Int64, midStepSeconds: Int64) {
        self.ids = ids
        self.at = at
        self.atNanoseconds = atNanoseconds
        self.shortStepSeconds = shortStepSeconds
        self.midStepSeconds = midStepSeconds
    }

    package func write(to writer: inout ByteWriter) {
        writer.texts(ids)
        writer.text(at)
        writer.signed(atNanoseconds)
        writer.signed(shortStepSeconds)
        writer.signed(midStepSeconds)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        ids = try reader.texts("ids", countMax: CommandLimits.touchMax, bytesMax: CommandLimits.textBytesMax)
        at = try reader.text("at")
        atNanoseconds = try reader.signed("at in nanoseconds")
        shortStepSeconds = try reader.signed("short step")
        midStepSeconds = try reader.signed("mid step")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.touch(self) }
}

extension ApplyContext {
    /// Ids without a row are skipped: they were deleted after the recall.
    func touch(_ command: TouchCommand) throws(StoreError) -> Outcome {
        let shortExpiry = Timestamp.text(
            nanoseconds: Timestamp.adding(seconds: max(0, command.shortStepSeconds), to: command.atNanoseconds))
        let midExpiry = Timestamp.text(
            nanoseconds: Timestamp.adding(seconds: max(0, command.midStepSeconds), to: command.atNanoseconds))
        var count = 0
        for id in command.ids {
            guard let before = try touchable(id: id), try mayChange(memoryWithID: id) else { continue }
            func touched(mayPromote: Bool) -> (row: TouchedColumns, promotedOrRaised: Bool) {
                TouchRule.touched(
                    before.columns, at: command.at, shortExpiry: shortExpiry, midExpiry: midExpiry, index: index,
                    hasLevel3Rules: meta.has(.changeStream), mayPromote: mayPromote, mayPin: !meta.has(.recallNeverPins)
                )
            }
            var (after, promotedOrRaised) = touched(mayPromote: true)
            let memory = promotedOrRaised ? try memory(row: before.row)?.memory : nil
            if let memory, try !mayPromoteByRecall(memory) { (after, promotedOrRaised) = touched(mayPromote: false) }
            let old = before.columns
            if !after.expiresAt.hasSameBytes(as: old.expiresAt), try hasExplicitExpiry(id: id, expiry: old.expiresAt) {
                after.tier = old.tier
                after.expiresAt = old.expiresAt
                after.updatedAt = old.updatedAt
            }
            if let memory, after.tier != old.tier { try recordPromotion(of: memory, &after) }
            if meta.has(.externalVectors), after.tier == old.tier, concernsFeed(after, over: old) {
                try record(.recalled, id: id)
            }
            if promotedOrRaised || !after.expiresAt.hasSameBytes(as: old.expiresAt) {
                try write(after, row: before.row, whole: promotedOrRaised)
                try removeAccess(row: before.row, in: before.namespace)
                touchTargets[id]?.columns = after
                changes.append(.touched(row: before.row, after, confidence: before.confidence))
            } else {
                touchTargets.setAccessCount(after.accessCount, of: id)
                try writeAccess(count: after.accessCount, at: command.at, row: before.row, in: before.namespace)
                let access = CountedAccess(
                    count: after.accessCount, time: command.at, priority: after.priority, confidence: before.confidence)
                changes.append(.accessed(row: before.row, access))
            }
            written.add(namespace: before.namespace)
            digest.memoryTouched(row: before.row, after)
            count += 1
        }
        return .touched(count: count)
    }

    /// A recall raises tier and priority only if its caller could promote the memory without approval.
    private func mayPromoteByRecall(_ memory: Memory) throws(StoreError) -> Bool {
        guard meta.has(.mergeAndAuthFixes) else { return true }
        // A recall served below feature level 8 gives its touch no credential, so the caller's permissions are unknown.
        if entry.auth.credential == nil, keys.mode == .required { return false }
        guard needsAuthorization else { return true }
        return try evaluate(effect: .promote, on: memory, by: callerName) == .allow
    }

    /// Whether a touch raises the priority, or extends a TTL that may already have ended by some node's clock.
    private func concernsFeed(_ after: TouchedColumns, over before: TouchedColumns) -> Bool {
        if after.priority != before.priority { return true }
        guard !after.expiresAt.hasSameBytes(as: before.expiresAt), let end = before.expiresAt.flatMap(Timestamp.parse)
        else { return false }
        return end <= Timestamp.adding(seconds: TouchRule.clockToleranceSeconds, to: max(logTime, entry.time))
    }

    /// Records a promotion in the change stream. It is the only effect of a touch that federation peers are notified
    /// of.
    private func recordPromotion(of memory: Memory, _ after: inout TouchedColumns) throws(StoreError) {
        guard changeCounters != nil else { return }
        after.updatedAt = later(after.updatedAt, than: memory.updatedAt)
        let detail = meta.has(.history) ? Change.promotedByRecall : nil
        try record(.stored, id: memory.id, other: memory.namespace, detail: detail, before: memory, subject: memory)
    }

    private func touchable(id: String) throws(StoreError) -> TouchTarget? {
        if let known = touchTargets[id] { return known }
        let statement = statements.touchedByID
        defer { statement.reset() }
        try statement.bind(1, id)
        guard try statement.step() else { return nil }
        let columns = TouchedColumns(
            tier: Tier(rawValue: UInt8(truncatingIfNeeded: statement.int64(1))) ?? .mid,
            priority: statement.int64(2), accessCount: statement.int64(3),
            version: UInt64(bitPattern: statement.int64(4)), updatedAt: statement.text(5), lastAccessedAt: "",
            expiresAt: statement.optionalText(6))
        let target = TouchTarget(
            row: statement.int64(0), columns: columns, confidence: statement.double(7), namespace: statement.text(8))
        touchTargets[id] = target
        return target
    }

    private func write(_ columns: TouchedColumns, row: Int64, whole: Bool) throws(StoreError) {
        let statement = whole ? statements.updatePromoted : statements.updateTouched
        try statement.bind(1, row)
        try statement.bind(2, columns.accessCount)
        try statement.bind(3, columns.lastAccessedAt)
        try statement.bind(4, columns.expiresAt)
        if whole {
            try statement.bind(5, Int64(columns.tier.rawValue))
            try statement.bind(6, columns.priority)
            try statement.bind(7, columns.updatedAt)
            try statement.bind(8, Int64(bitPattern: columns.version))
        }
        try statement.run()
    }
}

/// The columns that a touch may change.
package struct TouchedColumns: Hashable {
    package var tier: Tier
    package var priority: Int64
    package var accessCount: Int64
    package var version: UInt64
    package var updatedAt: String
    var lastAccessedAt: String
    package var expiresAt: String?

    package func copy(to memory: inout Memory) {
        memory.tier = tier
        memory.priority = Int(priority)
        memory.accessCount = Int(accessCount)
        memory.version = version
        memory.updatedAt = updatedAt
        memory.lastAccessedAt = lastAccessedAt
        memory.expiresAt = expiresAt
    }
}

/// Computes the effect of a recall on one row (access count, TTL extension, promotion, priority), without database
/// access.
package enum TouchRule {
    static let accessCountMax: Int64 = 1_000_000
    static let promotionAccessCount: Int64 = 5
    static let priorityBumpEvery: Int64 = 10
    /// The greatest difference between clocks, and the longest delay of a commit, that the feed tolerates when it
    /// reports an expiry.
    package static let clockToleranceSeconds: Int64 = 60

    /// - Parameters:
    ///   - row: the row before the recall. Its `lastAccessedAt` is ignored.
    ///   - shortExpiry: the new expiry of a short-tier memory. Below feature level 3 it replaces even a later expiry.
    ///   - midExpiry: the new expiry of a mid-tier memory.
    ///   - hasLevel3Rules: a recall never shortens a TTL, and a promotion does not change the version.
    /// - Returns: the updated row, and whether its tier or priority changed.
    static func touched(
        _ row: TouchedColumns, at: String, shortExpiry: String, midExpiry: String, index: UInt64,
        hasLevel3Rules: Bool = false, mayPromote: Bool = true, mayPin: Bool = true
    ) -> (row: TouchedColumns, promotedOrRaised: Bool) {
        var after = row
        var changed = false
        after.accessCount = min(row.accessCount + 1, accessCountMax)
        after.lastAccessedAt = at
        if let expiry = row.expiresAt {
            let next = row.tier == .short ? shortExpiry : row.tier == .mid ? midExpiry : expiry
            after.expiresAt = hasLevel3Rules ? Timestamp.latest(next, expiry) : next
        }
        guard mayPromote else { return (after, false) }
        if after.tier == .mid && after.accessCount >= promotionAccessCount {
            after.tier = .long
            after.expiresAt = nil
            after.updatedAt = at
            if !hasLevel3Rules { after.version = index }
            changed = true
        }
        let priorityMax = RememberCommand.pinnedPriority - (mayPin ? 0 : 1)
        if after.accessCount % priorityBumpEvery == 0 && after.priority < priorityMax {
            after.priority += 1
            changed = true
        }
        return (after, changed)
    }
}
