import Foundation
import Gossip
import Logging
import MnemeHTTPClient
import NIOCore
import Operations
import Raft
import Retry
import Webhooks

/// Starts a round of gossip each second and saves the table.
struct GossipJob: Sendable {
    private static let interval = Duration.seconds(1)

    let driver: GossipDriver
    let operations: MemoryOperations
    let service: ReplicatedMemoryService
    /// Writes the table without blocking.
    let save: @Sendable ([ShardRecord]) -> Void

    /// Runs until the task is cancelled. Rounds may overlap, so that a silent node delays no other exchange.
    func run() async {
        await withDiscardingTaskGroup { group in
            while !Task.isCancelled {
                if service.fleet() != nil {
                    group.addTask { await driver.round(on: operations) }
                    if let records = driver.takeUnsavedRecords() { save(records) }
                }
                guard await Task.pause(for: Self.interval) else { return }
            }
        }
    }
}

/// The addresses of `--seeds`. They are host names, because SRV records would need a resolver of our own.
struct Seeds: Sendable {
    let endpoints: [Endpoint]
    /// Returns the IP addresses of a host name.
    let resolve: @Sendable (String) async throws -> [String]
    let logger: Logger

    /// Looks up a random seed again, and returns the base URL of a random one of its addresses. With TLS it keeps the
    /// name, because the certificate is checked against it.
    func pick() async -> String? {
        guard var endpoint = endpoints.randomElement() else { return nil }
        guard endpoint.trust == nil else { return endpoint.url }
        do {
            guard let address = try await resolve(endpoint.host).randomElement() else { return nil }
            endpoint.host = address
            return endpoint.url
        } catch {
            logger.warning("cannot use the seed \(endpoint): \(error); check --seeds and DNS")
            return nil
        }
    }
}

/// The file `gossip`: the SHA-256 of the rest, and then the records as JSON.
enum GossipFile {
    private static let name = "gossip"
    private static let digestBytes = 32

    /// A damaged file counts as empty, because seeds and other nodes supply the records again.
    static func read(from disk: any Disk, logger: Logger) -> [ShardRecord] {
        do {
            guard try disk.exists(name) else { return [] }
            let file = try disk.open(name, mode: .readOnly)
            defer { file.close() }
            let bytes = try file.read(atBytes: 0, count: Int(try file.sizeBytes()))
            let json = Array(bytes.dropFirst(digestBytes))
            guard bytes.starts(with: SHA256Digest.of(json)) else { throw CocoaError(.fileReadCorruptFile) }
            return try JSONDecoder().decode([ShardRecord].self, from: Data(json))
        } catch {
            logger.warning("cannot read \(disk.path)/\(name), so this node will learn the fleet's addresses again")
            return []
        }
    }

    static func write(_ records: [ShardRecord], to disk: any Disk, logger: Logger) {
        do {
            let json = Array(try JSONEncoder().encode(records))
            try disk.replace(name, with: SHA256Digest.of(json) + json)
        } catch {
            logger.warning("cannot save the fleet's addresses, so a restart may need --seeds: \(error)")
        }
    }
}

extension NodeRuntime {
    static func makeGossipDriver(
        _ configuration: ServeConfiguration, disk: any Disk, loop: any EventLoop,
        logger: Logger
    ) -> GossipDriver {
        let saved = GossipFile.read(from: disk, logger: logger)
        guard !configuration.site.seeds.isEmpty else { return GossipDriver(nodeID: configuration.nodeID, saved: saved) }
        let seeds = Seeds(
            endpoints: configuration.site.seeds,
            resolve: {
                try await NameResolver.shared.addresses(of: $0, on: loop, within: .seconds(5)).get().compactMap(
                    \.ipAddress)
            },
            logger: logger)
        return GossipDriver(nodeID: configuration.nodeID, saved: saved, seed: { await seeds.pick() })
    }
}
