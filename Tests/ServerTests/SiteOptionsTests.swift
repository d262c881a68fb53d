import Logging
import MnemeHTTPClient
import Synchronization
import Testing

@testable import Server

/// The flags for regions and discovery give the site that a node reports, and the seeds that it asks.
@Suite struct SiteOptionsTests {
    private static func options(
        region: String? = nil, leaderRegion: String? = nil, url: String? = nil, seeds: String? = nil,
        usesTLS: Bool = false
    ) throws(ServeConfiguration.Problem) -> SiteOptions {
        try SiteOptions(region: region, zone: nil, leaderRegion: leaderRegion, url: url, seeds: seeds, usesTLS: usesTLS)
    }

    @Test func `a value that cannot work is refused with the name of its flag`() {
        func problem(_ make: () throws -> SiteOptions) -> String {
            #expect(throws: ServeConfiguration.Problem.self, performing: make)?.description ?? ""
        }
        for region in ["", "eu west", "é", String(repeating: "r", count: 64)] {
            #expect(problem { try Self.options(region: region) }.hasPrefix("--region must be"))
        }
        #expect(problem { try Self.options(leaderRegion: "eu") }.hasPrefix("--leader-region needs --region"))
        for url in ["0.0.0.0:1", "[::]:1", "unix:/socket", "a:1,b:1", "a", "a:1/" + String(repeating: "p", count: 300)]
        {
            #expect(problem { try Self.options(url: url) }.hasPrefix("--advertise-url"))
        }
        #expect(problem { try Self.options(seeds: "a:1,b") }.hasPrefix("--seeds"))
    }

    @Test(
        arguments: [
            ("10.0.0.1", "1=raft.example:9177", "http://10.0.0.1:80"), ("fd00::1", nil, "http://[fd00::1]:80"),
            ("0.0.0.0", "1=raft.example:9177", "http://raft.example:80"), ("0.0.0.0", nil, nil),
        ] as [(String, String?, String?)])
    func `a node advertises an address that others can reach, or none`(host: String, peer: String?, url: String?) throws
    {
        let flags = ServeFlags(dataDirectory: "unused", host: host, port: 0, peers: peer.map { [$0] } ?? [])
        #expect(try ServeConfiguration(flags: flags, bootstrap: nil).ownSite(boundPort: 80, isVoter: true).url == url)
    }

    @Test func `a seed is resolved on each use, except with TLS`() async throws {
        let lookups = Atomic(0)
        let seeds = { (usesTLS: Bool) in
            Seeds(
                endpoints: try Self.options(seeds: "fleet.example:9077", usesTLS: usesTLS).seeds,
                resolve: { _ in ["fd00::\(lookups.add(1, ordering: .relaxed).newValue)"] },
                logger: Logger(label: "test"))
        }
        let plain = try seeds(false)
        #expect(await [plain.pick(), plain.pick()] == ["http://[fd00::1]:9077", "http://[fd00::2]:9077"])
        #expect(try await seeds(true).pick() == "https://fleet.example:9077")
    }
}
