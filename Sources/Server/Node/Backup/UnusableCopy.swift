import Foundation
import Raft
import StateMachine

/// Says what is wrong with a copy that cannot be restored, and what else there is. What a node says of the same faults
/// sends people to its peers, and whoever restores has none.
///
/// A full disk must not be blamed on the copy.
enum UnusableCopy {
    static let wayOut = "Use another copy: one of another moment, or of another node"

    /// - Returns: nil when the copy is not to blame, or the error says enough by itself.
    static func text(_ error: any Error) -> String? {
        switch error {
        case let error as NodeRecoveryError: text(error)
        case let error as LogError: text(error)
        case let error as StoreError where error.isDamage: "\(error). \(wayOut)"
        default: nil
        }
    }

    /// Only the target is written to, whatever file the error was met at.
    static func isWantOfRoom(_ text: String) -> Bool {
        [ENOSPC, EDQUOT].contains { text.contains(String(cString: strerror($0))) }
            || text.contains("disk is full") || text.contains("no room for")
    }

    private static func text(_ error: NodeRecoveryError) -> String? {
        switch error {
        case .log(let error):
            text(error)
        case .logBehindState(let last, let applied):
            "log/ ends at index \(last.rawValue), but store/ has everything up to index \(applied.rawValue): they are not "
                + "of one moment, and store/ is the newer part. \(fitting("log/", to: "store/"))"
        case .gap(let first, let applied):
            "store/ ends at index \(applied.rawValue), but log/ begins at index \(first.rawValue): they are not of one "
                + "moment, log/ is the newer part, and what was between them is in neither. "
                + fitting("store/", to: "log/")
        case .termMismatch(let applied, let term):
            "at index \(applied.index.rawValue) log/ and store/ hold different writes: they are of different nodes or "
                + "moments, and \(term > applied.term ? "log/" : "store/") is the newer part. \(wayOut)"
        case .configuration(let index, let problem):
            "store/ holds the cluster configuration of index \(index.rawValue), which cannot be used: \(problem). \(wayOut)"
        }
    }

    private static func fitting(_ older: String, to newer: String) -> String {
        "Use the \(older) that was copied together with this \(newer), or another copy that has both"
    }

    private static func text(_ error: LogError) -> String? {
        switch error {
        case .corrupt(let file, let offset, let index, let reason):
            "log file \(file) is corrupt at byte \(offset)\(index.map { ", log index \($0.rawValue)" } ?? ""): \(reason). "
                + wayOut
        case .missing:
            "there is no log in log/, though store/ is not empty. \(wayOut)"
        case .identityMismatch:
            "\(error): the files in log/ are of different nodes. \(wayOut)"
        default:
            nil
        }
    }
}
