// A copy of the whole store at one moment, for an administrator to take away.

import BackupFormat

/// The database at one moment, kept for as long as somebody holds this value.
public protocol StateCopy: Sendable {
    var manifest: BackupManifest { get }
    /// Exactly `count` bytes of the database file.
    func read(atBytes offset: Int, count: Int) async throws(ServiceError) -> [UInt8]
}

public protocol BackupSource: Sendable {
    /// Copies what this node has applied now. That takes as long as reading the whole database twice.
    /// - Parameter client: who waits for it; the work ends early where it can when they leave.
    func copy(for client: (any WaitingClient)?) async throws(ServiceError) -> any StateCopy
}

extension MemoryOperations {
    /// A state that holds every write acknowledged before this call, whatever consistency the caller asks for.
    public func backup(_ caller: Caller) async throws(OperationError) -> any StateCopy {
        // It holds the hashes of all keys and the secrets of webhooks.
        try await requireKeeper(caller)
        guard let backups else {
            throw OperationError(.conflict("this node has no cluster whose state could be copied"))
        }
        do { return try await backups.copy(for: caller.client) } catch { throw failure(error, during: "backup") }
    }

    /// The bytes of the database from `offset` on, as many as make one piece of an answer.
    public func piece(
        of copy: any StateCopy, atBytes offset: Int, _ caller: Caller
    ) async throws(OperationError) -> [UInt8] {
        try readmit(caller)
        let count = min(copy.manifest.stateBytes - offset, 4 * PageLimits.pieceBytes)
        caller.ticket?.spend(bytes: count)
        do { return try await copy.read(atBytes: offset, count: count) } catch {
            throw failure(error, during: "backup")
        }
    }
}
