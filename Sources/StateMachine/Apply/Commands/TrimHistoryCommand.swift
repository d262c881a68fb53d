/// Removes some of the history that is older than its retention, measured by the agreed cluster time or the
/// entry's, whichever is earlier. The leader proposes it regularly, so that a store without writes forgets too. It also
/// removes the subscriptions of expired keys.
public struct TrimHistoryCommand: CommandDefinition {
    static let number: UInt8 = 61
    static let featureLevel = FeatureLevel.history

    public init() {}

    package func write(to writer: inout ByteWriter) {}
    package init(from reader: inout ByteReader) {}

    /// - Returns: the number of rows that were removed. More may remain unless it is 0.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        // History moves with its subtree, so it stays as it is while a move has frozen or hidden rows.
        guard context.fleet?.isMoving != true else { return .counted(0) }
        let limit = context.meta.has(.removalsUseOwnTime) ? context.entry.time : .max
        let subscriptions = try context.removeSubscriptions(ofKeysEndedBy: context.entry.time)
        return .counted(try subscriptions + context.trimExpiredHistory(dueBy: limit))
    }
}
