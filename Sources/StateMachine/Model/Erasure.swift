// Erasures, and each node's progress in scrubbing the erased text from its files.

/// The record that a memory's text was removed from all tables.
public struct Erasure: Hashable, Sendable {
    /// The log index of the command, which also identifies the erasure.
    public var index: UInt64
    public var id: String
    public var at: String

    package init(index: UInt64, id: String, at: String) {
        self.index = index
        self.id = id
        self.at = at
    }

    /// The id without the hash of erased records.
    public var shownID: String { id.hasPrefix(EraseRecordsCommand.erasureID) ? EraseRecordsCommand.erasureID : id }

    /// The id under which the scrub after a move between shards is listed.
    package static let moveID = "(move)"
}

/// What a node is doing to remove erased text from its files. The raw values are stored.
public enum ScrubStage: UInt8, Sendable, CaseIterable {
    case done = 0
    case rewritingDatabase = 1
    case compactingLog = 2
    case awaitingDiskSpace = 3
    case awaitingFewerWrites = 4
    case awaitingReaders = 5
    case awaitingTransfer = 6
    case awaitingFollowers = 7
    case failed = 8

    /// A phrase for operators that follows "node N".
    public var text: String {
        switch self {
        case .done: "has finished"
        case .rewritingDatabase: "is rewriting its database"
        case .compactingLog: "is compacting its log"
        case .awaitingDiskSpace: "is waiting for disk space: it needs room for a second copy of its database"
        case .awaitingFewerWrites: "could not rewrite its database as fast as writes arrived, and will try again"
        case .awaitingReaders: "is waiting for an export or another long read that began earlier to finish"
        case .awaitingTransfer: "is waiting for the transfer of a backup or a snapshot to finish"
        case .awaitingFollowers: "is waiting for a follower to fetch the log entries that will be removed"
        case .failed: "could not rewrite its files, and will try again; its log names the error"
        }
    }
}

/// A node's latest report on scrubbing its files.
public struct ScrubReport: Hashable, Sendable {
    /// The maximum number of paths in `setAside`.
    public static let pathsMax = 16

    /// The node's files contain no text that was erased at or before this log index.
    public var finished: UInt64
    /// What the node is doing about later erasures.
    public var stage: ScrubStage
    /// The directories that `mneme recover` has set aside on the node. They are never modified, so they keep the text.
    public var setAside: [String]

    public init(finished: UInt64 = 0, stage: ScrubStage = .done, setAside: [String] = []) {
        self.finished = finished
        self.stage = stage
        self.setAside = setAside
    }
}

extension Table {
    /// The most recent erasures, by log index.
    /// Both shards of a move record an erasure of their own if their files may hold what the other has to erase.
    static let erasures = Table(
        54, "erasures", key: ["entry_index"], ["id", "at"], move: .stays, export: .omitted, erase: .nothing)
    /// Each node's `ScrubReport`, and the log index at which it was made. `set_aside` is a JSON array.
    static let scrubs = Table(
        55, "scrubs", key: ["node"], ["finished", "stage", "set_aside", "entry_index"],
        move: .stays, export: .omitted, erase: .nothing)
}
