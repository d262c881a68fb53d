// Node startup: opens the log, checks it against the state machine and loads the unapplied entries.
//
// Recovery never guesses. If the log and the state machine are inconsistent, the node refuses to start and reports the
// indexes involved.

/// The open log and the recovered state from which a `RaftNode` starts.
public struct RecoveredNode {
    public var wal: WriteAheadLog
    public var recovered: RecoveredState
    /// A summary of the recovery for the process log.
    public var summary: String
}

/// The reason why a node cannot start from its data directory.
public enum NodeRecoveryError: Error, Sendable, CustomStringConvertible {
    case log(LogError)
    /// The log ends before the state machine's applied index, and no snapshot explains it.
    case logBehindState(logLast: LogIndex, applied: LogIndex)
    /// The log begins after the state machine's applied index, so the entries in between are gone (bug 52 in
    /// Tests/bug-catalogue.md).
    case gap(logFirst: LogIndex, applied: LogIndex)
    /// The log's entry at the applied index has another term than the one that was applied.
    case termMismatch(applied: LogPosition, logTerm: Term)
    /// The configuration that the state machine holds cannot be read, or is later than its applied index.
    case configuration(index: LogIndex, problem: String)

    /// The recovery advice. It never suggests restoring an older copy, which would lack votes and acknowledged entries.
    private static let recoveryAdvice =
        """
        Rebuild the node from its peers with mneme recover --from-peers URL --data-dir DIR, which keeps the old \
        directory under another name
        """

    public var description: String {
        switch self {
        case .log(let error):
            "\(error)"
        case .logBehindState(let last, let applied):
            """
            the log ends at index \(last.rawValue) but the state machine has applied index \(applied.rawValue): log \
            files are missing, or log/ and store/ are from different points in time, as in a copy made while the node \
            was running. Only a copy of a stopped node is consistent. \(NodeRecoveryError.recoveryAdvice)
            """
        case .gap(let first, let applied):
            """
            the log begins at index \(first.rawValue) but the state machine has applied only index \
            \(applied.rawValue): it is older than the log, as in a copy made while the node was running. \
            \(NodeRecoveryError.recoveryAdvice)
            """
        case .termMismatch(let applied, let logTerm):
            """
            the state machine applied index \(applied.index.rawValue) of term \(applied.term.rawValue) but the log has \
            term \(logTerm.rawValue) there: the log and the state machine are from different nodes. \
            \(NodeRecoveryError.recoveryAdvice)
            """
        case .configuration(let index, let problem):
            "the state machine holds the cluster configuration of index \(index.rawValue), which cannot be used: "
                + "\(problem). \(NodeRecoveryError.recoveryAdvice)"
        }
    }
}

/// Recovers a node's Raft state from its log and state machine.
public enum NodeRecovery {
    /// Opens the log, completes an interrupted snapshot installation and loads the unapplied entries.
    ///
    /// - Parameters:
    ///   - disk: the directory of the log.
    ///   - machine: the open state machine. Its applied position is authoritative.
    public static func open(
        disk: any Disk, identity: LogIdentity, logOptions: LogOptions, machine: any ReplicatedStateMachine
    ) throws(NodeRecoveryError) -> RecoveredNode {
        let applied = machine.appliedPosition()
        let configuration = try configuration(of: applied)
        let wal: WriteAheadLog
        var recovery: LogRecovery
        // Entries applied one by one must have been in the log. Those from a snapshot may never have been.
        let known = applied.position.index > applied.installed.index ? applied.position.index : .zero
        do throws(LogError) {
            (wal, recovery) = try WriteAheadLog.open(
                disk: disk, identity: identity, options: logOptions, knownDurableIndex: known,
                mayCreate: applied.position.index == .zero)
        } catch {
            throw .log(error)
        }
        var notes: [String] = []
        if try needsLogReset(recovery, applied) {
            // The node stopped after installing a snapshot in the state machine but before resetting the log. The log
            // is older than the committed state or conflicts with it, so finish the reset now.
            var hardState = recovery.hardState
            hardState.term = max(hardState.term, applied.position.term)
            if hardState.term != recovery.hardState.term { hardState.vote = nil }
            hardState.commit = max(hardState.commit, applied.position.index)
            do throws(LogError) {
                try wal.append([PersistRequest(sequence: 0, hardState: hardState, resetTo: applied.position)])
            } catch {
                throw .log(error)
            }
            recovery.hardState = hardState
            recovery.base = applied.position
            recovery.lastIndex = applied.position.index
            recovery.termRuns = []
            notes.append(
                "finished resetting the log after installing the snapshot at index \(applied.position.index.rawValue)")
        }
        let tail = try loadTail(wal, after: applied.position.index, through: recovery.lastIndex)
        let extent =
            recovery.lastIndex > recovery.base.index
            ? "the log holds entries \(recovery.base.index.next.rawValue) to \(recovery.lastIndex.rawValue)"
            : "the log has no entries after index \(recovery.base.index.rawValue)"
        notes.append(
            """
            \(extent), applied through index \(applied.position.index.rawValue), up to \(tail.count) entries left to \
            apply, current term \(recovery.hardState.term.rawValue)
            """
        )
        let state = RecoveredState(
            hardState: recovery.hardState, base: recovery.base, termRuns: recovery.termRuns,
            lastIndex: recovery.lastIndex, tail: tail, applied: applied.position.index, configuration: configuration)
        return RecoveredNode(wal: wal, recovered: state, summary: notes.joined(separator: "; "))
    }

    /// Returns the state machine's configuration, which is available before the log is opened.
    /// - Returns: nil if no configuration has been applied.
    public static func configuration(
        of applied: AppliedPosition
    ) throws(NodeRecoveryError) -> LoggedConfiguration? {
        guard let held = applied.configuration else { return nil }
        guard held.index <= applied.position.index else {
            throw .configuration(index: held.index, problem: "only index \(applied.position.index.rawValue) is applied")
        }
        do throws(ConfigurationDecodingError) {
            return try applied.loggedConfiguration()
        } catch {
            throw .configuration(index: held.index, problem: error.description)
        }
    }

    /// Returns true if the log must be reset to an installed snapshot. Throws for any other inconsistency.
    static func needsLogReset(
        _ log: LogRecovery, _ applied: AppliedPosition
    ) throws(NodeRecoveryError) -> Bool {
        let position = applied.position
        guard position.index >= log.base.index else {
            throw .gap(logFirst: log.base.index.next, applied: position.index)
        }
        guard position.index <= log.lastIndex else {
            guard applied.installed.index > log.lastIndex else {
                throw .logBehindState(logLast: log.lastIndex, applied: position.index)
            }
            return true
        }
        let term = term(at: position.index, in: log)
        guard term != position.term else { return false }
        guard applied.installed == position else { throw .termMismatch(applied: position, logTerm: term) }
        return true
    }

    private static func term(at index: LogIndex, in log: LogRecovery) -> Term {
        if index == log.base.index { return log.base.term }
        return log.termRuns.last { $0.first <= index }?.term ?? log.base.term
    }

    private static func loadTail(
        _ wal: WriteAheadLog, after applied: LogIndex, through last: LogIndex
    ) throws(NodeRecoveryError) -> [Entry] {
        var tail: [Entry] = []
        var next = applied.next
        do throws(LogError) {
            while next <= last {
                let entries = try wal.entries(from: next, through: last, bytesMax: 8 << 20)
                guard let final = entries.last else { break }
                tail.append(contentsOf: entries)
                next = final.index.next
            }
        } catch {
            throw .log(error)
        }
        return tail
    }
}
