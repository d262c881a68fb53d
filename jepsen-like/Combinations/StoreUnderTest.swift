import API
import Foundation
import HTTPServer
import LocalStore
import Operations

/// All that a run needs from a store, whether that is one node or a fleet.
public protocol StoreUnderTest {
    /// Creates an empty store that takes its time and its ids from `options`.
    init(options: OperationOptions) async throws
    func respond(to request: APIRequest) async -> APIResponse
    /// Runs before each write, for work that no client should notice, such as a move between shards.
    func prepare(forStep number: Int) async throws
    /// Completes all erasures, and returns the contents of every file and of a new backup.
    func scrubbedFiles() async throws -> [[UInt8]]
}

/// The real API and state machine without a Raft log.
public struct SingleStore: StoreUnderTest {
    private let local: LocalStore
    private let api: MemoryAPI

    public init(options: OperationOptions) throws {
        local = try LocalStore(identity: 1, touchClock: options.clockNanoseconds)
        api = MemoryAPI(MemoryOperations(service: local, options: options))
    }

    public func respond(to request: APIRequest) async -> APIResponse { await api.respond(to: request) }
    public func prepare(forStep number: Int) {}

    public func scrubbedFiles() throws -> [[UInt8]] {
        // The backup is written into the store's directory. It must be clean even before the database is.
        let backup = try local.store.prepareSnapshot(isClean: true)().get()
        defer { local.store.discardSnapshot(path: backup.path) }
        _ = try local.store.rewriteDatabase()
        return try FileManager.default.subpathsOfDirectory(atPath: local.directory)
            .compactMap { FileManager.default.contents(atPath: "\(local.directory)/\($0)") }.map { [UInt8]($0) }
    }
}
