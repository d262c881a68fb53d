// In a test build, `MNEME_MUTANT=M12` chooses the bug that this process is to have.
//
// The lists of bugs exist only in the copy that `scripts/mutants build` makes. In any other build there is nothing here,
// and the variable means nothing.

#if MUTANTS
import Foundation
import ClusterTools
import RaftCore
import StateMachine

enum ChosenMutant {
    /// Before the node starts; a name that nobody knows ends the process, because a mutant that is not there proves nothing.
    static func choose() throws {
        guard let label = ProcessInfo.processInfo.environment["MNEME_MUTANT"], !label.isEmpty else { return }
        let inStore = StoreMutant.all.first { $0.label == label }
        let inConsensus = Mutant.all.first { $0.label == label }
        // Those that both know are bugs of the store; the other list has them for the simulator's own state machine.
        guard let number = inStore?.number ?? inConsensus?.number,
            let description = inStore?.description ?? inConsensus?.description
        else { throw ServeFailure(message: "MNEME_MUTANT: there is no mutant '\(label)'") }
        StoreMutant.chosen = number
        Mutant.chosen = number
        // What the core asserts would end the process before a client could see anything.
        Mutant.assertionsAreOn = false
        Console.error("this node has a bug on purpose: \(description)")
    }
}
#endif
