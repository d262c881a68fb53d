/// Apply keeps these limits where the proposer cannot know the result.
enum ApplyLimits {
    /// The same as the API's.
    static let metadataBytesMax = 65_536
    /// What a command may carry: a union of tags beyond it could not be written again.
    static let tagsMax = CommandLimits.tagsMax
    /// The same as the API's, and the bound of a union from feature level 4 on.
    static let memoryTagsMax = 50
    /// One entity has at most this many aliases, however often it is registered.
    static let aliasesMax = 2 * CommandLimits.aliasesMax
    /// Lines of the report of one import.
    static let importErrorsMax = 1_000
    /// Each store looks at all of them.
    static let subscriptions = SharedLimit(capacity: 2_000)
    /// Below feature level 8, where one agent can take them all.
    static let legacySubscriptionsMax: Int64 = 1_000
    /// Deliveries waiting at most.
    static let deliveriesMax: Int64 = 10_000
}
