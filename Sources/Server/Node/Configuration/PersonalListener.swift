import Foundation
import HTTPServer
import Logging
import NIOCore
import Operations
import Service
import Synchronization

/// The Unix socket listener of a personal node, a single node that starts on demand for one user's agents and commands.
/// The listener stops the node on request, or after a period without use.
public final class PersonalListener: Sendable {
    private static let interval = Duration.milliseconds(250)
    private static let yearSeconds: Int64 = 365 * 86_400

    private let directory: String
    private let socketName: String
    private let idleTime: Duration?
    private let generation: Int
    private let owner: pid_t?
    private let activity = Activity()
    private let state = Mutex((lastUse: ContinuousClock.now, isAskedToEnd: false, socket: ino_t?.none))

    /// Creates the listener. The process must hold the lock on `directory` and use it as its working directory. The
    /// socket is bound by its relative name, so a long directory path cannot exceed the limit for socket paths.
    /// - Parameters:
    ///   - idleTime: How long the node may be unused before it stops. Nil is for a server, which has no idle timeout
    ///     and also listens on its TCP port.
    ///   - generation: The build's rank, reported at `/personal`. A client with a higher one replaces the node.
    ///   - owner: For a temporary store, the process after whose end the node removes the directory and exits.
    public init(directory: String, socketName: String, idleTime: Duration?, generation: Int, owner: pid_t? = nil) {
        self.directory = directory
        self.socketName = socketName
        self.idleTime = idleTime
        self.generation = generation
        self.owner = owner
    }

    private var socketInode: ino_t? { DataFilesCheck.status(of: socketName)?.st_ino }
    var isOnlyListener: Bool { stopsWhenIdle }
    var stopsWhenIdle: Bool { idleTime != nil }

    func makeServer(
        options: HTTPServerOptions, loops: any EventLoopGroup, logger: Logger, files: DataFilesCheck,
        handler: @escaping HTTPServer.Handler
    ) -> HTTPServer {
        var options = options
        options.socketPath = socketName
        // An open connection keeps the node running even if its agent is idle, so connections must not time out.
        options.idleTimeoutSeconds = Self.yearSeconds
        options.headTimeoutSeconds = Self.yearSeconds
        unlink(socketName)
        return HTTPServer(
            host: directory + "/" + socketName, port: 0, options: options, eventLoopGroup: loops, logger: logger,
            onBound: { [self] _ in
                state.withLock {
                    $0.lastUse = .now
                    $0.socket = socketInode
                }
                logger.info("process \(getpid()) is ready at \(directory)/\(socketName)")
            },
            handler: { [self] request in
                state.withLock { $0.lastUse = .now }
                // A user may remove a store and use it again at once. A client that gets no response starts a new node.
                files.requireDirectory()
                defer { files.requireDirectory() }
                guard request.path == "/personal" else { return await handler(request) }
                if request.method == "DELETE" {
                    state.withLock { $0.isAskedToEnd = true }
                    activity.signal()
                }
                return .json(200, Array(#"{"generation":\#(generation),"pid":\#(getpid())}"#.utf8))
            })
    }

    /// Stops the node when it is idle, is asked to stop, or loses its socket. A client that connects at that moment is
    /// disconnected without a response and starts a new node.
    /// - Parameters:
    ///   - leases: The node keeps running while a lease is held, because a lease ages only on a running node.
    ///   - vectorCount: The node keeps running while this changes, so that the latest memories get embedded.
    func monitor(
        _ http: HTTPServer, _ ending: StopSignal, _ files: DataFilesCheck, _ leases: LeaseTimer,
        vectorCount: @Sendable () -> Int
    ) async {
        var lastCount = vectorCount()
        let watch = Task { await FolderWatch.run([directory]) { self.activity.signal() } }
        defer { watch.cancel() }
        let listener = activity.makeListener()
        // Use is sampled, so the node may stop a hundredth of the idle time early or late.
        while await listener.wait(
            atLeast: Self.interval, atMost: idleTime.map { min($0 / 100, FolderWatch.silenceMax) })
        {
            let isUsed: Bool
            do {
                isUsed = try await http.load().connections > 0
            } catch {
                return
            }
            // A removed directory has lost its socket too, but must not cause a graceful shutdown.
            files.requireDirectory()
            if let owner, kill(owner, 0) != 0 {
                ending.exitImmediately("the owner of the temporary store has ended", cleanUp: removeDirectory)
            }
            let count = vectorCount()
            let isEmbedding = count != lastCount
            lastCount = count
            let isOver = state.withLock { state in
                if isUsed || isEmbedding || leases.isTiming || owner != nil { state.lastUse = .now }
                guard let socket = state.socket else { return false }
                let isIdle = idleTime.map { state.lastUse + $0 < .now } ?? false
                return state.isAskedToEnd || isIdle || socketInode != socket
            }
            if isOver { return ending.end(.stopped) }
        }
    }

    /// Makes several attempts, because the node's other threads can still create and rename files.
    private func removeDirectory() {
        for _ in 0..<10 where access(directory, F_OK) == 0 {
            // There is no caller to report a failure to.
            try? FileManager.default.removeItem(atPath: directory)
        }
    }
}
