/// What a command does to the size of the database, which decides whether a nearly full node proposes it.
public enum SpaceUse: Sendable {
    case adds
    /// It needs a little space, but is a step towards freeing more. A deletion, for example, moves a text to the
    /// history and leaves a tombstone.
    case prepares
    /// It frees space, or is bookkeeping of constant size that must not stop.
    case frees
}

extension Command {
    /// A command that is not listed here counts as adding data.
    public var spaceUse: SpaceUse {
        switch self {
        case .retention, .capacity, .trimHistory, .purge, .erase, .eraseRecords, .collectRecords, .removeRequest,
            .unsubscribe, .reportScrub, .requestTime, .reportTime, .ageLeases, .endLeases:
            .frees
        // Records go on expiring, and a reader is not told that its renewal has failed.
        case .renewRecords: .frees
        case .key(.revoke): .frees
        // No removal is served until the migration has ended.
        case .migrateRows: .frees
        case .lease(let command):
            switch command.action {
            case .release, .leave: .prepares
            case .acquire, .renew: .adds
            }
        // A full shard must still learn of revoked keys, and end a move that has paused writes or left copies.
        case .fleet(.moveStep(let command)):
            switch command.step {
            case .abort, .decline: .frees
            default: .prepares
            }
        case .fleet(.adopt), .fleet(.move), .fleet(.reportSite), .fleet(.recovery), .fleet(.detach): .prepares
        case .delete, .forget, .collect, .unlink, .clearStandard, .decide, .key, .settleDeliveries,
            .recordProgress:
            .prepares
        // Before a purge, `mneme` checks the server with an empty list.
        case .archive(let command): command.ids.isEmpty ? .frees : .prepares
        case .governed(let command): command.action.kind == .delete ? .prepares : .adds
        case .writeRecords(let command): command.spaceUse
        default: .adds
        }
    }
}

extension WriteRecordsCommand {
    /// All steps share one transaction, whose WAL must fit in the reserve.
    private static let rowsPerRange = 1_000
    private static let reserveRowsMax = 3_000

    fileprivate var spaceUse: SpaceUse {
        var use = SpaceUse.frees
        var rows = 0
        for step in steps {
            switch step.action {
            case .put, .append: return .adds
            // The stored outcome keeps the value.
            case .pop: use = .prepares
            case .delete: rows += 1
            case .deleteAll: rows += Self.rowsPerRange
            case .check: break
            }
        }
        return rows > Self.reserveRowsMax ? .adds : use
    }
}
