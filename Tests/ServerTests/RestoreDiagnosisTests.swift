import Foundation
import MnemeStore
import Raft
import Testing

@testable import Server

/// The messages of `mneme restore` for copies that it cannot use.
struct RestoreDiagnosisTests {
    @Test func `each mismatch names the newer part, and no message suggests recovering from peers`() throws {
        let applied = LogPosition(index: LogIndex(9), term: Term(3))
        let errors: [(NodeRecoveryError, String)] = [
            (.logBehindState(logLast: LogIndex(5), applied: LogIndex(9)), "store/ is newer"),
            (.gap(logFirst: LogIndex(20), applied: LogIndex(9)), "log/ is newer"),
            (.termMismatch(applied: applied, logTerm: Term(4)), "log/ is newer"),
            (.termMismatch(applied: applied, logTerm: Term(2)), "store/ is newer"),
            (.configuration(index: LogIndex(4), problem: "it is cut short"), "Use a copy from"),
            (.log(.corrupt(file: "f", offsetBytes: 1, index: nil, reason: "a wrong checksum")), "Use a copy from"),
            (.log(.missing(path: "log")), "Use a copy from"),
        ]
        for (error, fragment) in errors {
            let text = try #require(RestoreDiagnosis.text(error), "\(error)")
            #expect(text.contains(fragment) && text.contains("copy"), "\(text)")
            #expect(!text.contains("peers") && !text.contains("join"), "\(text)")
        }
        #expect(
            RestoreDiagnosis.text(LogError.diskFull(file: "f", neededBytes: 2, freeBytes: 1, reason: "full")) == nil)
    }

    @Test func `a full disk is recognized by the error's value, not by its message`() {
        let disk = DiskError(.write, path: "f", errorNumber: EDQUOT, message: "")
        let store = StoreError(doing: "write", message: "", isDiskFull: true)
        var sync = StoreError(doing: "sync", message: "")
        sync.errorNumber = ENOSPC
        let full: [any Error] = [
            disk, store, sync, LogError.disk(disk),
            LogError.diskFull(file: "f", neededBytes: 2, freeBytes: 1, reason: "full"),
            NodeRecoveryError.log(.disk(disk)), StateMachineError("", isDiskFull: true),
            StateMachineError("", underlyingError: store), POSIXError(.ENOSPC), CocoaError(.fileWriteOutOfSpace),
        ]
        for error in full { #expect(RestoreDiagnosis.isDiskFull(error), "\(error)") }

        let text = "No space left on device"
        let others: [any Error] = [
            DiskError(.read, path: text, errorNumber: EIO, message: ""), StoreError(doing: "read", message: text),
            LogError.missing(path: text), StateMachineError(text), POSIXError(.EIO), CocoaError(.fileNoSuchFile),
        ]
        for error in others { #expect(!RestoreDiagnosis.isDiskFull(error), "\(error)") }
    }
}
