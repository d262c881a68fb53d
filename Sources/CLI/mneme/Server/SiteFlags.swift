import ArgumentParser
import Foundation
import Server

/// The flags of `mneme serve` that say where a node runs, and how it finds the other shards of its fleet.
struct SiteFlags: ParsableArguments {
    @Option(help: "Region of this node, such as eu-west. It sends requests for other shards to nodes there first.")
    var region: String?
    @Option(help: "Zone of this node. `mneme cluster status` warns if one zone holds a majority of the voters.")
    var zone: String?
    @Option(help: ArgumentHelp("Prefer a leader in this region. Set it on all nodes.", valueName: "region"))
    var leaderRegion: String?
    @Option(help: ArgumentHelp("URL at which other shards reach this node. (default: its own)", valueName: "url"))
    var advertiseUrl: String?
    @Option(help: ArgumentHelp("Nodes of the fleet to ask for its addresses.", valueName: "name:port,..."))
    var seeds: String?
    @Option(
        help: ArgumentHelp(
            "Ask this `mneme-index run --listen` which shards a recall needs. Its key is in MNEME_INDEX_KEY.",
            valueName: "url"))
    var sharedIndex: String?
    @Option(
        help: ArgumentHelp(
            "Ask the shared index if a recall reaches more shards than this, and let it choose as many. "
                + "(default: \(SharedIndexOptions.shardsDefault))", valueName: "n"))
    var sharedIndexShards: Int?

    func sharedIndexOptions() throws -> SharedIndexOptions? {
        do {
            return try SharedIndexOptions(
                url: sharedIndex, shardsMax: sharedIndexShards, environment: ProcessInfo.processInfo.environment)
        } catch {
            throw ValidationError(error.description)
        }
    }

    func options(usesTLS: Bool) throws -> SiteOptions {
        do {
            // The chart passes an empty zone for a pod that lacks the label.
            return try SiteOptions(
                region: region, zone: zone == "" ? nil : zone, leaderRegion: leaderRegion, url: advertiseUrl,
                seeds: seeds,
                usesTLS: usesTLS)
        } catch {
            throw ValidationError(error.description)
        }
    }

    func validate() throws { _ = try options(usesTLS: true) }
}
