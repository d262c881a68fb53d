import Dispatch
import Foundation

/// Stops this process when its parent exits for any reason, so that no orphan keeps a port or a lock.
///
/// It polls the parent process ID several times a second, which is portable and survives `exec`.
public enum ParentMonitor {
    private static let intervalMilliseconds = 250
    /// How long a graceful shutdown may take before the process exits anyway.
    private static let graceSeconds = 10

    /// Starts monitoring. When the parent is gone, this process sends itself SIGTERM and exits `graceSeconds` later.
    public static func exitWithParent() {
        let parent = getppid()
        let timer = DispatchSource.makeTimerSource(queue: .global())
        timer.schedule(
            deadline: .now() + .milliseconds(intervalMilliseconds), repeating: .milliseconds(intervalMilliseconds))
        timer.setEventHandler {
            // Capturing the timer here keeps it alive for the lifetime of the process.
            guard getppid() != parent, !timer.isCancelled else { return }
            timer.cancel()
            kill(getpid(), SIGTERM)
            DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(graceSeconds)) { exit(0) }
        }
        timer.resume()
    }
}
