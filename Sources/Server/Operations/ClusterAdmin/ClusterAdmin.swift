/// What operators ask of one cluster: its status, members, backups and embedding model.
///
/// It owns the source of backups. It reads and writes through `MemoryOperations`, which never calls it.
public struct ClusterAdmin: Sendable {
    public let operations: MemoryOperations
    let service: any MemoryService
    let backups: (any BackupSource)?

    /// - Parameter backups: Nil if this node does not serve backups.
    public init(_ operations: MemoryOperations, backups: (any BackupSource)? = nil) {
        self.operations = operations
        self.backups = backups
        service = operations.service
    }
}
