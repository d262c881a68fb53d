// In a test build, the point at which this process is to die: `MNEME_FAILPOINT=install.switched`.
//
// Without the build flag `MUTANTS` there is nothing here, and the variable has no effect.

#if MUTANTS
import Failpoint
import Foundation

enum ChosenFailpoint {
    /// Before the node starts; a name that nobody knows ends the process, because such a point is never reached.
    static func choose() throws {
        guard let name = ProcessInfo.processInfo.environment["MNEME_FAILPOINT"], !name.isEmpty else { return }
        guard let point = Failpoint(rawValue: name) else {
            let known = Failpoint.allCases.map(\.rawValue).joined(separator: ", ")
            throw ServeFailure(message: "MNEME_FAILPOINT: there is no point '\(name)'; there are \(known)")
        }
        Failpoint.armed = point
    }
}
#endif
