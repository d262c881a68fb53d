import Foundation
import MnemeStore
import Raft

/// Error messages for a copy of a data directory that cannot be restored.
///
/// A node's own messages for the same faults advise recovering from peers, which a restore cannot do. A full disk must
/// not be reported as a fault of the copy.
enum RestoreDiagnosis {
    static let advice = "Use a copy from a different time or from another node"

    /// - Returns: Nil if the copy is not at fault, or if the error's own description is sufficient.
    static func text(_ error: any Error) -> String? {
        switch error {
        case let error as NodeRecoveryError: text(error)
        case let error as LogError: text(error)
        case let error as StoreError where error.isCorruption: "\(error). \(advice)"
        default: nil
        }
    }

    /// Whether a full disk caused `error`. That is always the target's disk, because a restore writes nowhere else.
    static func isDiskFull(_ error: any Error) -> Bool {
        switch error {
        case let error as StoreError:
            return error.isDiskFull || isOutOfSpace(error.errorNumber)
        case let error as StateMachineError:
            return error.isDiskFull || (error.underlyingError.map { isDiskFull($0) } ?? false)
        case let error as NodeRecoveryError:
            if case .log(let cause) = error { return isDiskFull(cause) }
            return false
        case let error as LogError:
            if case .disk(let cause) = error { return isDiskFull(cause) }
            if case .diskFull = error { return true }
            return false
        case let error as DiskError:
            return isOutOfSpace(error.errorNumber)
        case let error as POSIXError:
            return isOutOfSpace(error.code.rawValue)
        case let error as CocoaError:
            return error.code == .fileWriteOutOfSpace || (error.underlying.map { isDiskFull($0) } ?? false)
        default:
            return false
        }
    }

    private static func isOutOfSpace(_ errorNumber: Int32) -> Bool { errorNumber == ENOSPC || errorNumber == EDQUOT }

    private static func text(_ error: NodeRecoveryError) -> String? {
        switch error {
        case .log(let error):
            text(error)
        case .logBehindState(let last, let applied):
            """
            log/ ends at index \(last.rawValue), but store/ has everything up to index \(applied.rawValue): they were \
            copied at different times, and store/ is newer. \(matchingCopyAdvice("log/", to: "store/"))
            """
        case .gap(let first, let applied):
            """
            store/ ends at index \(applied.rawValue), but log/ begins at index \(first.rawValue): they were copied at \
            different times, log/ is newer, and the entries in between are missing. \
            \(matchingCopyAdvice("store/", to: "log/"))
            """
        case .termMismatch(let applied, let term):
            """
            log/ and store/ hold different writes at index \(applied.index.rawValue): they were copied from different \
            nodes or at different times, and \(term > applied.term ? "log/" : "store/") is newer. \(advice)
            """
        case .configuration(let index, let problem):
            """
            store/ holds the cluster configuration of index \(index.rawValue), which cannot be used: \(problem). \
            \(advice)
            """
        }
    }

    private static func matchingCopyAdvice(_ older: String, to newer: String) -> String {
        "Use the \(older) that was copied together with this \(newer), or another copy that has both"
    }

    private static func text(_ error: LogError) -> String? {
        switch error {
        case .corrupt(let file, let offset, let index, let reason):
            """
            log file \(file) is corrupt at byte \(offset)\(index.map { ", log index \($0.rawValue)" } ?? ""): \
            \(reason). \(advice)
            """
        case .missing:
            "log/ contains no log, but store/ is not empty. \(advice)"
        case .identityMismatch:
            "\(error): the files in log/ come from different nodes. \(advice)"
        default:
            nil
        }
    }
}
