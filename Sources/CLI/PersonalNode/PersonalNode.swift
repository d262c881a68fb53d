import Client
import ClusterTools
import Foundation
import JSON
import NIOPosix
import Posix

/// Finds the user's personal node, the single node that all of their agents and commands share, or starts it in the
/// background.
///
/// A file lock decides which process starts the node. That process passes the locked descriptor to the node as its
/// standard input, so the lock is never free in between, and the kernel releases it however the node exits. There is no
/// PID file, and only the lock holder removes a socket.
public struct PersonalNode: Sendable {
    /// An executable that can run the node, and its generation number.
    public struct Build: Sendable {
        /// A running node is replaced only by a build with a higher generation, never by one that merely differs.
        public var generation: Int
        public var executable: String

        public init(generation: Int, executable: String) {
            self.generation = generation
            self.executable = executable
        }
    }

    /// The generation and process ID that a running node reports. All builds must keep this route and these fields.
    public struct Report: Sendable {
        public var generation: Int
        public var processID: Int
    }

    private static let route = "/personal"
    private static let pause = Duration.milliseconds(10)
    /// The maximum number of start attempts. A node that is killed during startup is retried, but one that always
    /// crashes is not retried forever.
    private static let startsMax = 3

    public let directory: PersonalDirectory
    private let build: Build

    public init(_ directory: PersonalDirectory, build: Build) {
        self.directory = directory
        self.build = build
    }

    /// Returns the node of another directory, started from the same build.
    public func sibling(in directory: PersonalDirectory) -> PersonalNode { PersonalNode(directory, build: build) }

    /// Starts the node, or replaces an older build, if necessary, and returns once a node responds at
    /// `directory.endpoint`.
    /// - Throws: Immediately if the directory is unusable or the node refuses to start, and otherwise at the deadline.
    public func ensureRunning(until deadline: ContinuousClock.Instant) async throws(ToolError) {
        try directory.prepare()
        var started = [ChildProcess]()
        var hasReplaced = false
        while true {
            if let report = await request("GET", until: deadline) {
                // Replace the node at most once, so that two builds cannot keep replacing each other.
                guard report.generation < build.generation, !hasReplaced else { return }
                try directory.record(build)
                hasReplaced = true
                try await stop(until: deadline)
            } else if started.allSatisfy({ $0.exit != nil }), let lock = try directory.lock() {
                defer { close(lock) }
                var newer = directory.newestBuild.flatMap { $0.generation > build.generation ? $0.executable : nil }
                if newer != nil, started.count == 1, started[0].exit?.isErrorExit == true {
                    // The recorded path of the newer build may now hold an older one, so try this build instead. That
                    // is safe, because a build refuses to start on data that it cannot read.
                    newer = nil
                } else if let exit = started.last?.exit, exit.isErrorExit || started.count == Self.startsMax {
                    throw ToolError("the node in \(directory.path) exited with \(exit): \(lastLogLine)")
                }
                started.append(try start(newer, holding: lock))
            }
            try await wait(until: deadline, "is not responding")
        }
    }

    /// Returns the running node's report, or nil if no node is running. It never starts a node.
    public func report(until deadline: ContinuousClock.Instant) async throws(ToolError) -> Report? {
        guard FileManager.default.fileExists(atPath: directory.path) else { return nil }
        try directory.prepare()
        while true {
            if let report = await request("GET", until: deadline) { return report }
            if let lock = try directory.lock() {
                close(lock)
                return nil
            }
            try await wait(until: deadline, "is not responding")
        }
    }

    /// Stops the node gracefully and waits until it has exited. An agent's next call starts a new one.
    public func stop(until deadline: ContinuousClock.Instant) async throws(ToolError) {
        guard let first = try await report(until: deadline) else { return }
        repeat {
            _ = await request("DELETE", until: deadline)
            try await wait(until: deadline, "did not stop in time")
        } while try await report(until: deadline)?.processID == first.processID
    }

    private func start(_ newer: String?, holding lock: Int32) throws(ToolError) -> ChildProcess {
        // A failure to record the build is not fatal, so that memories remain readable on a full disk.
        do { try directory.record(build) } catch { Console.error(block: "mneme: \(error)") }
        directory.rotateLog()
        // The executable that started this process may have been deleted since.
        let own = access(build.executable, X_OK) == 0 ? build.executable : "/proc/self/exe"
        return try ChildProcess(
            executable: newer ?? own, arguments: ["personal", "run", directory.path], outputPath: directory.logPath,
            input: lock)
    }

    /// Sends a request to the node's control route. Returns nil on any failure; callers use the lock to find out
    /// whether a node exists.
    private func request(_ method: String, until deadline: ContinuousClock.Instant) async -> Report? {
        do {
            let fields = try JSONValue.parse(
                await Self.exchange(method, Self.route, directory.endpoint, within: deadline - .now).bodyBytes)
            guard let generation = fields["generation"]?.integerValue, let id = fields["pid"]?.integerValue else {
                return nil
            }
            return Report(generation: generation, processID: id)
        } catch {
            return nil
        }
    }

    private func wait(until deadline: ContinuousClock.Instant, _ symptom: String) async throws(ToolError) {
        guard ContinuousClock.now < deadline else {
            throw ToolError(
                """
                the node that holds \(directory.path)/node.lock \(symptom): it is still starting, is suspended, runs \
                on another machine, or a sandbox hides its socket; see \(directory.logPath)
                """
            )
        }
        do { try await Task.sleep(for: Self.pause) } catch { throw ToolError("cancelled") }
    }

    private var lastLogLine: String {
        let log = FileManager.default.contents(atPath: directory.logPath) ?? Data()
        let line = String(decoding: log.suffix(2_048), as: UTF8.self).split(separator: "\n").last ?? "its log is empty"
        return "\(line) (see \(directory.logPath))"
    }
}

extension ChildExit {
    fileprivate var isErrorExit: Bool { if case .code(let code) = self { code != 0 } else { false } }
}

extension PersonalNode {
    /// Returns whether a server at `endpoint` should receive the commands that specify no endpoints.
    public static func isDefaultStore(_ endpoint: Endpoint) async -> Bool {
        guard !endpoint.belongsToAnotherPerson else { return false }
        return await isServed(at: endpoint)
    }

    /// A server that is slow or uses TLS still counts, because writing to a different store would be worse than an error.
    public static func isServed(at endpoint: Endpoint) async -> Bool {
        do {
            let response = try await exchange("GET", "/api/v1/health", endpoint, within: .milliseconds(500))
            return response.status >= 500 || response.bodyText.contains("ai-memory")
        } catch {
            return error as? ExchangeError != .connectFailed(SystemText.error(ECONNREFUSED))
                && error as? ExchangeError != .connectFailed(SystemText.error(ENETUNREACH))
        }
    }

    private static func exchange(
        _ method: String, _ target: String, _ endpoint: Endpoint, within time: Duration
    ) async throws -> HTTPResponse {
        let connection = KeptConnection(
            to: endpoint, security: nil, responseBytesMax: 1 << 20, on: MultiThreadedEventLoopGroup.singleton.next())
        let request = try ClientRequest(method: method, target: target).prepared(for: endpoint)
        let response = try await connection.exchange(request, timeoutMilliseconds: time.milliseconds)
        await connection.close()
        return response
    }
}
