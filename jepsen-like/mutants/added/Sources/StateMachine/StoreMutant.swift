/// A deliberate bug in the store. Mutants are enabled one at a time to prove that clients and checkers detect them.
///
/// Behaviour does not change while no mutant is selected. Bugs that need more than skipping a line are implemented in
/// `StoreFaults.swift`. The numbering is shared with the consensus core's `Mutant`, which is not visible from this
/// module.

public struct StoreMutant: Sendable, CustomStringConvertible {
    public let number: Int
    public let name: String
    /// A description of the bug.
    public let fault: String

    /// The mutant's id, such as "M27".
    public var label: String { "M\(number)" }
    public var description: String { "\(label) \(name)" }

    /// The number of the enabled mutant, or zero for the control run. Set once, before the store is opened, and never
    /// written again.
    nonisolated(unsafe) public static var chosen = 0

    public static let all: [StoreMutant] = [
        StoreMutant(number: 27, name: "snapshotLosesSessions", fault: "a snapshot omits the sessions"),
        StoreMutant(
            number: 28, name: "sessionsIgnoreClient",
            fault: """
                only the part of an idempotency key after the last hyphen is used, so the client prefix is ignored
                """),
        StoreMutant(
            number: 29, name: "publishesUnsyncedSnapshot",
            fault: "CURRENT points to an installed snapshot before it is durable"),
        StoreMutant(
            number: 31, name: "reappliesAfterInstall",
            fault: "a node that has installed a snapshot applies its last write again after a restart"),
        StoreMutant(
            number: 32, name: "adoptsUninstalledSnapshot",
            fault: "a snapshot's log position is adopted before its content is installed"),
        StoreMutant(number: 34, name: "appliesTwice", fault: "a restart applies the last write again"),
        StoreMutant(
            number: 41, name: "checkpointsUnsynced", fault: "a checkpoint is reported, and nothing was made durable"),
        StoreMutant(
            number: 42, name: "forgetsVectorsOfInstall",
            fault: """
                vectors from an installed snapshot are never loaded into memory, and their absence is not detected
                """),
        StoreMutant(
            number: 43, name: "filtersAfterCut",
            fault: "recall and search apply the limit before the namespace and tag filters"),
        StoreMutant(
            number: 45, name: "executesDecidedAgain", fault: "approving an approved action executes it again"),
        StoreMutant(
            number: 47, name: "passesOverNewCommands",
            fault: "commands of feature level 2 change nothing, as in a build that does not know them"),
        StoreMutant(
            number: 62, name: "collectsByOneClock",
            fault: "the leader garbage-collects and purges by its own clock"),
        StoreMutant(
            number: 63, name: "oneClockMovesTime",
            fault: "the clock of one node moves the store's time, and with it the age of idempotency keys"),
        StoreMutant(
            number: 64, name: "recallShortens",
            fault: "a recall sets the expiry even if that makes it earlier"),
        StoreMutant(
            number: 67, name: "agesWhileWaiting",
            fault: "the TTL of a memory that needs approval starts at the request, not at the approval"),
        StoreMutant(
            number: 68, name: "deletesAnyVersion",
            fault: "an approved deletion deletes the current version, not the requested one"),
        StoreMutant(
            number: 69, name: "asksFormerNamespace",
            fault: "approvers are taken from the namespace that the memory was in when the action was requested"),
        StoreMutant(
            number: 70, name: "policyAges",
            fault: "a policy expires with the memory that holds it"),
        StoreMutant(
            number: 71, name: "passesByPolicies",
            fault: "bulk stores and moves bypass policies"),
        StoreMutant(
            number: 72, name: "importInheritsEnd",
            fault: "an import over an expired memory inherits its expiry"),
        StoreMutant(
            number: 73, name: "keepsOldQuorum",
            fault: "an action stays pending although it has enough votes after the quorum was lowered"),
        StoreMutant(
            number: 74, name: "recallChangesVersion",
            fault: "the recall that promotes a memory changes its version"),
        StoreMutant(
            number: 75, name: "readsReplacedRows",
            fault: "connections that were idle during a snapshot installation keep reading the old database"),
        StoreMutant(
            number: 76, name: "storingDropsPolicy",
            fault: "storing the text of a standard again drops the policy in it"),
        StoreMutant(
            number: 80, name: "forgetsByAnyWord",
            fault: "a forget pattern matches memories that contain any of its words, not all"),
        StoreMutant(
            number: 81, name: "purgesEveryNamespace",
            fault: "a purge ignores its namespace filter"),
        StoreMutant(
            number: 82, name: "takesFormerIDForPrefix",
            fault: "the id of a deleted memory is treated as a prefix of a longer id"),
        StoreMutant(
            number: 83, name: "forgetsSetLives",
            fault: "an explicit expiry is treated as a default one"),
        StoreMutant(
            number: 84, name: "summaryTakesLastScope",
            fault: "a summary has the scope of its last source"),
        StoreMutant(
            number: 85, name: "listsIgnorePosition",
            fault: "lists show what is not visible from as_agent"),
        StoreMutant(
            number: 86, name: "overwritesOthers",
            fault: "overwriting another author's memory does not require delete permission"),
        StoreMutant(
            number: 87, name: "sharesKeys",
            fault: "all callers share their idempotency keys"),
        StoreMutant(
            number: 88, name: "anybodyChangesPolicies",
            fault: "a caller that a policy denies can remove that policy"),
        StoreMutant(
            number: 89, name: "archiveLosesLinks",
            fault: "links do not come back from the archive"),
        StoreMutant(
            number: 90, name: "unlinksEveryRelation",
            fault: "deleting one relation deletes all"),
        StoreMutant(
            number: 91, name: "messagesOverwrite",
            fault: "a message replaces an earlier one of its title"),
        StoreMutant(number: 100, name: "appliesEndedKeys", fault: "apply accepts a write whose key is no longer valid"),
        StoreMutant(number: 101, name: "readsWithEndedKeys", fault: "a read is authorized only before its barrier"),
        StoreMutant(number: 102, name: "forgetsRevocations", fault: "a revocation is kept in memory alone"),
        StoreMutant(number: 103, name: "refusesNewKeys", fault: "a node refuses an unknown key without catching up"),
        StoreMutant(number: 104, name: "grantsByPrefix", fault: "a subtree grant matches by plain string prefix"),
        StoreMutant(number: 105, name: "linksIgnoreKeys", fault: "links lead to memories that a key may not read"),
        StoreMutant(number: 106, name: "staysAttested", fault: "a memory stays attested when its text changes"),
        StoreMutant(number: 107, name: "believesSignatures", fault: "any signature of a registered agent is accepted"),
        StoreMutant(
            number: 110, name: "readsMissOpenTransaction",
            fault: "a read does not wait for acknowledged writes to be committed"),
        StoreMutant(
            number: 111, name: "checkpointsOpenEntries", fault: "a checkpoint claims entries that it does not contain"),
        StoreMutant(number: 112, name: "dropsAnsweredEntries", fault: "a rollback discards acknowledged entries"),
        StoreMutant(number: 113, name: "recallKeepsDroppedVectors", fault: "removed passages stay in memory"),
        StoreMutant(
            number: 114, name: "recallMissesPassages", fault: "new passages are stored but not loaded into memory"),
        StoreMutant(number: 115, name: "forgetsModelChoice", fault: "the next model is kept in memory alone"),
        StoreMutant(
            number: 116, name: "recallMissesMove", fault: "an uncommitted move counts only for its new namespace"),
        StoreMutant(
            number: 117, name: "recallMissesTouch", fault: "an uncommitted touch counts for no namespace"),
        StoreMutant(
            number: 118, name: "recallMissesDescendants", fault: "a recall of a subtree commits only for its root"),
        StoreMutant(
            number: 119, name: "recallMissesWords", fault: "word counts omit the open transaction"),
        StoreMutant(number: 195, name: "keepsStaleImage", fault: "an image keeps the earlier state of a written row"),
        StoreMutant(
            number: 120, name: "resumesAfterEntry",
            fault: "a watch that resumes within a log entry skips the rest of that entry"),
        StoreMutant(
            number: 121, name: "progressOvertakesChanges",
            fault: "a watcher skips to the newest change although it has not read the earlier ones"),
        StoreMutant(
            number: 122, name: "listPositionLags",
            fault: "the position of a list is one entry before the state that it shows"),
        StoreMutant(
            number: 123, name: "watchesWithoutBarrier",
            fault: "a node that is behind takes a valid position for one from the future"),
        StoreMutant(
            number: 124, name: "guardIgnoresToken",
            fault: "a guarded write needs only that somebody holds the lease"),
        StoreMutant(
            number: 125, name: "releaseIgnoresToken",
            fault: "a release with an old token ends the lease of the next holder"),
        StoreMutant(
            number: 126, name: "renewalKeepsAge",
            fault: "a renewal is acknowledged, but the time to live does not restart"),
        StoreMutant(
            number: 127, name: "tokensFollowClock",
            fault: "a token is the time of its grant, even if an earlier token was greater"),
        StoreMutant(
            number: 128, name: "pagesSkipVersion",
            fault: "each further page of a history omits its first version"),
        StoreMutant(
            number: 129, name: "revivesLastText",
            fault: "a revert of a deleted memory brings back its last text, not the requested one"),
        StoreMutant(
            number: 130, name: "versionsNameAuthor",
            fault: "every version names the first author instead of its writer"),
        StoreMutant(
            number: 131, name: "erasureKeepsOutcomes",
            fault: "an erasure leaves the text in stored idempotency outcomes"),
        StoreMutant(
            number: 132, name: "erasureKeepsLog",
            fault: "an erasure is complete while the log still has the text"),
        StoreMutant(
            number: 133, name: "erasureNeedsMajority",
            fault: "an erasure is complete when a majority of the nodes has finished"),
        StoreMutant(
            number: 134, name: "keepsHalfOfWrite",
            fault: "a write to records that a condition refuses keeps its earlier steps"),
        StoreMutant(
            number: 135, name: "recordConditionIgnoresVersion",
            fault: "if_version holds for any version of an existing record"),
        StoreMutant(number: 136, name: "tearsRecordReads", fault: "each read of a request sees its own state"),
        StoreMutant(
            number: 137, name: "searchMissesNewText",
            fault: "a connection searches the unindexed texts that it first saw, and none that were written since"),
        StoreMutant(
            number: 138, name: "searchFindsUnindexedOldText",
            fault: "a text that was replaced or deleted before it was indexed is still found"),
        StoreMutant(
            number: 139, name: "searchFindsIndexedOldText",
            fault: "an indexed text that was replaced or deleted is found until the index is next written"),
        StoreMutant(number: 142, name: "feedMissesGap", fault: "the feed continues after changes that were trimmed"),
        StoreMutant(
            number: 144, name: "feedKeepsMovedMemory",
            fault: "the feed does not report a memory that has moved out of the key's reach"),
        StoreMutant(number: 145, name: "feedIgnoresGrants", fault: "a position stays valid when the grants change"),
        StoreMutant(number: 150, name: "checksOwnerAtDoorOnly", fault: "apply does not check who owns a namespace"),
        StoreMutant(number: 151, name: "activatesBeforeRelease", fault: "a sealed target serves the subtree at once"),
        StoreMutant(number: 152, name: "releasesAfterAbort", fault: "a source releases a move that it has aborted"),
        StoreMutant(number: 153, name: "dropsSealedCopy", fault: "a sealed target gives up before its source has"),
        StoreMutant(number: 154, name: "takesPagesAfterSeal", fault: "a sealed target takes a late page"),
        StoreMutant(number: 155, name: "ignoresPageCount", fault: "a target does not count its pages"),
        StoreMutant(number: 156, name: "revivesAbortedMove", fault: "a late join begins an aborted move again"),
        StoreMutant(number: 157, name: "leavesOutcomesBehind", fault: "kept outcomes do not move"),
        StoreMutant(number: 158, name: "keepsFrozenRefusal", fault: "a refusal during a move is kept for retries"),
        StoreMutant(number: 159, name: "restartsVersions", fault: "a target numbers versions by its own log"),
        StoreMutant(number: 160, name: "ignoresEpochs", fault: "a gathered read does not compare epochs"),
        StoreMutant(number: 161, name: "forwardsAllRights", fault: "a forwarded caller loses its grants"),
        StoreMutant(number: 162, name: "hidesDepartures", fault: "the feed omits memories that have moved away"),
        StoreMutant(number: 163, name: "forgetsTable", fault: "explicit expiries do not move"),
        StoreMutant(number: 164, name: "collectsStagedRows", fault: "a target garbage-collects its hidden copies"),
        StoreMutant(
            number: 165, name: "reportsDeparturesAsDeletions", fault: "watchers hear that moved memories were deleted"),
        StoreMutant(number: 166, name: "leavesEventsBehind", fault: "a subscription moves before its events are sent"),
        StoreMutant(number: 167, name: "hidesPendingShards", fault: "a revocation is 200 although a shard lacks it"),
        StoreMutant(number: 168, name: "trustsIndex", fault: "a recall that the index has narrowed ignores the grants"),
        StoreMutant(number: 169, name: "locatesOnAllShards", fault: "a request by id waits for every shard"),
        StoreMutant(number: 170, name: "keepsAbortedCopy", fault: "a target keeps the memories of an aborted move"),
        StoreMutant(
            number: 193, name: "trustsOldTime",
            fault: "a time is trusted once the clock has passed it by one interval, as in release 0.7.0"),
        StoreMutant(
            number: 194, name: "needsOneLongRun",
            fault: "only a run of a whole interval trusts a gap, as in release 0.6.0"),
    ]
}

extension StoreMutant {
    package static var snapshotLosesSessions: Bool { chosen == 27 }
    package static var sessionsIgnoreClient: Bool { chosen == 28 }
    package static var publishesUnsyncedSnapshot: Bool { chosen == 29 }
    package static var reappliesAfterInstall: Bool { chosen == 31 }
    package static var adoptsUninstalledSnapshot: Bool { chosen == 32 }
    package static var appliesTwice: Bool { chosen == 34 }
    package static var checkpointsUnsynced: Bool { chosen == 41 }
    package static var forgetsVectorsOfInstall: Bool { chosen == 42 }
    package static var filtersAfterCut: Bool { chosen == 43 }
    package static var executesDecidedAgain: Bool { chosen == 45 }
    package static var passesOverNewCommands: Bool { chosen == 47 }
    package static var collectsByOneClock: Bool { chosen == 62 }
    package static var oneClockMovesTime: Bool { chosen == 63 }
    package static var recallShortens: Bool { chosen == 64 }
    package static var agesWhileWaiting: Bool { chosen == 67 }
    package static var deletesAnyVersion: Bool { chosen == 68 }
    package static var asksFormerNamespace: Bool { chosen == 69 }
    package static var policyAges: Bool { chosen == 70 }
    package static var passesByPolicies: Bool { chosen == 71 }
    package static var importInheritsEnd: Bool { chosen == 72 }
    package static var keepsOldQuorum: Bool { chosen == 73 }
    package static var recallChangesVersion: Bool { chosen == 74 }
    package static var readsReplacedRows: Bool { chosen == 75 }
    package static var storingDropsPolicy: Bool { chosen == 76 }
    package static var forgetsByAnyWord: Bool { chosen == 80 }
    package static var purgesEveryNamespace: Bool { chosen == 81 }
    package static var takesFormerIDForPrefix: Bool { chosen == 82 }
    package static var forgetsSetLives: Bool { chosen == 83 }
    package static var summaryTakesLastScope: Bool { chosen == 84 }
    package static var listsIgnorePosition: Bool { chosen == 85 }
    package static var overwritesOthers: Bool { chosen == 86 }
    package static var sharesKeys: Bool { chosen == 87 }
    package static var anybodyChangesPolicies: Bool { chosen == 88 }
    package static var archiveLosesLinks: Bool { chosen == 89 }
    package static var unlinksEveryRelation: Bool { chosen == 90 }
    package static var messagesOverwrite: Bool { chosen == 91 }
    package static var appliesEndedKeys: Bool { chosen == 100 }
    public static var readsWithEndedKeys: Bool { chosen == 101 }
    package static var forgetsRevocations: Bool { chosen == 102 }
    public static var refusesNewKeys: Bool { chosen == 103 }
    package static var grantsByPrefix: Bool { chosen == 104 }
    package static var linksIgnoreKeys: Bool { chosen == 105 }
    package static var staysAttested: Bool { chosen == 106 }
    package static var believesSignatures: Bool { chosen == 107 }
    package static var readsMissOpenTransaction: Bool { chosen == 110 }
    package static var checkpointsOpenEntries: Bool { chosen == 111 }
    package static var dropsAnsweredEntries: Bool { chosen == 112 }
    package static var recallKeepsDroppedVectors: Bool { chosen == 113 }
    package static var recallMissesPassages: Bool { chosen == 114 }
    package static var forgetsModelChoice: Bool { chosen == 115 }
    package static var recallMissesMove: Bool { chosen == 116 }
    package static var recallMissesTouch: Bool { chosen == 117 }
    package static var recallMissesDescendants: Bool { chosen == 118 }
    package static var recallMissesWords: Bool { chosen == 119 }
    package static var keepsStaleImage: Bool { chosen == 195 }
    public static var resumesAfterEntry: Bool { chosen == 120 }
    public static var progressOvertakesChanges: Bool { chosen == 121 }
    public static var listPositionLags: Bool { chosen == 122 }
    public static var watchesWithoutBarrier: Bool { chosen == 123 }
    package static var guardIgnoresToken: Bool { chosen == 124 }
    package static var releaseIgnoresToken: Bool { chosen == 125 }
    package static var renewalKeepsAge: Bool { chosen == 126 }
    package static var tokensFollowClock: Bool { chosen == 127 }
    package static var pagesSkipVersion: Bool { chosen == 128 }
    package static var revivesLastText: Bool { chosen == 129 }
    package static var versionsNameAuthor: Bool { chosen == 130 }
    package static var erasureKeepsOutcomes: Bool { chosen == 131 }
    public static var erasureKeepsLog: Bool { chosen == 132 }
    public static var erasureNeedsMajority: Bool { chosen == 133 }
    package static var keepsHalfOfWrite: Bool { chosen == 134 }
    package static var recordConditionIgnoresVersion: Bool { chosen == 135 }
    public static var tearsRecordReads: Bool { chosen == 136 }
    package static var searchMissesNewText: Bool { chosen == 137 }
    package static var searchFindsUnindexedOldText: Bool { chosen == 138 }
    package static var searchFindsIndexedOldText: Bool { chosen == 139 }
    package static var feedMissesGap: Bool { chosen == 142 }
    package static var feedKeepsMovedMemory: Bool { chosen == 144 }
    package static var feedIgnoresGrants: Bool { chosen == 145 }
    package static var checksOwnerAtDoorOnly: Bool { chosen == 150 }
    public static var activatesBeforeRelease: Bool { chosen == 151 }
    package static var releasesAfterAbort: Bool { chosen == 152 }
    public static var dropsSealedCopy: Bool { chosen == 153 }
    package static var takesPagesAfterSeal: Bool { chosen == 154 }
    public static var ignoresPageCount: Bool { chosen == 155 }
    package static var revivesAbortedMove: Bool { chosen == 156 }
    package static var leavesOutcomesBehind: Bool { chosen == 157 }
    package static var keepsFrozenRefusal: Bool { chosen == 158 }
    package static var restartsVersions: Bool { chosen == 159 }
    public static var ignoresEpochs: Bool { chosen == 160 }
    public static var forwardsAllRights: Bool { chosen == 161 }
    package static var hidesDepartures: Bool { chosen == 162 }
    package static var forgetsTable: Bool { chosen == 163 }
    package static var collectsStagedRows: Bool { chosen == 164 }
    package static var reportsDeparturesAsDeletions: Bool { chosen == 165 }
    package static var leavesEventsBehind: Bool { chosen == 166 }
    public static var hidesPendingShards: Bool { chosen == 167 }
    public static var trustsIndex: Bool { chosen == 168 }
    public static var locatesOnAllShards: Bool { chosen == 169 }
    package static var keepsAbortedCopy: Bool { chosen == 170 }
    package static var trustsOldTime: Bool { chosen == 193 }
    package static var needsOneLongRun: Bool { chosen == 194 }
}

extension ApplyContext {
    /// M32: writes a log position without the entries that lead to it.
    package func adopt(index: UInt64, term: UInt64) throws(StoreError) {
        meta.applied.index = index
        meta.applied.term = term
        try database.statement("BEGIN IMMEDIATE").run()
        // A node that had applied almost nothing would otherwise stop at the first command that needs the newer tables.
        try migrate(toLevel: FeatureLevel.max)
        try meta.write(statements.updateMeta)
        try database.statement("COMMIT").run()
    }
}
