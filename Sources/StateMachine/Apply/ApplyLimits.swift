/// Limits that apply enforces because the proposer cannot know the result of a command in advance.
package enum ApplyLimits {
    /// The same limit that the API enforces.
    static let metadataBytesMax = 65_536
    /// The decoder's limit on tags. A merged tag list that exceeded it could not be encoded in a command again.
    static let tagsMax = CommandLimits.tagsMax
    /// The API's limit on tags. From feature level 4 on, it also limits merged tag lists.
    static let memoryTagsMax = 50
    /// One entity has at most this many aliases, however often it is registered.
    static let aliasesMax = 2 * CommandLimits.aliasesMax
    /// The maximum number of lines in each list of an import report.
    static let importErrorsMax = 1_000
    /// Subscriptions are limited because every stored memory is matched against all of them.
    package static let subscriptions = SharedLimit(capacity: 2_000)
    /// The subscription limit below feature level 8, where a single agent can use all of it.
    static let legacySubscriptionsMax: Int64 = 1_000
    /// The maximum number of webhook deliveries waiting in the `deliveries` table, which only feature level 2 fills.
    /// Further events count as failed.
    static let deliveriesMax: Int64 = 10_000
}
