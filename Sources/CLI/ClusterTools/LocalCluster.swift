import Client
import Posix
import Synchronization

/// A cluster of real nodes that run on loopback as child processes.
///
/// The caller must stop all children before it exits. A node that exits is restarted only on request, so crashes stay
/// visible.
public final class LocalCluster: Sendable {
    public let layout: ClusterLayout
    private let executable: String
    private let environment: [String: String]
    /// The processes in the order of the layout. An entry is nil until that node is first started.
    private let children: Mutex<[ChildProcess?]>

    /// - Parameter embeds: Whether the nodes may use an embedding model if one is installed. Fault-injection tests of
    ///   consensus turn this off, so that they do not measure embedding time.
    public init(layout: ClusterLayout, executable: String, embeds: Bool = true) {
        environment = embeds ? [:] : ["MNEME_EMBEDDINGS": "off"]
        self.layout = layout
        self.executable = executable
        children = Mutex(Array(repeating: nil, count: layout.members.count))
    }

    public var endpoints: [Endpoint] { layout.endpoints }

    /// Starts every initial member that is not running.
    public func startAll() throws(ToolError) {
        try layout.prepareDirectories()
        for index in layout.initialMembers.indices { try start(index) }
    }

    /// Starts an initial member, or restarts a member that already has a data directory.
    /// - Parameter index: The member's index in the layout.
    /// - Parameter executable: A build to run instead of the cluster's default executable.
    /// - Returns: The process ID.
    @discardableResult
    public func start(_ index: Int, executable: String? = nil) throws(ToolError) -> Int32 {
        try start(index, layout.arguments(for: layout.members[index]), executable: executable)
    }

    /// Stops one member gracefully with SIGTERM, so that it is not reported as an unexpected exit.
    /// - Throws: If the process does not exit in time or exits with a nonzero code.
    public func stop(_ index: Int, within limit: Duration) async throws(ToolError) {
        child(index)?.send(SignalNumber.terminate)
        try await requireCleanExit(index, "was stopped", within: limit)
    }

    /// Starts a member and has it join the cluster at these endpoints.
    public func join(
        _ index: Int, through endpoints: [Endpoint], replacing replaced: UInt64? = nil
    )
        throws(ToolError)
    {
        let member = layout.members[index]
        try start(index, layout.arguments(for: member, joining: endpoints, replacing: replaced))
    }

    /// Waits for a member that was removed from the cluster to exit on its own, so that it is not reported as an
    /// unexpected exit.
    /// - Throws: If the process does not exit in time or exits with a nonzero code.
    public func awaitRemovedMember(_ index: Int, within limit: Duration) async throws(ToolError) {
        try await requireCleanExit(index, "was removed", within: limit)
    }

    private func requireCleanExit(_ index: Int, _ why: String, within limit: Duration) async throws(ToolError) {
        let id = layout.members[index].id
        guard let exit = await child(index)?.exited(within: limit) else {
            throw ToolError("node \(id) \(why) but did not exit within \(limit.milliseconds) ms")
        }
        guard exit == .code(0) else {
            throw ToolError(
                "node \(id) \(why) and ended with \(exit)\(OutputTail.text(of: layout.members[index].logPath))")
        }
        children.withLock { $0[index] = nil }
    }

    @discardableResult
    private func start(
        _ index: Int, _ arguments: [String], executable other: String? = nil
    ) throws(ToolError) -> Int32 {
        let member = layout.members[index]
        if let running = child(index), running.exit == nil { return running.processID }
        for port in [member.httpPort, member.raftPort] where !LoopbackPorts.isFree(port) {
            throw ToolError("node \(member.id): port \(port) on 127.0.0.1 is in use")
        }
        let child = try ChildProcess(
            executable: other ?? executable, arguments: arguments, outputPath: member.logPath,
            environment: environment)
        children.withLock { $0[index] = child }
        return child.processID
    }

    /// Returns the process of the member with this layout index, or nil if it was never started or was stopped cleanly.
    public func child(_ index: Int) -> ChildProcess? { children.withLock { $0[index] } }

    /// Sends SIGKILL to a member and waits until its process has exited.
    public func kill(_ index: Int) async throws(ToolError) {
        guard let child = child(index) else { return }
        child.send(SignalNumber.kill)
        guard await child.exited(within: .seconds(10)) != nil else {
            throw ToolError("node \(layout.members[index].id) did not exit within 10 s of SIGKILL")
        }
    }

    /// Sends a signal to all children without waiting. Intended for signal handlers and error paths.
    public func signalAll(_ signal: Int32) {
        for child in children.withLock({ $0 }) { child?.send(signal) }
    }

    /// Sends SIGTERM to all nodes, waits up to `limit`, and kills those that are still running.
    /// - Returns: The IDs of the members that had to be killed.
    @discardableResult
    public func stopAll(within limit: Duration = .seconds(10)) async -> [UInt64] {
        signalAll(SignalNumber.terminate)
        let clock = ContinuousClock()
        let deadline = clock.now + limit
        var killed: [UInt64] = []
        for (index, member) in layout.members.enumerated() {
            guard let child = child(index), child.exit == nil else { continue }
            let remaining = max(.zero, deadline - clock.now)
            if await child.exited(within: remaining) == nil {
                child.send(SignalNumber.kill)
                _ = await child.exited(within: .seconds(10))
                killed.append(member.id)
            }
        }
        return killed
    }

    /// Waits for a started member to exit. Returns nil on timeout or if the member has no process.
    public func exited(_ index: Int, within limit: Duration) async -> ChildExit? {
        await child(index)?.exited(within: limit)
    }

    /// Returns a message for each child that has exited, except for those that were stopped cleanly or removed.
    public func unexpectedExits() -> [String] {
        layout.members.enumerated().compactMap { index, member in
            guard let exit = child(index)?.exit else { return nil }
            return "node \(member.id) ended with \(exit)\(OutputTail.text(of: member.logPath))"
        }
    }
}

/// The numbers of the signals that the cluster tools use.
package enum SignalNumber {
    package static let interrupt: Int32 = 2
    package static let kill: Int32 = 9
    package static let terminate: Int32 = 15
}
