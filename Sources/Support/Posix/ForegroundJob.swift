import Foundation
import Synchronization

/// A command that runs in place of this process: it uses the same standard streams and terminal, and receives the
/// signals that are sent to this process.
///
/// The command has its own process group, so that it can be stopped together with its descendants. Neither it nor this
/// process can be suspended from the terminal, because each depends on the other running.
public final class ForegroundJob: Sendable {
    private static let forwardedSignals = [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2]
    private static let pollInterval = Duration.milliseconds(20)
    /// The process group of the running job, for the signal handler, which cannot capture it.
    private static let signalledGroup = Atomic<pid_t>(0)

    private let group: pid_t
    private let hasTerminal: Bool

    /// Starts the command. A process can have only one job at a time.
    /// - Parameter environment: Variables to add to this process's environment.
    public init(executable: String, arguments: [String], environment: [String: String?]) throws(ToolError) {
        for number in [SIGTSTP, SIGTTIN, SIGTTOU] { signal(number, SIG_IGN) }
        var request = SpawnRequest(executable: executable, arguments: arguments, environment: environment)
        // SIGHUP stays ignored under `nohup`.
        request.inheritedSignals = [SIGTSTP, SIGHUP]
        group = try request.start { _ in }
        Self.signalledGroup.store(group, ordering: .sequentiallyConsistent)
        for number in Self.forwardedSignals {
            signal(number) { kill(-ForegroundJob.signalledGroup.load(ordering: .sequentiallyConsistent), $0) }
        }
        hasTerminal = tcgetpgrp(STDIN_FILENO) == getpgrp() && tcsetpgrp(STDIN_FILENO, group) == 0
        // Resume the command, in case SIGTTIN stopped it for reading the terminal before it was in the foreground.
        if hasTerminal { kill(-group, SIGCONT) }
    }

    /// Waits until the command exits, the deadline passes or the task is cancelled.
    /// - Returns: Whether the command has exited.
    @discardableResult
    public func wait(until deadline: ContinuousClock.Instant? = nil) async -> Bool {
        while true {
            var info = siginfo_t()
            // WNOWAIT leaves the zombie, so that the id of the group is not reused before `finish`.
            if waitid(P_PID, id_t(group), &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_signo != 0 { return true }
            if let deadline, .now >= deadline { return false }
            // The sleep fails only if the task is cancelled.
            do { try await Task.sleep(for: Self.pollInterval) } catch { return false }
        }
    }

    /// Sends SIGTERM to the command and its descendants, and SIGKILL when the command exits or the deadline passes.
    public func stop(by deadline: ContinuousClock.Instant) async {
        kill(-group, SIGTERM)
        await wait(until: deadline)
        kill(-group, SIGKILL)
    }

    /// Takes the terminal back and returns the exit status as a shell reports it. Call it once, after the command has
    /// exited or was stopped.
    public func finish() -> Int32 {
        for number in Self.forwardedSignals { signal(number, SIG_DFL) }
        var status: Int32 = 0
        while waitpid(group, &status, 0) < 0 && errno == EINTR {}
        if hasTerminal { tcsetpgrp(STDIN_FILENO, getpgrp()) }
        return status & 0x7f == 0 ? (status >> 8) & 0xff : 128 + status & 0x7f
    }
}
