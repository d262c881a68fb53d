import API
import Foundation
import HTTPServer
import LocalStore
import Operations
import Synchronization

/// All that a run needs from a store, whether that is one node or a fleet.
protocol StoreUnderTest {
    /// Creates an empty store that takes its time and its ids from `options`.
    init(options: OperationOptions) async throws
    func send(_ request: Request) async throws -> Reply
    /// Completes all erasures, and returns the contents of every file and of a new backup.
    func scrubbedFiles() async throws -> [[UInt8]]
}

/// The real API and state machine without a Raft log.
struct SingleStore: StoreUnderTest {
    private final class Body: Sendable { let bytes = Mutex<[UInt8]>([]) }

    let local: LocalStore
    let operations: MemoryOperations
    private let api: MemoryAPI

    init(options: OperationOptions) throws { try self.init(identity: 1, options: options) }

    init(identity: UInt64, options: OperationOptions) throws {
        local = try LocalStore(identity: identity, touchClock: options.clockNanoseconds)
        operations = MemoryOperations(service: local, options: options)
        api = MemoryAPI(operations)
    }

    func send(_ request: Request) async throws -> Reply {
        let headers = request.headers + (request.body == nil ? [] : [("content-type", "application/json")])
        return try await send(request.method, request.target, headers: headers, body: request.body?.encoded() ?? [])
    }

    func send(_ method: String, _ target: String, headers: [(String, String)], body: [UInt8]) async throws -> Reply {
        let parts = target.utf8.split(separator: UInt8(ascii: "?")).map { String(decoding: $0, as: UTF8.self) }
        let response = await api.respond(
            to: APIRequest(
                method: method, path: parts[0], rawQuery: parts.dropFirst().first, headers: APIHeaders(headers),
                body: body))
        let rest = Body()
        let writer = BodyWriter { piece in
            rest.bytes.withLock { $0 += piece }
            if response.headers["content-type"] == "text/event-stream" { throw CancellationError() }
        }
        do { try await response.stream?(writer) } catch is CancellationError {
            // An event stream has no end. Its first page has all changes so far, or in a fleet up to the first move.
        }
        return Reply(
            status: response.status, headers: response.headers, body: response.body + rest.bytes.withLock { $0 })
    }

    func scrubbedFiles() throws -> [[UInt8]] {
        // The backup is written into the store's directory. It must be clean even before the database is.
        let backup = try local.store.prepareSnapshot(isClean: true)().get()
        defer { local.store.discardSnapshot(path: backup.path) }
        _ = try local.store.rewriteDatabase()
        return try FileManager.default.subpathsOfDirectory(atPath: local.directory)
            .compactMap { FileManager.default.contents(atPath: "\(local.directory)/\($0)") }.map { [UInt8]($0) }
    }
}
