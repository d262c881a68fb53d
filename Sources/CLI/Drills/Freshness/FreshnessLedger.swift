import Synchronization

/// The state that all clients of a freshness drill share: the report, and the content that recalls must no longer
/// return.
///
/// Content is marked as deleted or replaced only after that write was acknowledged, because until then a recall may
/// correctly return it.
final class FreshnessLedger: Sendable {
    enum Count: Sendable {
        case stores, updates, deletes, others
    }
    private struct State {
        var report = FreshnessReport()
        /// The sequence number of each removed content, assigned in order of acknowledgement.
        var tombstones: [String: Int] = [:]
        var removalCount = 0
    }
    private static let faultsMax = 100
    private static let reasonsMax = 5

    private let state: Mutex<State>
    private let observe: @Sendable (FreshnessRun.Event) -> Void

    init(_ report: FreshnessReport, observe: @escaping @Sendable (FreshnessRun.Event) -> Void) {
        self.observe = observe
        var state = State()
        state.report = report
        self.state = Mutex(state)
    }

    var report: FreshnessReport { state.withLock { $0.report } }

    // MARK: removed content

    /// The number of removals so far. Content removed up to now must not appear in the result of any query sent later.
    var removalCount: Int { state.withLock { $0.removalCount } }

    func markRemoved(_ content: String) {
        state.withLock { state in
            state.removalCount += 1
            state.tombstones[content] = state.removalCount
        }
    }

    /// Allows content that was marked as removed to appear in results again.
    func unmarkRemoved(_ content: String) { state.withLock { $0.tombstones[content] = nil } }

    func isRemoved(_ content: String, before count: Int) -> Bool {
        state.withLock { state in state.tombstones[content].map { $0 <= count } ?? false }
    }

    // MARK: statistics

    func endRound() {
        let rounds = state.withLock { state in
            state.report.rounds += 1
            return state.report.rounds
        }
        observe(.round(rounds))
    }

    func recordWrite(_ count: Count, microseconds: Int64) {
        state.withLock { state in
            switch count {
            case .stores:
                state.report.stores += 1
                state.report.storeMicroseconds.append(microseconds)
            case .updates: state.report.updates += 1
            case .deletes: state.report.deletes += 1
            case .others: state.report.others += 1
            }
        }
    }

    func recordRecall(byVector: Bool, microseconds: Int64) {
        state.withLock { state in
            state.report.recalls += 1
            if byVector { state.report.vectorRecalls += 1 }
            state.report.recallMicroseconds.append(microseconds)
        }
    }

    func recordUnknown(_ reason: String) {
        state.withLock { state in
            state.report.unknown += 1
            if state.report.unknownReasons.count < Self.reasonsMax { state.report.unknownReasons.append(reason) }
        }
    }

    func recordFault(_ kind: FreshnessFault.Kind, _ text: String) {
        state.withLock { state in
            switch kind {
            case .miss: state.report.misses += 1
            case .ghost: state.report.ghosts += 1
            case .wrong: state.report.wrongs += 1
            }
            if state.report.faults.count < Self.faultsMax { state.report.faults.append(text) }
        }
        observe(.fault(text))
    }
}
