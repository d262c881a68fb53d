import Foundation
import StateMachine
import Testing

@testable import Operations

/// Text in outcomes is a stored format: apply keeps writing it, and only responses reword it.
struct OutcomeTextTests {
    @Test func `apply still writes every phrase that responses reword`() throws {
        let folder = URL(fileURLWithPath: #filePath + "/../../../Sources/StateMachine").standardized.path
        let code = try FileManager.default.subpathsOfDirectory(atPath: folder).filter { $0.hasSuffix(".swift") }
            .flatMap { try String(contentsOfFile: folder + "/" + $0, encoding: .utf8).split(separator: "\n") }
            .filter { $0.contains("\"") && !$0.drop { $0 == " " }.hasPrefix("//") }.joined()
        for phrase in OutcomeText.phrases {
            #expect(code.contains(phrase.stored), "changing '\(phrase.stored)' changes the state digest")
        }
    }

    @Test func `the printed form of an outcome, which a failed approval stores, is unchanged`() {
        let outcome = Outcome.refused(.notAnAncestor, detail: "a/b")
        #expect("\(outcome)" == #"refused(StateMachine.Refusal.notAnAncestor, detail: "a/b")"#)
        #expect("\(Outcome.denied(reason: "x"))" == #"denied(reason: "x")"#)
        let released = """
            memoryMissing pendingMissing alreadyDecided wrongApprover voterUnknown notExecuted notAnEntity ownParent \
            metadataTooLarge stillThere notAnAncestor tooManySubscriptions tooManyTags tooManyAliases ownRequest \
            notAdmitted keyConflict badSignature
            """
        #expect(Refusal.allCases.map { "\($0)" }.joined(separator: " ").hasPrefix(released))
    }

    @Test(arguments: [
        ("the key: it has no right 'write' in 'hr'", "the key: it lacks the permission 'write' in 'hr'"),
        (
            "skipped 'Ada's cat is here' in a (1): memory 2 is here and newer",
            "skipped 'Ada's cat is here' in a (1): memory 2 already exists and is newer"
        ),
        ("'k' is no key of 'its life ended at '", "'k' is not a signing key of 'its life ended at '"),
        ("governance: caller 'x' is not the owner ('y')", "governance: caller 'x' is not the owner ('y')"),
    ])
    func `a response rewords stored phrases and leaves quoted text alone`(stored: String, shown: String) {
        #expect(OutcomeText.shown(stored) == shown)
    }
}
