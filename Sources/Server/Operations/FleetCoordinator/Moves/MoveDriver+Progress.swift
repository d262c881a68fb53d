// What one step of a move's driver has achieved.

extension MoveDriver {
    /// What a step has done.
    public enum Progress: Sendable {
        /// The shard has no part in a move.
        case idle
        /// Another shard, or a webhook, has to act first.
        case waiting
        /// The next step can follow at once.
        case advanced
        case failed(OperationError)
    }
}

extension MoveDriver.Progress {
    /// Of the results of two roles, the more urgent one decides when the next step follows.
    var urgency: Int {
        switch self {
        case .idle: 0
        case .waiting: 1
        case .failed: 2
        case .advanced: 3
        }
    }
}
