import MnemeStore

/// Why a peer did not accept an item of a push.
enum PushRejection: Equatable {
    /// The peer has no live memory to archive.
    case missing
    /// An ai-memory v0.6.3 node skipped the item, which is how it refuses a new title.
    case skippedByLegacyNode
    case skipped
    /// `StandardFilter` withheld the item, because it could undo the peer's own change.
    case standardConflict
    /// `StandardFilter` withheld the item until it can read the peer's standard.
    case standardUnread
    /// An entry of `RenameJournal`: a link or standard that the peer must get back.
    case awaitsRename(json: String)
    /// The peer responded with an error, usually a status that the text begins with. Only this case counts against a
    /// quorum.
    case error(String)

    private static let awaitsRenamePrefix = "to be restored after a rename: "

    /// The text that a dead letter stores. It is part of the replicated state and must not be reworded.
    var storedText: String {
        switch self {
        case .missing: "the peer lacks it"
        case .skippedByLegacyNode: "the peer skipped it"
        case .skipped: "the node skipped it"
        case .standardConflict: "the peer's standard differs or cannot be read, and was kept"
        case .standardUnread: "the peer's standard could not be read"
        case .awaitsRename(let json): Self.awaitsRenamePrefix + json
        case .error(let text): DeadLetter.rejectionPrefix + text
        }
    }

    /// Decodes the reason of a dead letter.
    /// - Returns: nil if it is not a peer's rejection.
    init?(_ item: DeadLetter) {
        let fixed: [Self] = [.missing, .skippedByLegacyNode, .skipped, .standardConflict, .standardUnread]
        if item.reason.hasPrefix(DeadLetter.rejectionPrefix) {
            self = .error(String(item.reason.dropFirst(DeadLetter.rejectionPrefix.count)))
        } else if item.reason.hasPrefix(Self.awaitsRenamePrefix) {
            self = .awaitsRename(json: String(item.reason.dropFirst(Self.awaitsRenamePrefix.count)))
        } else if let known = fixed.first(where: { $0.storedText == item.reason }) {
            self = known
        } else {
            return nil
        }
    }

    var isError: Bool { if case .error = self { true } else { false } }
}
