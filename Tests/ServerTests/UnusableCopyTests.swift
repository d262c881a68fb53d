import Raft
import Testing

@testable import Server

/// What `mneme restore` says of copies that it cannot use.
struct UnusableCopyTests {
    @Test func `nobody who restores is sent to peers, and each contradiction names the newer part`() throws {
        let applied = LogPosition(index: LogIndex(9), term: Term(3))
        let errors: [(NodeRecoveryError, String)] = [
            (.logBehindState(logLast: LogIndex(5), applied: LogIndex(9)), "store/ is the newer part"),
            (.gap(logFirst: LogIndex(20), applied: LogIndex(9)), "log/ is the newer part"),
            (.termMismatch(applied: applied, logTerm: Term(4)), "log/ is the newer part"),
            (.termMismatch(applied: applied, logTerm: Term(2)), "store/ is the newer part"),
            (.configuration(index: LogIndex(4), problem: "it is cut short"), "another copy"),
            (.log(.corrupt(file: "f", offsetBytes: 1, index: nil, reason: "a wrong checksum")), "another copy"),
            (.log(.missing(path: "log")), "another copy"),
        ]
        for (error, words) in errors {
            let text = try #require(UnusableCopy.text(error), "\(error)")
            #expect(text.contains(words) && text.contains("copy"), "\(text)")
            #expect(!text.contains("peers") && !text.contains("join"), "\(text)")
        }
        #expect(UnusableCopy.text(LogError.diskFull(file: "f", neededBytes: 2, freeBytes: 1)) == nil)
    }
}
