/// Feeds the index from one cluster, or from every shard of its fleet, as shards join and leave.
package struct Feeders: Sendable {
    private let feed: Feed
    private let address: DatabaseAddress
    private let name: String?
    private let monitors: IndexMonitors

    /// - Parameter name: The name of the cluster or of the fleet's root. Other shards add their own to it.
    package init(feed: Feed, address: DatabaseAddress, name: String?, monitors: IndexMonitors) {
        self.feed = feed
        self.address = address
        self.name = name
        self.monitors = monitors
    }

    /// Runs until a feeder meets an error that retrying cannot cure.
    package func run() async throws {
        let vectorIndexer = VectorIndexer(address: address, monitors: monitors)
        try vectorIndexer.start()
        let (fleets, reports) = AsyncThrowingStream.makeStream(of: FeedPage.Fleet.self)
        func start(_ feed: Feed, name: String?, monitor: IndexMonitor) -> Task<Void, Never> {
            let feeder = SourceFeeder(
                feed: feed, address: address, name: name, monitor: monitor,
                logsForDatabase: monitor === monitors.all[0], vectorIndexer: vectorIndexer,
                onFleet: { reports.yield($0) })
            return Task {
                do { try await feeder.run() } catch { reports.finish(throwing: error) }
            }
        }
        _ = start(feed, name: name, monitor: monitors.all[0])
        var fed: [String: (task: Task<Void, Never>, monitor: IndexMonitor)] = [:]
        for try await fleet in fleets {
            for shard in Set(fed.keys).subtracting(fleet.shards + [fleet.root]) {
                guard let former = fed.removeValue(forKey: shard) else { continue }
                former.task.cancel()
                monitors.remove(former.monitor)
            }
            for shard in fleet.shards where fed[shard] == nil {
                // The root may have been fed before it founded the fleet, and keeps that name.
                let isRoot = shard == fleet.root
                let source = name.map { isRoot ? $0 : "\($0)-\(shard)" }
                let monitor = isRoot ? monitors.all[0] : monitors.add(name: source ?? shard)
                fed[shard] = (start(feed.confined(to: shard), name: source, monitor: monitor), monitor)
            }
        }
    }
}
