// In a test build, `MNEME_MUTANT=M12` selects the bug that is injected into this process.
//
// These injected bugs are called mutants. Their lists exist only in the source copy that `scripts/mutants build` makes.
// In any other build this file is empty and the variable has no effect.

#if MUTANTS
import Foundation
import ClusterTools
import RaftCore
import MnemeStore

enum ChosenMutant {
    /// Enables the mutant before the node starts. An unknown name is an error, because the test would prove nothing.
    static func choose() throws {
        guard let label = ProcessInfo.processInfo.environment["MNEME_MUTANT"], !label.isEmpty else { return }
        let inStore = StoreMutant.all.first { $0.label == label }
        let inConsensus = Mutant.all.first { $0.label == label }
        // A label in both lists is a bug in the store. The consensus list repeats it only so that the simulator can
        // inject it into its own state machine.
        guard let number = inStore?.number ?? inConsensus?.number,
            let description = inStore?.description ?? inConsensus?.description
        else { throw ServeFailure(message: "MNEME_MUTANT: there is no mutant '\(label)'") }
        StoreMutant.chosen = number
        Mutant.chosen = number
        // The core's assertions would stop the process before a client could observe the bug.
        Mutant.assertionsAreOn = false
        Console.error("this node has a bug on purpose: \(description)")
    }
}
#endif
