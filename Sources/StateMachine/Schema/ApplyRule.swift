/// Names each rule of apply from feature level 14 on, so that a check such as `meta.has(.recallNeverPins)` says what it
/// guards. A released rule keeps its step.
typealias ApplyRule = SchemaStep

extension ApplyRule {
    /// Recalls raise a priority only to one below that of a pin.
    static let recallNeverPins = facts
    /// A recall that only counts an access writes to `accesses`, not to the memory's row. See `AccessCounts`.
    package static let accessesAreSeparate = facts
    /// A text without metadata and tags is not the same fact as that text with them.
    static let detailsSeparateFacts = facts
    /// A correction adds details only to a memory that its writer has just remembered.
    static let correctionReusesOwnText = facts
    /// Only a memory's sole writer shortens its lifetime by repeating its text.
    static let onlyWriterShortensLifetime = facts
    /// A superseded memory that gets a new text supersedes its successor.
    static let newTextIsCurrent = facts
    /// Among several successors the newest link wins, also if it leads through an archived memory.
    static let newestLinkWinsThroughArchive = facts
    /// A revert takes back the `supersedes` links that the later writes of its memory made.
    static let revertTakesBackLinks = facts
    /// A revert never puts a text into another namespace than the one that had it.
    static let revertNeedsOwnNamespace = facts
    /// The purge of a live memory's earlier text is marked, so that watchers do not take it for a removal.
    static let purgeMarksEarlierText = facts
    /// A restore that a v0.6.3 node processes late does not replace a text that was edited and archived meanwhile.
    static let lateRestoreKeepsArchivedEdit = facts
    /// The history keeps an archived version that a peer's newer row replaces.
    static let historyKeepsReplacedArchive = facts
    /// A Mneme store's change of a standard is ignored if a later one is known. See `StandardTimes.swift`.
    package static let laterStandardWins = facts

    /// A different text that a peer wrote under a deleted id is kept. See `DeletedTexts.swift`.
    static let laterTextSurvivesDeletion = mergeFixes
    /// A merged id that only a push by v0.6.3 has named does not become live until a peer sends it again.
    static let pushedIDNeedsConfirmation = mergeFixes
    /// A waiting rename does not bring the text of its title's holder, even if a restore has given that a new time.
    static let restoredCopyIsNoEdit = mergeFixes
    /// An import ends a link that is still valid here.
    static let importEndsLink = mergeFixes
    /// An import does not merge two ids whose titles differ in Unicode composition.
    static let importKeepsTitlesApart = mergeFixes
    /// An update of a mined note's title also removes the title that its metadata has.
    static let titleReplacesMinedTitle = mergeFixes

    /// The vectors that a command carries for a text are stored as its passages.
    static let attachedVectorsArePassages = portableJSON

    /// The store notes when a purge or an erasure leaves the audit log. See `TrimmedRemovals`.
    package static let notesTrimmedRemovals = removals
    /// Erasures and purges hold against other Mneme stores. See `HeldRemoval`.
    package static let removalsHold = removals
    /// An import with the option `replacesRank` can lower priority and confidence.
    static let importSetsRank = removals

    /// The time of a `TrimHistoryCommand` or `CollectRecordsCommand` may lag. It says what is due, and dates no change.
    package static let removalsUseOwnTime = trustedTime
    /// The subscriptions of an expired key stay until a `TrimHistoryCommand` removes them.
    static let expirySuspendsWebhooks = trustedTime
    /// An import stores no erased id.
    static let importKeepsErasures = trustedTime
    /// A text that a Mneme store replaces without having known it goes to the archive. See `EarlierVersions`.
    static let concurrentEditIsArchived = trustedTime
    /// A correction also supersedes the copies of its text from other occasions. See `FactCopies.swift`.
    static let correctionReachesCopies = trustedTime
    /// An update keeps the mark of a derived title. See `DerivedTitles.swift`.
    static let updateKeepsTitleMark = trustedTime
    /// The change stream shows when a write or a revert gives a `supersedes` link another date.
    static let linkDatesAreRecorded = trustedTime
    /// An import does not make a corrected text current.
    static let importKeepsCorrections = trustedTime
    /// An imported row lowers only the rank of the memory with its id.
    static let importLowersOwnRank = trustedTime
    /// The links that a store makes by itself count as the importer's own.
    static let importTakesStoreLinks = trustedTime
    /// `admin` in a subtree may erase there.
    static let subtreeAdminErases = trustedTime
    /// A revert to a text that had displaced a correction displaces it again.
    static let revertRestoresLinks = trustedTime
    /// Removing the current memory of a cycle makes the text before it current, not the oldest one.
    static let currentTextGetsNoBypass = trustedTime
    /// The promotion of a memory that has expired brings it back, and so needs the policy's `write` too.
    static let promotingExpiredIsWrite = trustedTime
    /// The index `changes_agent` exists.
    package static let changesAreIndexedByAgent = trustedTime
    /// The list of erasures has a hash of an erased space of records.
    static let erasedSpacesAreListed = trustedTime
    /// A text can have `Passages.vectorsMax` vectors.
    package static let everyPassageHasVector = trustedTime
}
