import Client
import ClusterTools
import Drills
import Foundation
import Posix
import Testing

/// Data directories that are put back from older copies of themselves, on real nodes: whoever is behind what the others
/// know of it ends with words, and nothing acknowledged is lost without a word.
@Suite(.serialized) struct CopiesTests {
    private static let words = ["--segment-bytes", "16777216"]
    /// Ended because starting again would change nothing.
    private static let notTaken = ChildExit.code(78)

    @Test func `nodes put back from copies of different moments do not go on as if nothing had happened`() async throws
    {
        try await RealCluster.run(nodes: 3, serveArguments: Self.words) { real in
            let copies = DirectoryCopies(real)
            try await copies.layDownHistory()
            try copies.putBack(0)
            try copies.putBack(1)
            for place in 0...1 { try real.cluster.start(place) }
            // Node 2 has met node 1 in a later life than the one that this copy knows.
            let exit = await real.cluster.exited(0, within: .seconds(20))
            #expect(exit == Self.notTaken)
            let log = try copies.log(of: 0)
            #expect(log.contains("older copy"), "\(log.suffix(2_000))")
            #expect(log.contains("mneme recover --from-peers"))
            #expect(real.cluster.child(1)?.exit == nil)
        }
    }

    @Test func `where a node has committed what its leader lacks, one of the two stops and says so`() async throws {
        try await RealCluster.run(nodes: 3, serveArguments: Self.words) { real in
            let copies = DirectoryCopies(real)
            try await copies.layDownHistory()
            try copies.putBack(0)
            try copies.putBack(1)
            // As copies of earlier builds are, which kept no such marks.
            for place in 0...2 { try copies.forgetRuns(place) }
            for place in 0...1 { try real.cluster.start(place) }
            try await real.untilServing([0, 1])
            for number in 0..<10 { _ = try await real.store("other \(number)", through: 0) }
            try real.cluster.start(2)
            // Whoever sees it first. Terms were used a second time, so which entry shows it differs too.
            try await real.until("somebody stops") { (0...2).contains { real.cluster.child($0)?.exit != nil } }
            let place = try #require((0...2).first { real.cluster.child($0)?.exit != nil })
            #expect(real.cluster.child(place)?.exit == Self.notTaken)
            let log = try copies.log(of: place)
            #expect(log.contains("This cannot be unless"), "\(log.suffix(2_000))")
            #expect(log.contains("mneme recover --from-peers"))
            #expect(log.contains("mneme restore"))
        }
    }

    @Test func `a node put back from its older copy is refused by peers that met it later, and nothing is lost`()
        async throws
    {
        try await RealCluster.run(nodes: 3, serveArguments: Self.words) { real in
            let copies = DirectoryCopies(real)
            var acknowledged = [try await real.store("before", through: 0)]
            try await real.cluster.stop(1, within: .seconds(20))
            try copies.take(1)
            try real.cluster.start(1)
            try await real.untilServing([0, 1, 2])
            acknowledged.append(try await real.store("while all are there", through: 1))
            try await real.cluster.stop(2, within: .seconds(20))
            for number in 0..<20 { acknowledged.append(try await real.store("memory \(number)", through: 1)) }
            try await real.cluster.stop(1, within: .seconds(20))
            try await real.cluster.stop(0, within: .seconds(20))
            try copies.putBack(1)
            // Neither has the twenty; together they would be a majority.
            for place in 1...2 { try real.cluster.start(place) }
            let exit = await real.cluster.exited(1, within: .seconds(20))
            #expect(exit == Self.notTaken)
            let log = try copies.log(of: 1)
            #expect(log.contains("mneme recover --from-peers"), "\(log.suffix(2_000))")
            try real.cluster.start(0)
            try await real.untilServing([0, 2])
            let endpoints = [0, 2].map { real.client.endpoints[$0] }
            let report = await ClusterVerifier(endpoints).verify(acknowledged: acknowledged, unacknowledgedTitles: [])
            #expect(report.isSound, "\(report.list())")
        }
    }
}

/// Cold copies of the nodes' directories.
struct DirectoryCopies {
    let real: RealCluster
    private let files = FileManager.default

    init(_ real: RealCluster) { self.real = real }

    private func data(_ place: Int) -> String { real.cluster.layout.members[place].dataDirectory }
    private func copy(_ place: Int) -> String { real.cluster.layout.directory + "/copy-\(place + 1)" }

    func take(_ place: Int) throws { try files.copyItem(atPath: data(place), toPath: copy(place)) }

    func putBack(_ place: Int) throws {
        try files.removeItem(atPath: data(place))
        try files.copyItem(atPath: copy(place), toPath: data(place))
    }

    func forgetRuns(_ place: Int) throws {
        for name in ["run-marks", "peer-marks"] where files.fileExists(atPath: "\(data(place))/log/\(name)") {
            try files.removeItem(atPath: "\(data(place))/log/\(name)")
        }
    }

    func log(of place: Int) throws -> String {
        try String(contentsOfFile: real.cluster.layout.members[place].logPath, encoding: .utf8)
    }

    /// Three stretches of writes; after the first node 1 is copied, after the second node 2. All are stopped at the end.
    func layDownHistory() async throws {
        for stretch in 0..<3 {
            try real.cluster.startAll()
            try await real.untilServing([0, 1, 2])
            for number in 0..<10 { _ = try await real.store("stretch \(stretch) memory \(number)", through: 0) }
            for place in 0..<3 { try await real.cluster.stop(place, within: .seconds(20)) }
            if stretch < 2 { try take(stretch) }
        }
    }
}
