/// Changes a fleet: adds, removes and replaces shards, moves subtrees, and brings the root's settings to the others.
///
/// It has no state, so routes, jobs and calls from other shards each create one. It reads, writes and asks other shards
/// through `MemoryOperations`, which calls it only to spread a changed setting.
public struct FleetCoordinator: Sendable {
    let operations: MemoryOperations
    let service: any MemoryService
    let options: OperationOptions
    let fleetView: FleetView

    public init(_ operations: MemoryOperations) {
        self.operations = operations
        service = operations.service
        options = operations.options
        fleetView = operations.fleetView
    }
}
