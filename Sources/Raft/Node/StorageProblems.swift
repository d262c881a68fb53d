import Synchronization

/// What a node cannot do on its disk at present. Every lane notes its own problems here, so that operators see them
/// and the other lanes give back room that they can do without.
public final class StorageProblems: Sendable {
    public enum Kind: String, CaseIterable, Sendable {
        case log, apply, database
        case snapshotOut = "snapshot_out"
        case snapshotIn = "snapshot_in"
    }
    public struct Problem: Hashable, Sendable {
        public var kind: Kind
        public var text: String
    }
    public typealias Listener = @Sendable (_ text: String, _ isWarning: Bool) -> Void

    private struct State {
        var problems: [Problem] = []
        var isNearLowMark = false
    }
    private let state = Mutex(State())
    /// Takes a line for the log of the process, on any lane.
    let tell: Listener

    public init(tell: @escaping Listener = { _, _ in }) { self.tell = tell }

    public var current: [Problem] { state.withLock { $0.problems } }

    func has(_ kind: Kind) -> Bool { state.withLock { $0.problems.contains { $0.kind == kind } } }

    /// Whether what is kept only to save work later should go now.
    var isRoomShort: Bool {
        state.withLock { state in state.isNearLowMark || state.problems.contains { $0.kind != .database } }
    }

    func setNearLowMark(_ isNear: Bool) { state.withLock { $0.isNearLowMark = isNear } }

    /// Only the beginning and the end of a problem are told, not each try.
    /// - Parameter text: nil when the problem is over.
    func set(_ kind: Kind, _ text: String?) {
        let before = state.withLock { state in
            let before = state.problems.first { $0.kind == kind }
            state.problems.removeAll { $0.kind == kind }
            if let text { state.problems.append(Problem(kind: kind, text: text)) }
            return before
        }
        if before == nil, let text { tell(text, true) }
        if let before, text == nil { tell("this is over: \(before.text)", false) }
    }
}
