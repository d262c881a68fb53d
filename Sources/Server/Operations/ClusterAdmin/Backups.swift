// Point-in-time backups of the whole store, which administrators can download.

import BackupFormat
import JSON
import TextFormats

/// A point-in-time copy of the database. The copy exists for as long as this value is retained.
public protocol StateCopy: Sendable {
    var manifest: BackupManifest { get }
    /// Reads exactly `count` bytes of the database file.
    func read(atBytes offset: Int, count: Int) async throws(ServiceError) -> [UInt8]
}

/// Creates the database copies that backups are streamed from.
public protocol BackupSource: Sendable {
    /// Copies this node's applied state. This takes about as long as reading the whole database twice.
    /// - Parameter client: The waiting client. If it disconnects, the copy is cancelled where possible.
    func copy(for client: (any WaitingClient)?) async throws(ServiceError) -> any StateCopy
}

extension ClusterAdmin {
    /// Returns a copy that includes every write acknowledged before this call, regardless of the caller's consistency
    /// level.
    public func backup(_ caller: Caller) async throws(OperationError) -> any StateCopy {
        // A backup contains all key hashes and webhook secrets.
        try await operations.authenticator.authorizeAdmin(caller)
        guard let backups else {
            throw OperationError(.conflict("backups are not available on this node"))
        }
        do { return try await backups.copy(for: caller.client) } catch {
            throw operations.failure(error, during: "backup")
        }
    }

    /// Returns when the newest verified backup was made, in seconds since 1970. It is 0 if there is none, and nil if
    /// the read fails.
    public func lastBackupSeconds(_ caller: Caller) async -> Int64? {
        await operations.readIfPossible("backup", caller, isBrief: true) { (reader) throws(StoreError) -> Int64 in
            guard let value = try reader.register(BackupManifest.registerKey)?.value else { return 0 }
            // A client may have stored any bytes in the register, and those describe no backup.
            let time = (try? JSONValue.parse(value))?["created_at"]?.stringValue
            return (time.flatMap(Timestamp.parse) ?? 0) / Timestamp.nanosecondsPerSecond
        }
    }

    /// Reads one response chunk of the database copy, starting at `offset`.
    public func chunk(
        of copy: any StateCopy, atBytes offset: Int, _ caller: Caller
    ) async throws(OperationError) -> [UInt8] {
        try operations.authenticator.reauthenticate(caller)
        let count = min(copy.manifest.stateBytes - offset, 4 * PageLimits.chunkBytes)
        caller.ticket?.spend(bytes: count)
        do { return try await copy.read(atBytes: offset, count: count) } catch {
            throw operations.failure(error, during: "backup")
        }
    }
}
