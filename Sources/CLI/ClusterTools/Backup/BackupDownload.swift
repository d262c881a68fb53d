import BackupFormat
import Client
import JSON
import NIOCore
import NIOPosix
import Posix
import Synchronization

/// Downloads a backup through the public API from the first node that can provide one, and verifies it while saving it.
///
/// If a node fails during the transfer, the download restarts from the beginning with the next node.
public final class BackupDownload: Sendable {
    /// The manifest, location and size of a completed backup.
    public struct Outcome: Sendable {
        public var manifest: BackupManifest
        /// The path of the backup file, or nil if the backup was written to standard output.
        public var path: String?
        public var bytes: Int
    }

    /// One node failed to provide a backup. Another node may still succeed.
    private struct NodeFailure: Error {
        var reason: String
        /// Whether the node reported a temporary condition (503 or 429), so that it is worth retrying.
        var isTransient = false
    }

    /// The path argument that selects standard output.
    public static let standardOutput = "-"
    /// How long to wait for data before checking for cancellation and for a timeout.
    private static let pollMilliseconds: Int64 = 250
    private static let errorBodyBytesMax = 4_096

    private let client: MemoryClient
    private let progress: ProgressLine
    private let opened = Mutex<BackupOutput?>(nil)

    /// - Parameter client: Its call timeout limits both the wait for an available node and the time for which that node
    ///   may be silent. It does not limit the total duration of the backup.
    public init(_ client: MemoryClient, progress: ProgressLine) {
        self.client = client
        self.progress = progress
    }

    private var idleTimeout: Duration { .milliseconds(client.options.callTimeoutMilliseconds) }

    /// Downloads a backup to `path`, trying the nodes in order and retrying those that are temporarily unavailable.
    /// - Parameters:
    ///   - path: A file, a directory (the file name is then generated from the manifest), or `standardOutput`.
    ///   - mayReplace: Whether an existing file is replaced once the new backup is complete.
    /// - Throws: `ToolError` or `CancellationError`.
    public func run(to path: String, mayReplace: Bool) async throws -> Outcome {
        var output = try opened.withLock { opened throws(ToolError) in
            let output = try BackupOutput(path: path, mayReplace: mayReplace)
            opened = output
            return output
        }
        defer { output.close() }
        let deadline = ContinuousClock.now + idleTimeout
        var failures = [NodeFailure?](repeating: nil, count: client.endpoints.count)
        repeat {
            for index in failures.indices where failures[index]?.isTransient != false {
                do {
                    let manifest = try await download(from: index, into: &output)
                    progress.show("syncing")
                    return Outcome(manifest: manifest, path: try output.commit(manifest), bytes: output.writtenBytes)
                } catch let failure as NodeFailure {
                    try Task.checkCancellation()
                    failures[index] = failure
                    let text = "\(client.endpoints[index]): \(failure.reason)"
                    let hadBegun = output.writtenBytes > 0
                    guard try output.reset() else {
                        throw ToolError("\(text). The output written so far is not a valid backup")
                    }
                    if hadBegun, index + 1 < failures.count { progress.note("warning: \(text); trying the next node") }
                }
            }
            guard failures.contains(where: { $0?.isTransient == true }) else { break }
            try await Task.sleep(for: .milliseconds(2 * Self.pollMilliseconds))
        } while ContinuousClock.now < deadline
        let lines = zip(client.endpoints, failures).map { "\n  \($0): \($1?.reason.escapedLine ?? "")" }
        throw ToolError("no node provided a backup:" + lines.joined())
    }

    /// Removes the partial file when the process is about to exit during `run`. Safe to call from any thread.
    public func abandon() { opened.withLock { $0?.removePartial() } }

    private func download(from index: Int, into output: inout BackupOutput) async throws -> BackupManifest {
        let endpoint = client.endpoints[index]
        // Request the status first, because `MemoryClient` gives the best errors for a wrong port, certificate or key.
        let before = try await status(of: index)
        var request = ClientRequest(method: "GET", target: "/cluster/v1/backup")
        if let key = try client.options.currentKey() { request.headers.append(.init("X-API-Key", key)) }
        do {
            let loop = MultiThreadedEventLoopGroup.singleton.next()
            let connection = try await HTTPConnection.connect(to: endpoint, on: loop).get()
            defer { connection.close() }
            let stream = try await StreamedResponse(request.prepared(for: endpoint), on: connection)
            return try await save(stream, from: index, before, into: &output)
        } catch let error as ExchangeError {
            let isTruncated = output.writtenBytes > 0 && error == .closed(afterSending: true)
            throw NodeFailure(
                reason: isTruncated ? "the connection closed after \(output.writtenBytes) bytes" : "\(error)")
        } catch let error as BackupError {
            throw NodeFailure(reason: "its response \(error)")
        }
    }

    private func save(
        _ stream: StreamedResponse, from index: Int, _ before: NodeReport, into output: inout BackupOutput
    ) async throws -> BackupManifest {
        var decoder = BackupDecoder()
        var lastActivity = ContinuousClock.now
        var errorBody = [UInt8]()
        while true {
            let chunk = try await stream.next(within: .milliseconds(Self.pollMilliseconds))
            try Task.checkCancellation()
            let bytes = chunk.response?.bodyBytes ?? []
            if let status = chunk.response?.status, status != 200 {
                errorBody += bytes
                if chunk.isLast || errorBody.count > Self.errorBodyBytesMax { throw Self.failure(status, errorBody) }
            } else if chunk.response != nil {
                let isFirst = decoder.manifest == nil
                _ = try decoder.consume(bytes[...])
                if let wholeBytes = decoder.totalBytes {
                    if isFirst { try output.requireFreeSpace(bytes: wholeBytes) }
                    progress.show("receiving", done: decoder.consumedBytes, of: wholeBytes)
                }
                let manifest = chunk.isLast ? try decoder.finish() : nil
                try output.write(bytes)
                if let manifest { return manifest }
            } else if await showCopyProgress(of: index, since: before) {
                lastActivity = .now
            }
            if !bytes.isEmpty { lastActivity = .now }
            guard ContinuousClock.now < lastActivity + idleTimeout else {
                throw NodeFailure(reason: "it sent nothing for \(idleTimeout.components.seconds) s")
            }
        }
    }

    /// Shows the progress of the node's database copy. A node sends nothing while it copies a large database, so its
    /// status is the only evidence that it is alive.
    /// - Returns: Whether the node responded.
    private func showCopyProgress(of index: Int, since before: NodeReport) async -> Bool {
        func bytes(_ part: String, _ report: NodeReport) -> Int {
            report.document["storage"]?["parts"]?[part]?["bytes"]?.integerValue ?? 0
        }
        do throws(ClientError) {
            let now = try await client.status(of: index)
            progress.show(
                "node \(now.nodeID) is copying", done: bytes("snapshots", now) - bytes("snapshots", before),
                of: bytes("database", now))
            return true
        } catch {
            if case .refused = error { return true }
            return false
        }
    }

    private func status(of index: Int) async throws -> NodeReport {
        let timeout = min(
            client.options.attemptTimeoutMilliseconds,
            client.options.callTimeoutMilliseconds / Int64(client.endpoints.count))
        do throws(ClientError) { return try await client.status(of: index, timeoutMilliseconds: timeout) } catch {
            switch error {
            case .refused(_, let status, let message): throw Self.failure(status, Array(message.utf8))
            case .allEndpointsFailed(let failures, _): throw NodeFailure(reason: failures.map(\.reason).joined())
            case .unexpectedAnswer(_, let reason): throw NodeFailure(reason: reason)
            default: throw ToolError("\(error)")
            }
        }
    }

    private static func failure(_ status: Int, _ body: [UInt8]) -> any Error {
        // A body that is not JSON is the message itself.
        let reported = (try? JSONValue.parse(body))?["error"]?.stringValue
        let message = reported ?? String(decoding: body.prefix(400), as: UTF8.self)
        switch status {
        case 401, 403:
            return ToolError(
                """
                \(message). A backup needs a key with the admin permission for all namespaces ('**'); pass it in \
                \(ClientOptions.keyVariable) or with --api-key
                """
            )
        default:
            return NodeFailure(reason: "\(status) \(message)", isTransient: status == 503 || status == 429)
        }
    }
}
