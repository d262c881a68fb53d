import Client
import ClusterTools
import Foundation
import JSON
import NIOPosix
import Posix

/// Finds a person's own node, or starts it in the background.
///
/// One lock decides who starts it. The winner hands that very lock to the node as its standard input, so it is never free
/// in between, and the kernel frees it however the node ends. There is no file with a pid, and a socket is removed only by
/// the holder of the lock.
public struct PersonalNode: Sendable {
    public struct Build: Sendable {
        /// A node gives way to a build of a higher generation, and never to one that is only different.
        public var generation: Int
        public var executable: String

        public init(generation: Int, executable: String) {
            self.generation = generation
            self.executable = executable
        }
    }

    /// What a running node says of itself. All builds keep this route and these fields.
    public struct Report: Sendable {
        public var generation: Int
        public var processID: Int
    }

    private static let route = "/personal"
    private static let pause = Duration.milliseconds(10)
    /// A node that is killed while it starts is started again, but one that always crashes is not.
    private static let startsMax = 3

    public let directory: PersonalDirectory
    private let build: Build

    public init(_ directory: PersonalDirectory, build: Build) {
        self.directory = directory
        self.build = build
    }

    /// The node of another directory, started from the same build.
    public func sibling(in directory: PersonalDirectory) -> PersonalNode { PersonalNode(directory, build: build) }

    /// Returns when a node answers at `directory.endpoint`.
    /// - Throws: at once when the directory cannot be used or the node refuses to start, else at the deadline.
    public func reach(until deadline: ContinuousClock.Instant) async throws(ToolError) {
        try directory.prepare()
        var started = [ChildProcess]()
        var hasReplaced = false
        while true {
            if let report = await ask("GET", until: deadline) {
                // It is asked only once, so that two builds can never take turns for ever.
                guard report.generation < build.generation, !hasReplaced else { return }
                try directory.note(build)
                hasReplaced = true
                try await stop(until: deadline)
            } else if started.allSatisfy({ $0.exit != nil }), let lock = try directory.lock() {
                defer { close(lock) }
                var newer = directory.newestBuild.flatMap { $0.generation > build.generation ? $0.executable : nil }
                if newer != nil, started.count == 1, started[0].exit?.isRefusal == true {
                    // That path may hold an older build by now. This one refuses by itself what it cannot read.
                    newer = nil
                } else if let exit = started.last?.exit, exit.isRefusal || started.count == Self.startsMax {
                    throw ToolError("the node in \(directory.path) ended with \(exit): \(lastWords)")
                }
                started.append(try start(newer, holding: lock))
            }
            try await wait(until: deadline, "does not answer")
        }
    }

    /// nil when no node runs.
    public func report(until deadline: ContinuousClock.Instant) async throws(ToolError) -> Report? {
        guard FileManager.default.fileExists(atPath: directory.path) else { return nil }
        try directory.prepare()
        while true {
            if let report = await ask("GET", until: deadline) { return report }
            if let lock = try directory.lock() {
                close(lock)
                return nil
            }
            try await wait(until: deadline, "does not answer")
        }
    }

    /// Has the node finish its requests, and waits until it has ended. An agent's next call starts another.
    public func stop(until deadline: ContinuousClock.Instant) async throws(ToolError) {
        guard let first = try await report(until: deadline) else { return }
        repeat {
            _ = await ask("DELETE", until: deadline)
            try await wait(until: deadline, "does not stop")
        } while try await report(until: deadline)?.processID == first.processID
    }

    private func start(_ newer: String?, holding lock: Int32) throws(ToolError) -> ChildProcess {
        // On a full disk the memories can still be read.
        do { try directory.note(build) } catch { Console.error(block: "mneme: \(error)") }
        directory.rotateLog()
        // An agent can outlive the file that it was started from.
        let own = access(build.executable, X_OK) == 0 ? build.executable : "/proc/self/exe"
        return try ChildProcess(
            executable: newer ?? own, arguments: ["personal", "run", directory.path], outputPath: directory.logPath,
            input: lock)
    }

    /// Whatever keeps the answer away, the lock tells whether there is a node.
    private func ask(_ method: String, until deadline: ContinuousClock.Instant) async -> Report? {
        do {
            let facts = try JSONValue.parse(
                await Self.exchange(method, Self.route, directory.endpoint, within: deadline - .now).bodyBytes)
            guard let generation = facts["generation"]?.integerValue, let id = facts["pid"]?.integerValue else {
                return nil
            }
            return Report(generation: generation, processID: id)
        } catch {
            return nil
        }
    }

    private func wait(until deadline: ContinuousClock.Instant, _ trouble: String) async throws(ToolError) {
        guard ContinuousClock.now < deadline else {
            throw ToolError(
                "the node that holds \(directory.path)/node.lock \(trouble): it is still starting, is suspended, runs on "
                    + "another machine, or a sandbox hides its socket; see \(directory.logPath)")
        }
        do { try await Task.sleep(for: Self.pause) } catch { throw ToolError("cancelled") }
    }

    private var lastWords: String {
        let log = FileManager.default.contents(atPath: directory.logPath) ?? Data()
        let line = String(decoding: log.suffix(2_048), as: UTF8.self).split(separator: "\n").last ?? "it wrote nothing"
        return "\(line) (see \(directory.logPath))"
    }
}

extension ChildExit {
    fileprivate var isRefusal: Bool { if case .code(let code) = self { code != 0 } else { false } }
}

extension PersonalNode {
    /// Whether commands without endpoints belong to the server at `endpoint`. One that is slow or speaks TLS still counts,
    /// because writing to another store would be worse than an error.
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
