import Synchronization

/// The node's current storage problems. Each queue records its own, so that operators can see them and the other queues
/// can release disk space.
public final class StorageProblems: Sendable {
    /// The component that has a problem.
    public enum Kind: String, CaseIterable, Sendable {
        case log, apply, database
        case snapshotOut = "snapshot_out"
        case snapshotIn = "snapshot_in"
        case logStalled = "log_stalled"
        case applyStalled = "apply_stalled"

        fileprivate var needsDiskSpace: Bool { ![.database, .logStalled, .applyStalled].contains(self) }
    }
    /// An ongoing problem and its message for operators.
    public struct Problem: Hashable, Sendable {
        public var kind: Kind
        public var text: String
    }
    /// Receives a log message about storage, and whether it is a warning.
    public typealias Listener = @Sendable (_ text: String, _ isWarning: Bool) -> Void

    private struct State {
        var problems: [Problem] = []
        var isNearLowMark = false
    }
    private let state = Mutex(State())
    /// Writes a line to the process log. It may be called on any queue.
    public let log: Listener

    public init(log: @escaping Listener = { _, _ in }) { self.log = log }

    public var current: [Problem] { state.withLock { $0.problems } }

    func has(_ kind: Kind) -> Bool { state.withLock { $0.problems.contains { $0.kind == kind } } }

    /// Whether disk space is short, so that data retained only as an optimization should be released.
    var isDiskSpaceShort: Bool {
        state.withLock { state in state.isNearLowMark || state.problems.contains(where: \.kind.needsDiskSpace) }
    }

    func setNearLowMark(_ isNear: Bool) { state.withLock { $0.isNearLowMark = isNear } }

    /// Sets or clears a problem. Only its start and end are logged, not every retry.
    /// - Parameter text: the message, or nil if the problem is resolved.
    func set(_ kind: Kind, _ text: String?) {
        let before = state.withLock { state in
            let before = state.problems.first { $0.kind == kind }
            state.problems.removeAll { $0.kind == kind }
            if let text { state.problems.append(Problem(kind: kind, text: text)) }
            return before
        }
        if before == nil, let text { log(text, true) }
        if let before, text == nil { log("resolved: \(before.text)", false) }
    }
}
