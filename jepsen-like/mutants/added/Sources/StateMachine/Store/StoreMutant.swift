/// Bugs of the store to inject on purpose, one at a time, to prove that clients and their judges would notice them.
///
/// Nothing changes while no mutant is chosen. What a bug needs beyond a line left out is in `StoreFaults.swift`. The
/// numbering is shared with the list of the consensus core (`Mutant`), which cannot be seen from here.

public struct StoreMutant: Sendable, CustomStringConvertible {
    public let number: Int
    public let name: String
    /// What is wrong with the store when it is on.
    public let fault: String

    /// "M27"
    public var label: String { "M\(number)" }
    public var description: String { "\(label) \(name)" }

    /// Chosen once, before the store is opened; zero is the control. Nothing writes it after that.
    nonisolated(unsafe) public static var chosen = 0

    public static let all: [StoreMutant] = [
        StoreMutant(number: 27, name: "snapshotLosesSessions", fault: "a snapshot leaves the sessions out"),
        StoreMutant(
            number: 28, name: "sessionsIgnoreClient",
            fault: "only what follows the last hyphen of an idempotency key counts, and not the client before it"),
        StoreMutant(
            number: 29, name: "publishesUnsyncedSnapshot",
            fault: "an installed state is named by CURRENT before its bytes are durable"),
        StoreMutant(
            number: 31, name: "reappliesAfterInstall",
            fault: "a node that has installed a snapshot applies its last write again after a restart"),
        StoreMutant(
            number: 32, name: "adoptsUninstalledSnapshot",
            fault: "the position of a snapshot is taken up before its content"),
        StoreMutant(number: 34, name: "appliesTwice", fault: "a restart applies the last write again"),
        StoreMutant(
            number: 41, name: "checkpointsUnsynced", fault: "a checkpoint is reported, and nothing was made durable"),
        StoreMutant(
            number: 42, name: "forgetsVectorsOfInstall",
            fault: "vectors that came with a snapshot never get into memory, and nobody misses them there"),
        StoreMutant(
            number: 43, name: "filtersAfterCut",
            fault: "recall and search cut to the limit first and look at namespace and tags afterwards"),
        StoreMutant(
            number: 45, name: "executesDecidedAgain", fault: "approving an approved action carries it out once more"),
        StoreMutant(
            number: 47, name: "passesOverNewCommands",
            fault: "commands of feature level 2 change nothing, as in a build that does not know them"),
        StoreMutant(
            number: 62, name: "collectsByOneClock",
            fault: "whoever leads collects and purges by its own clock"),
        StoreMutant(
            number: 63, name: "oneClockMovesTime",
            fault: "the clock of one node moves the store's time, and with it the age of idempotency keys"),
        StoreMutant(
            number: 64, name: "recallShortens",
            fault: "a recall sets the end of a life, also to an earlier time"),
        StoreMutant(
            number: 67, name: "agesWhileWaiting",
            fault: "the life of a memory that waits for approval begins when it is asked for"),
        StoreMutant(
            number: 68, name: "deletesAnyVersion",
            fault: "a deletion that waited for approval takes whatever version there is"),
        StoreMutant(
            number: 69, name: "asksFormerNamespace",
            fault: "who may approve is decided where the memory was when the action was asked for"),
        StoreMutant(
            number: 70, name: "policyAges",
            fault: "a policy ends with the life of the memory that holds it"),
        StoreMutant(
            number: 71, name: "passesByPolicies",
            fault: "many memories at once, and moved ones, pass by policies"),
        StoreMutant(
            number: 72, name: "importInheritsEnd",
            fault: "an import over a memory whose life is over gets its end"),
        StoreMutant(
            number: 73, name: "keepsOldQuorum",
            fault: "an action that has enough votes since fewer are asked for stays undecided"),
        StoreMutant(
            number: 74, name: "recallChangesVersion",
            fault: "the recall that promotes a memory changes its version"),
        StoreMutant(
            number: 75, name: "readsReplacedRows",
            fault: "connections that were idle when a snapshot was installed go on with the rows before it"),
        StoreMutant(
            number: 76, name: "storingDropsPolicy",
            fault: "storing the text of a standard again drops the policy in it"),
        StoreMutant(
            number: 80, name: "forgetsByAnyWord",
            fault: "a pattern takes what has any of its words"),
        StoreMutant(
            number: 81, name: "purgesEveryNamespace",
            fault: "a purge passes over its namespace"),
        StoreMutant(
            number: 82, name: "takesFormerIDForPrefix",
            fault: "the id of a memory that is gone names a longer one"),
        StoreMutant(
            number: 83, name: "forgetsSetLives",
            fault: "an end that somebody set is treated as a usual one"),
        StoreMutant(
            number: 84, name: "summaryTakesLastScope",
            fault: "a summary has the scope of its last source"),
        StoreMutant(
            number: 85, name: "listsIgnorePosition",
            fault: "lists show what is not visible from as_agent"),
        StoreMutant(
            number: 86, name: "overwritesOthers",
            fault: "writing over another author's memory needs no right to delete"),
        StoreMutant(
            number: 87, name: "sharesKeys",
            fault: "all callers share their idempotency keys"),
        StoreMutant(
            number: 88, name: "anybodyChangesPolicies",
            fault: "a caller whom a policy refuses can lift it"),
        StoreMutant(
            number: 89, name: "archiveLosesLinks",
            fault: "links do not come back from the archive"),
        StoreMutant(
            number: 90, name: "unlinksEveryRelation",
            fault: "deleting one relation deletes all"),
        StoreMutant(
            number: 91, name: "messagesOverwrite",
            fault: "a message replaces an earlier one of its title"),
        StoreMutant(number: 100, name: "appliesEndedKeys", fault: "apply trusts the node that took a write"),
        StoreMutant(number: 101, name: "readsWithEndedKeys", fault: "a read is judged only before its barrier"),
        StoreMutant(number: 102, name: "forgetsRevocations", fault: "a revocation is kept in memory alone"),
        StoreMutant(number: 103, name: "refusesNewKeys", fault: "a node refuses an unknown key without catching up"),
        StoreMutant(number: 104, name: "grantsByPrefix", fault: "a subtree takes every name that begins like it"),
        StoreMutant(number: 105, name: "linksIgnoreKeys", fault: "links lead to memories that a key may not read"),
        StoreMutant(number: 106, name: "staysAttested", fault: "a memory stays attested when its text changes"),
        StoreMutant(number: 107, name: "believesSignatures", fault: "any signature of a registered name holds"),
        StoreMutant(number: 110, name: "readsMissOpenTransaction", fault: "a read does not wait for what was answered"),
        StoreMutant(
            number: 111, name: "checkpointsOpenEntries", fault: "a checkpoint names entries that it does not hold"),
        StoreMutant(number: 112, name: "dropsAnsweredEntries", fault: "a rollback takes answered entries with it"),
        StoreMutant(number: 113, name: "recallKeepsDroppedVectors", fault: "removed passages stay in memory"),
        StoreMutant(number: 114, name: "recallMissesPassages", fault: "new passages reach the table alone"),
        StoreMutant(number: 115, name: "forgetsModelChoice", fault: "the next model is kept in memory alone"),
    ]
}

extension StoreMutant {
    static var snapshotLosesSessions: Bool { chosen == 27 }
    static var sessionsIgnoreClient: Bool { chosen == 28 }
    static var publishesUnsyncedSnapshot: Bool { chosen == 29 }
    static var reappliesAfterInstall: Bool { chosen == 31 }
    static var adoptsUninstalledSnapshot: Bool { chosen == 32 }
    static var appliesTwice: Bool { chosen == 34 }
    static var checkpointsUnsynced: Bool { chosen == 41 }
    static var forgetsVectorsOfInstall: Bool { chosen == 42 }
    static var filtersAfterCut: Bool { chosen == 43 }
    static var executesDecidedAgain: Bool { chosen == 45 }
    static var passesOverNewCommands: Bool { chosen == 47 }
    static var collectsByOneClock: Bool { chosen == 62 }
    static var oneClockMovesTime: Bool { chosen == 63 }
    static var recallShortens: Bool { chosen == 64 }
    static var agesWhileWaiting: Bool { chosen == 67 }
    static var deletesAnyVersion: Bool { chosen == 68 }
    static var asksFormerNamespace: Bool { chosen == 69 }
    static var policyAges: Bool { chosen == 70 }
    static var passesByPolicies: Bool { chosen == 71 }
    static var importInheritsEnd: Bool { chosen == 72 }
    static var keepsOldQuorum: Bool { chosen == 73 }
    static var recallChangesVersion: Bool { chosen == 74 }
    static var readsReplacedRows: Bool { chosen == 75 }
    static var storingDropsPolicy: Bool { chosen == 76 }
    static var forgetsByAnyWord: Bool { chosen == 80 }
    static var purgesEveryNamespace: Bool { chosen == 81 }
    static var takesFormerIDForPrefix: Bool { chosen == 82 }
    static var forgetsSetLives: Bool { chosen == 83 }
    static var summaryTakesLastScope: Bool { chosen == 84 }
    static var listsIgnorePosition: Bool { chosen == 85 }
    static var overwritesOthers: Bool { chosen == 86 }
    static var sharesKeys: Bool { chosen == 87 }
    static var anybodyChangesPolicies: Bool { chosen == 88 }
    static var archiveLosesLinks: Bool { chosen == 89 }
    static var unlinksEveryRelation: Bool { chosen == 90 }
    static var messagesOverwrite: Bool { chosen == 91 }
    static var appliesEndedKeys: Bool { chosen == 100 }
    public static var readsWithEndedKeys: Bool { chosen == 101 }
    static var forgetsRevocations: Bool { chosen == 102 }
    public static var refusesNewKeys: Bool { chosen == 103 }
    static var grantsByPrefix: Bool { chosen == 104 }
    static var linksIgnoreKeys: Bool { chosen == 105 }
    static var staysAttested: Bool { chosen == 106 }
    static var believesSignatures: Bool { chosen == 107 }
    static var readsMissOpenTransaction: Bool { chosen == 110 }
    static var checkpointsOpenEntries: Bool { chosen == 111 }
    static var dropsAnsweredEntries: Bool { chosen == 112 }
    static var recallKeepsDroppedVectors: Bool { chosen == 113 }
    static var recallMissesPassages: Bool { chosen == 114 }
    static var forgetsModelChoice: Bool { chosen == 115 }
}
