import BackupFormat
import Client
import JSON
import NIOCore
import NIOPosix
import Posix
import Synchronization

/// Takes a backup from whichever node can give one, through the public API, and checks it while it is saved.
///
/// When a node fails in the middle, the backup begins anew with the next.
public final class BackupDownload: Sendable {
    public struct Outcome: Sendable {
        public var manifest: BackupManifest
        /// nil: it went to standard output.
        public var path: String?
        public var bytes: Int
    }

    /// One node gave no backup. Another may.
    private struct NodeFailure: Error {
        var reason: String
        /// The node was there and said "not now", so it is worth asking again.
        var isPassing = false
    }

    /// In place of a path, this stands for standard output.
    public static let standardOutput = "-"
    /// How often a silent connection is looked after.
    private static let pollMilliseconds: Int64 = 250
    private static let refusalBytesMax = 4_096

    private let client: MemoryClient
    private let progress: ProgressLine
    private let opened = Mutex<BackupOutput?>(nil)

    /// - Parameter client: its call timeout bounds the wait for a node that is ready, and each silence of that node, but
    ///   not the backup as a whole.
    public init(_ client: MemoryClient, progress: ProgressLine) {
        self.client = client
        self.progress = progress
    }

    private var patience: Duration { .milliseconds(client.options.callTimeoutMilliseconds) }

    /// - Parameters:
    ///   - path: a file, a directory in which the file is named after the backup, or `standardOutput`.
    ///   - mayReplace: a file of that name gives way, once the new one is whole.
    /// - Throws: `ToolError`, or `CancellationError`.
    public func run(to path: String, mayReplace: Bool) async throws -> Outcome {
        var output = try opened.withLock { opened throws(ToolError) in
            let output = try BackupOutput(path: path, mayReplace: mayReplace)
            opened = output
            return output
        }
        defer { output.close() }
        let deadline = ContinuousClock.now + patience
        var failures = [NodeFailure?](repeating: nil, count: client.endpoints.count)
        repeat {
            for place in failures.indices where failures[place]?.isPassing != false {
                do {
                    let manifest = try await take(from: place, into: &output)
                    progress.show("syncing")
                    return Outcome(manifest: manifest, path: try output.commit(manifest), bytes: output.writtenBytes)
                } catch let failure as NodeFailure {
                    try Task.checkCancellation()
                    failures[place] = failure
                    let text = "\(client.endpoints[place]): \(failure.reason)"
                    let hadBegun = output.writtenBytes > 0
                    guard try output.beginAnew() else { throw ToolError("\(text). What was written is no backup") }
                    if hadBegun, place + 1 < failures.count { progress.note("warning: \(text); trying the next node") }
                }
            }
            guard failures.contains(where: { $0?.isPassing == true }) else { break }
            try await Task.sleep(for: .milliseconds(2 * Self.pollMilliseconds))
        } while ContinuousClock.now < deadline
        let lines = zip(client.endpoints, failures).map { "\n  \($0): \($1?.reason.escapedLine ?? "")" }
        throw ToolError("no backup was made:" + lines.joined())
    }

    /// Removes the unfinished file, for a process that is about to end in the middle of `run`. Any thread.
    public func abandon() { opened.withLock { $0?.removePartial() } }

    private func take(from place: Int, into output: inout BackupOutput) async throws -> BackupManifest {
        let endpoint = client.endpoints[place]
        // The usual client knows best what to say of a wrong port, certificate or key.
        let before = try await status(of: place)
        var request = ClientRequest(method: "GET", target: "/cluster/v1/backup")
        if let key = client.options.apiKey { request.headers.append(.init("X-API-Key", key)) }
        do {
            let loop = MultiThreadedEventLoopGroup.singleton.next()
            let connection = try await HTTPConnection.connect(to: endpoint, on: loop).get()
            defer { connection.close() }
            let stream = try await StreamedResponse(request.prepared(for: endpoint), on: connection)
            return try await save(stream, from: place, before, into: &output)
        } catch let error as ExchangeError {
            let isCut = output.writtenBytes > 0 && error == .closed(afterSending: true)
            throw NodeFailure(reason: isCut ? "the connection ended after \(output.writtenBytes) bytes" : "\(error)")
        } catch let error as BackupError {
            throw NodeFailure(reason: "what it sent \(error)")
        }
    }

    private func save(
        _ stream: StreamedResponse, from place: Int, _ before: NodeReport, into output: inout BackupOutput
    ) async throws -> BackupManifest {
        var decoder = BackupDecoder()
        var lastSign = ContinuousClock.now
        var refusal = [UInt8]()
        while true {
            let piece = try await stream.next(within: .milliseconds(Self.pollMilliseconds))
            try Task.checkCancellation()
            let bytes = piece.response?.bodyBytes ?? []
            if let status = piece.response?.status, status != 200 {
                refusal += bytes
                if piece.isLast || refusal.count > Self.refusalBytesMax { throw Self.failure(status, refusal) }
            } else if piece.response != nil {
                let isFirst = decoder.manifest == nil
                _ = try decoder.take(bytes[...])
                if let wholeBytes = decoder.wholeBytes {
                    if isFirst { try output.requireRoom(bytes: wholeBytes) }
                    progress.show("receiving", done: decoder.takenBytes, of: wholeBytes)
                }
                let manifest = piece.isLast ? try decoder.finish() : nil
                try output.write(bytes)
                if let manifest { return manifest }
            } else if await showCopying(of: place, since: before) {
                lastSign = .now
            }
            if !bytes.isEmpty { lastSign = .now }
            guard ContinuousClock.now < lastSign + patience else {
                throw NodeFailure(reason: "it was silent for \(patience.components.seconds) s")
            }
        }
    }

    /// A node sends nothing while it copies a large database, but its status shows that it lives and how far it is.
    /// - Returns: whether it answered.
    private func showCopying(of place: Int, since before: NodeReport) async -> Bool {
        func bytes(_ part: String, _ report: NodeReport) -> Int {
            report.document["storage"]?["parts"]?[part]?["bytes"]?.integerValue ?? 0
        }
        do throws(ClientError) {
            let now = try await client.status(of: place)
            progress.show(
                "node \(now.nodeID) copies", done: bytes("snapshots", now) - bytes("snapshots", before),
                of: bytes("database", now))
            return true
        } catch {
            if case .refused = error { return true }
            return false
        }
    }

    private func status(of place: Int) async throws -> NodeReport {
        let timeout = min(
            client.options.attemptTimeoutMilliseconds,
            client.options.callTimeoutMilliseconds / Int64(client.endpoints.count))
        do throws(ClientError) { return try await client.status(of: place, timeoutMilliseconds: timeout) } catch {
            switch error {
            case .refused(_, let status, let message): throw Self.failure(status, Array(message.utf8))
            case .allEndpointsFailed(let failures, _): throw NodeFailure(reason: failures.map(\.reason).joined())
            case .tlsRequired: throw NodeFailure(reason: ClientError.tlsAdvice)
            case .unexpectedAnswer(_, let reason): throw NodeFailure(reason: reason)
            default: throw ToolError("\(error)")
            }
        }
    }

    private static func failure(_ status: Int, _ body: [UInt8]) -> any Error {
        // A body that is not JSON is the message itself.
        let said = (try? JSONValue.parse(body))?["error"]?.stringValue
        let message = said ?? String(decoding: body.prefix(400), as: UTF8.self)
        switch status {
        case 401, 403:
            return ToolError(
                "\(message). A backup needs a key with admin in **: give it by \(ClientOptions.keyVariable) or --api-key"
            )
        case 404:
            return NodeFailure(
                reason: "its build makes no backups; upgrade it, or stop it and copy its data directory")
        default:
            return NodeFailure(reason: "\(status) \(message)", isPassing: status == 503 || status == 429)
        }
    }
}
