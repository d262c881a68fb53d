// In a test build, `MNEME_FAILPOINT=install.switched` selects the failpoint at which this process crashes.
//
// Without the `MUTANTS` build flag this file is empty and the variable has no effect.

#if MUTANTS
import Failpoint
import Foundation

enum ChosenFailpoint {
    /// Arms the failpoint before the node starts. An unknown name is an error, because it would never be reached.
    static func choose() throws {
        guard let name = ProcessInfo.processInfo.environment["MNEME_FAILPOINT"], !name.isEmpty else { return }
        guard let point = Failpoint(rawValue: name) else {
            let known = Failpoint.allCases.map(\.rawValue).joined(separator: ", ")
            throw ServeFailure(message: "MNEME_FAILPOINT: unknown failpoint '\(name)'; use one of \(known)")
        }
        Failpoint.armed = point
    }
}
#endif
