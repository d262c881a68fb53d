import ClusterTools
import Foundation
import Posix
import Synchronization

/// One node of the database under test, as a process that can be killed, paused and restarted.
///
/// It tracks which exits the harness caused, and sends signals only to a child that it started.
public final class NodeProcess: Sendable {
    /// The command line and environment with which a node is started.
    public struct Launch: Sendable {
        public var executable: String
        public var arguments: [String]
        public var environment: [String: String]
        /// Whether the process is expected to kill itself with SIGKILL at a failpoint, which then does not count as a
        /// crash.
        public var killsItself = false
        public init(executable: String, arguments: [String], environment: [String: String] = [:]) {
            self.executable = executable
            self.arguments = arguments
            self.environment = environment
        }
    }
    private struct State {
        var child: ChildProcess?
        var isPaused = false
        /// Whether the current process is allowed to exit by itself. A crash is never allowed.
        var isExitExpected = false
        /// The signals sent to the current process. Dying of one of them is not a crash.
        var signals: Set<Int32> = []
        var unexpectedExits: [String] = []
        var nextOutputPath: String?
    }

    public let name: String
    public let logPath: String
    private let state = Mutex(State())

    public init(name: String, logPath: String) {
        self.name = name
        self.logPath = logPath
    }

    public var isRunning: Bool { state.withLock { $0.child.map { $0.exit == nil } ?? false } }
    public var isPaused: Bool { state.withLock { $0.isPaused } }
    public var processID: Int32? {
        state.withLock { state in state.child.flatMap { $0.exit == nil ? $0.processID : nil } }
    }

    /// The exit status of the last process. It is nil while the process runs, and after `unexpectedExits` has been
    /// read.
    public var exit: ChildExit? { state.withLock { $0.child?.exit } }

    /// Descriptions of the exits that the harness did not cause or allow, such as crashes, failed assertions and fatal
    /// errors.
    public var unexpectedExits: [String] {
        recordExit()
        return state.withLock { $0.unexpectedExits }
    }

    /// Redirects the output of the next process only, from the log file to this path.
    func divertNextOutput(to path: String) { state.withLock { $0.nextOutputPath = path } }

    /// Starts the process, unless it is already running.
    public func start(_ launch: Launch) throws(HarnessError) {
        guard !isRunning else { return }
        recordExit()
        let outputPath = state.withLock { $0.nextOutputPath.take() } ?? logPath
        let child = try mappingToolErrors { () throws(ToolError) in
            try ChildProcess(
                executable: launch.executable, arguments: launch.arguments, outputPath: outputPath,
                environment: launch.environment)
        }
        state.withLock { state in
            state.child = child
            state.isPaused = false
            state.isExitExpected = launch.killsItself
            state.signals = launch.killsItself ? [SIGKILL] : []
        }
    }

    /// Sends SIGKILL and waits for the process to exit.
    /// - Returns: Whether there was a process to kill.
    @discardableResult
    public func kill() async throws(HarnessError) -> Bool {
        guard let child = expectExit(of: SIGKILL) else { return false }
        child.send(SIGKILL)
        guard await child.exited(within: .seconds(10)) != nil else {
            throw HarnessError("\(name) did not exit within 10 s of SIGKILL")
        }
        return true
    }

    /// Sends SIGTERM and waits for the process to exit. If it exceeds the limit, kills it and throws a finding.
    /// - Returns: The exit status, or nil if no process was running.
    public func stop(within limit: Duration = .seconds(20)) async throws(HarnessError) -> ChildExit? {
        guard let child = expectExit(of: SIGTERM) else { return nil }
        child.send(SIGCONT)
        child.send(SIGTERM)
        if let exit = await child.exited(within: limit) { return exit }
        state.withLock { _ = $0.signals.insert(SIGKILL) }
        child.send(SIGKILL)
        _ = await child.exited(within: .seconds(10))
        throw HarnessError("\(name) did not exit within \(limit) of being asked to stop", isFinding: true)
    }

    /// Allows the node to exit by itself, for example because it is being removed or its disk was damaged.
    public func allowExit() { state.withLock { $0.isExitExpected = true } }
    /// Requires the node to keep running again. An exit before this call is still not reported.
    public func disallowExit() {
        recordExit()
        state.withLock { $0.isExitExpected = false }
    }

    public func pause() -> Bool { signal(SIGSTOP, paused: true) }
    public func resume() -> Bool { signal(SIGCONT, paused: false) }

    /// The process state letter from /proc, such as `T` for stopped, or nil if there is no process.
    public var systemState: Character? { processID.flatMap(Self.systemState(of:)) }

    /// The same for any process or thread.
    static func systemState(of id: pid_t) -> Character? {
        guard let text = FileManager.default.contents(atPath: "/proc/\(id)/stat") else { return nil }
        // The command name in parentheses can contain any character, including spaces.
        return String(decoding: text, as: UTF8.self).split(separator: ")").last?.dropFirst().first
    }

    /// Sends SIGKILL without waiting, for signal handlers and error paths.
    public func killWithoutWaiting() { expectExit(of: SIGKILL)?.send(SIGKILL) }

    private func signal(_ number: Int32, paused: Bool) -> Bool {
        state.withLock { state in
            guard let child = state.child, child.send(number) else { return false }
            state.isPaused = paused
            return true
        }
    }

    private func expectExit(of signal: Int32) -> ChildProcess? {
        recordExit()
        return state.withLock { state in
            guard let child = state.child, child.exit == nil else { return nil }
            state.isExitExpected = true
            state.signals.insert(signal)
            return child
        }
    }

    /// Checks whether the process has exited, and records the exit if it was unexpected.
    private func recordExit() {
        state.withLock { state in
            guard let exit = state.child?.exit else { return }
            var isCrash = false
            if case .signal(let number) = exit { isCrash = !state.signals.contains(number) }
            if isCrash || !state.isExitExpected {
                state.unexpectedExits.append("\(name) exited unexpectedly with \(exit)")
            }
            state.child = nil
            state.isPaused = false
        }
    }
}
