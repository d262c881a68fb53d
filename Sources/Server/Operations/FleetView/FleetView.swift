/// What this node knows about its fleet: which shard owns what, and whether this cluster is still listed as a shard.
///
/// It owns what the node has heard from other shards, and its log does not have yet. It reads only state that is in
/// memory, so no method waits. It calls none of the module's other four main types.
public final class FleetView: Sendable {
    let service: any MemoryService
    let options: OperationOptions
    let router = FleetRouter()
    let replacementNotice = ReplacementNotice()
    let settingsConfirmation = SettingsConfirmation()

    public init(service: any MemoryService, options: OperationOptions = OperationOptions()) {
        self.service = service
        self.options = options
    }
}
