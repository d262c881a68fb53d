import Foundation
import HTTPServer
import Logging
import NIOCore
import Synchronization

/// What makes a node a person's own: it listens on a Unix socket only, gives way when asked, and ends when nobody uses it.
public final class PersonalListener: Sendable {
    private static let interval = Duration.milliseconds(250)
    private static let yearSeconds: Int64 = 365 * 86_400

    private let directory: String
    private let socketName: String
    private let idleTime: Duration?
    private let generation: Int
    private let state = Mutex((lastUse: ContinuousClock.now, isAskedToEnd: false, socket: ino_t?.none))

    /// The process must hold the directory's lock and have the directory as its working directory. The socket is bound by
    /// its bare name, which is short enough wherever the directory is.
    /// - Parameter idleTime: nil is for a server, which stays and also listens on its port.
    public init(directory: String, socketName: String, idleTime: Duration?, generation: Int) {
        self.directory = directory
        self.socketName = socketName
        self.idleTime = idleTime
        self.generation = generation
    }

    var isOnlyListener: Bool { idleTime != nil }

    func makeServer(
        options: HTTPServerOptions, loops: any EventLoopGroup, logger: Logger, handler: @escaping HTTPServer.Handler
    ) -> HTTPServer {
        var options = options
        options.socketPath = socketName
        // The open connection of a quiet agent is what keeps the node.
        (options.idleTimeoutSeconds, options.headTimeoutSeconds) = (Self.yearSeconds, Self.yearSeconds)
        unlink(socketName)
        return HTTPServer(
            host: directory + "/" + socketName, port: 0, options: options, eventLoopGroup: loops, logger: logger,
            onBound: { [self] _ in
                state.withLock { ($0.lastUse, $0.socket) = (.now, Self.inode(socketName)) }
                logger.info("process \(getpid()) is ready at \(directory)/\(socketName)")
            },
            handler: { [self] request in
                state.withLock { $0.lastUse = .now }
                guard request.path == "/personal" else { return await handler(request) }
                if request.method == "DELETE" { state.withLock { $0.isAskedToEnd = true } }
                return .json(200, Array(#"{"generation":\#(generation),"pid":\#(getpid())}"#.utf8))
            })
    }

    /// Tells the node when to end. A client that connects just then is closed unanswered, and starts the next node.
    /// - Parameter vectorCount: the node stays while this changes, or what it took in last would never get its vectors.
    func watch(_ http: HTTPServer, _ ending: EndSignal, vectorCount: @Sendable () -> Int) async {
        let places = [directory, directory + "/data", directory + "/data/log/lock"]
        let inodes = [Self.inode(".")] + places.dropFirst().map(Self.inode)
        var lastCount = vectorCount()
        while true {
            let isUsed: Bool
            do {
                try await Task.sleep(for: Self.interval)
                isUsed = try await http.load().connections > 0
            } catch {
                return
            }
            // An orderly stop writes by path, which may by now be the directory of another node.
            if places.map(Self.inode) != inodes {
                ending.stopAtOnce("the data in \(directory) was removed or replaced")
            }
            let count = vectorCount()
            let isEmbedding = count != lastCount
            lastCount = count
            let isOver = state.withLock { state in
                if isUsed || isEmbedding { state.lastUse = .now }
                guard let socket = state.socket else { return false }
                let isIdle = idleTime.map { state.lastUse + $0 < .now } ?? false
                return state.isAskedToEnd || isIdle || Self.inode(socketName) != socket
            }
            if isOver { return ending.end(.stopped) }
        }
    }

    private static func inode(_ path: String) -> ino_t? {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_ino : nil
    }
}
