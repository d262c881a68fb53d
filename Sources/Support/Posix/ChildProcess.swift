import Foundation
import MnemeThreads
import Synchronization

/// How a child process ended.
public enum ChildExit: Hashable, Sendable, CustomStringConvertible {
    case code(Int32)
    case signal(Int32)

    public var description: String {
        switch self {
        case .code(let code): "exit code \(code)"
        case .signal(let signal): "signal \(signal)"
        }
    }
}

/// A running child process in its own process group, which can be signalled and awaited.
///
/// A pid is never signalled after it was reaped, because it may by then belong to another process.
public final class ChildProcess: Sendable {
    private struct State {
        var exit: ChildExit?
        var nextWaiter = 0
        var waiters: [(id: Int, continuation: CheckedContinuation<ChildExit?, Never>)] = []
    }

    public let processID: pid_t
    private let state = Mutex(State())

    /// Starts `executable` with stdin from `/dev/null`, and with stdout and stderr appended to a file.
    ///
    /// The child gets its own process group, so that Ctrl-C at the terminal reaches only the parent. Its signal
    /// handling is reset to the defaults, because ignored signals would otherwise be inherited.
    /// - Parameters:
    ///   - environment: Variables to add to this process's environment.
    ///   - input: A descriptor to use as standard input. If given, the child also gets its own session.
    ///   - output: A descriptor to use as standard output, instead of the file.
    /// - Throws: `ToolError` naming the executable or the file.
    public init(
        executable: String, arguments: [String], outputPath: String, environment: [String: String?] = [:],
        input: Int32? = nil, output: Int32? = nil
    ) throws(ToolError) {
        let request = SpawnRequest(
            executable: executable, arguments: arguments, environment: environment, hasOwnSession: input != nil)
        processID = try request.start { actions in
            if let input {
                posix_spawn_file_actions_adddup2(&actions, input, 0)
            } else {
                posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
            }
            posix_spawn_file_actions_addopen(&actions, 1, outputPath, O_WRONLY | O_CREAT | O_APPEND, 0o644)
            posix_spawn_file_actions_adddup2(&actions, 1, 2)
            if let output { posix_spawn_file_actions_adddup2(&actions, output, 1) }
        }
        // The thread retains this object until the child is reaped, so no zombie remains and the exit status is kept.
        do { try SystemThread.start("mneme-child", { self.reap() }) } catch {
            // Without the thread, the child's exit cannot be detected.
            kill(-processID, SIGKILL)
            reap()
            throw ToolError("start \(executable)", errno: error.errorNumber)
        }
    }

    /// The exit status, once the child has ended and been reaped.
    public var exit: ChildExit? { state.withLock { $0.exit } }

    /// Signals the child unless it was reaped.
    /// - Returns: Whether the signal was sent.
    @discardableResult
    public func send(_ signal: Int32) -> Bool {
        state.withLock { state in
            // Reaping happens under the same lock, so the pid is still this child's.
            guard state.exit == nil else { return false }
            return kill(processID, signal) == 0
        }
    }

    /// Waits for the child to exit.
    /// - Returns: Nil if it does not exit within `limit`.
    public func exited(within limit: Duration) async -> ChildExit? {
        await withCheckedContinuation { continuation in
            let waiter: Int? = state.withLock { state in
                if state.exit != nil { return nil }
                state.nextWaiter += 1
                state.waiters.append((state.nextWaiter, continuation))
                return state.nextWaiter
            }
            guard let waiter else {
                continuation.resume(returning: exit)
                return
            }
            let (seconds, attoseconds) = limit.components
            let nanoseconds = Int(seconds) * 1_000_000_000 + Int(attoseconds / 1_000_000_000)
            DispatchQueue.global().asyncAfter(deadline: .now() + .nanoseconds(nanoseconds)) {
                self.giveUp(waiter)
            }
        }
    }

    private func giveUp(_ waiter: Int) {
        let continuation = state.withLock { state -> CheckedContinuation<ChildExit?, Never>? in
            guard let index = state.waiters.firstIndex(where: { $0.id == waiter }) else { return nil }
            return state.waiters.remove(at: index).continuation
        }
        continuation?.resume(returning: nil)
    }

    /// Blocks the calling thread until the child exits, then records its status.
    private func reap() {
        var info = siginfo_t()
        // WNOWAIT leaves the zombie, so that the pid cannot be reused before the lock is held.
        while waitid(P_PID, id_t(processID), &info, WEXITED | WNOWAIT) != 0 && errno == EINTR {}
        let (exit, waiters) = state.withLock { state -> (ChildExit, [CheckedContinuation<ChildExit?, Never>]) in
            var status: Int32 = 0
            while waitpid(processID, &status, 0) < 0 && errno == EINTR {}
            let exit: ChildExit = status & 0x7f == 0 ? .code((status >> 8) & 0xff) : .signal(status & 0x7f)
            state.exit = exit
            defer { state.waiters = [] }
            return (exit, state.waiters.map(\.continuation))
        }
        for waiter in waiters { waiter.resume(returning: exit) }
    }
}
