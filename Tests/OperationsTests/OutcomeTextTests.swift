import Foundation
import MnemeStore
import Testing

@testable import Operations

/// Text in outcomes is a stored format: apply keeps writing it, and only responses reword it.
struct OutcomeTextTests {
    @Test func `apply still writes every phrase that responses reword`() throws {
        let folder = URL(fileURLWithPath: #filePath + "/../../../Sources/StateMachine").standardized.path
        let code = try FileManager.default.subpathsOfDirectory(atPath: folder).filter { $0.hasSuffix(".swift") }
            .flatMap { try String(contentsOfFile: folder + "/" + $0, encoding: .utf8).split(separator: "\n") }
            .filter { $0.contains("\"") && !$0.drop { $0 == " " }.hasPrefix("//") }.joined()
        for phrase in OutcomeText.phrases + OutcomeText.notePhrases {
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

    @Test func `a response rewords a stored denial reason, and keeps those of the legacy API`() {
        #expect(OutcomeText.shown("it has no right 'write' in 'hr'") == "it lacks the permission 'write' in 'hr'")
        let legacy = "governance: caller 'x' is not the owner ('y')"
        #expect(OutcomeText.shown(legacy) == legacy)
    }

    @Test(arguments: ["Notes", "the dogs' bowl is here", "'Winter' is here", "a' in b (c): it was deleted here"])
    func `an import note is reworded, and the title in it is unchanged`(title: String) {
        let subject = "skipped '\(title)' in a (1): memory 2"
        #expect(OutcomeText.shownNote(subject + " is here and newer") == subject + " already exists and is newer")
    }
}
