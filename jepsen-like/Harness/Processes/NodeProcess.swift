import ClusterTools
/// One node of the database under test, as a process that can be ended, stopped and started again.
///
/// It remembers which exits the harness caused, and signals only a child that it started.
import Foundation
import Posix
import Synchronization

public final class NodeProcess: Sendable {
    public struct Launch: Sendable {
        public var executable: String
        public var arguments: [String]
        public var environment: [String: String]
        /// It was told to end itself by signal 9 somewhere, which is no crash then.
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
        /// The present child may end by itself. A crash is never expected.
        var endIsExpected = false
        /// What the present child was sent, so that dying of it is no crash.
        var signals: Set<Int32> = []
        var unexpectedEnds: [String] = []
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

    /// How the last process ended; nil while it runs, and once somebody has asked for `unexpectedEnds`.
    public var exit: ChildExit? { state.withLock { $0.child?.exit } }

    /// Ends that nobody asked for: a crash, an assertion, a node that gave up.
    public var unexpectedEnds: [String] {
        noteEnd()
        return state.withLock { $0.unexpectedEnds }
    }

    /// The next process, and only that one, writes there instead of to the log.
    func divertNextOutput(to path: String) { state.withLock { $0.nextOutputPath = path } }

    public func start(_ launch: Launch) throws(HarnessError) {
        guard !isRunning else { return }
        noteEnd()
        let outputPath = state.withLock { $0.nextOutputPath.take() } ?? logPath
        let child = try operating { () throws(ToolError) in
            try ChildProcess(
                executable: launch.executable, arguments: launch.arguments, outputPath: outputPath,
                environment: launch.environment)
        }
        state.withLock { state in
            state.child = child
            state.isPaused = false
            state.endIsExpected = launch.killsItself
            state.signals = launch.killsItself ? [SIGKILL] : []
        }
    }

    /// kill -9, and wait until it is gone.
    /// - Returns: whether there was a process to kill.
    @discardableResult
    public func kill() async throws(HarnessError) -> Bool {
        guard let child = expectEnd(of: SIGKILL) else { return false }
        child.send(SIGKILL)
        guard await child.exited(within: .seconds(10)) != nil else {
            throw HarnessError("\(name) did not die of signal 9 within 10 s")
        }
        return true
    }

    /// SIGTERM, and wait.
    /// - Returns: how it ended; nil when there was no process.
    public func stop(within limit: Duration = .seconds(20)) async throws(HarnessError) -> ChildExit? {
        guard let child = expectEnd(of: SIGTERM) else { return nil }
        child.send(SIGCONT)
        child.send(SIGTERM)
        if let exit = await child.exited(within: limit) { return exit }
        state.withLock { _ = $0.signals.insert(SIGKILL) }
        child.send(SIGKILL)
        _ = await child.exited(within: .seconds(10))
        throw HarnessError("\(name) did not end within \(limit) of being asked to", isFinding: true)
    }

    /// A node that is allowed to end by itself, such as one that leaves the cluster or whose disk was damaged.
    public func expectItsEnd() { state.withLock { $0.endIsExpected = true } }
    /// It stays after all. That it ended until now is forgiven.
    public func expectItToRun() {
        noteEnd()
        state.withLock { $0.endIsExpected = false }
    }

    public func pause() -> Bool { signal(SIGSTOP, paused: true) }
    public func resume() -> Bool { signal(SIGCONT, paused: false) }

    /// The letter of the process state: `T` for a stopped one; nil where there is none.
    public var systemState: Character? {
        guard let processID, let text = FileManager.default.contents(atPath: "/proc/\(processID)/stat") else {
            return nil
        }
        // The name in parentheses may hold anything, spaces too.
        return String(decoding: text, as: UTF8.self).split(separator: ")").last?.dropFirst().first
    }

    /// Without waiting, for signal handlers and error paths.
    public func killAtOnce() { expectEnd(of: SIGKILL)?.send(SIGKILL) }

    private func signal(_ number: Int32, paused: Bool) -> Bool {
        state.withLock { state in
            guard let child = state.child, child.send(number) else { return false }
            state.isPaused = paused
            return true
        }
    }

    private func expectEnd(of signal: Int32) -> ChildProcess? {
        noteEnd()
        return state.withLock { state in
            guard let child = state.child, child.exit == nil else { return nil }
            state.endIsExpected = true
            state.signals.insert(signal)
            return child
        }
    }

    /// Looks whether the child ended behind our back.
    private func noteEnd() {
        state.withLock { state in
            guard let exit = state.child?.exit else { return }
            var isCrash = false
            if case .signal(let number) = exit { isCrash = !state.signals.contains(number) }
            if isCrash || !state.endIsExpected { state.unexpectedEnds.append("\(name) ended by itself with \(exit)") }
            state.child = nil
            state.isPaused = false
        }
    }
}
