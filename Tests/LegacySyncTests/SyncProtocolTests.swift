import LegacySync
import Testing

/// The parts of the sync protocol that federation and the sync commands share.
@Suite struct SyncProtocolTests {
    @Test func `batches keep the order and respect both limits`() {
        let sizes = [1, 1, 1, 2_000_000, 1_000_000, 500_000, 1]
        let batches = SyncProtocol.batches(of: sizes, countMax: 2) { $0 }
        #expect(batches == [[1, 1], [1], [2_000_000], [1_000_000, 500_000], [1]])
    }

    @Test func `bisection delivers every other item once and in order`() async {
        let rejected: Set = [3, 4, 9]
        var accepted: [Int] = []
        var isolated: [Int] = []
        await SyncProtocol.bisect(Array(0..<10)) { part async throws(Never) in
            let isAccepted = rejected.isDisjoint(with: part)
            if isAccepted { accepted += part } else if part.count == 1 { isolated += part }
            return isAccepted
        }
        #expect(accepted == [0, 1, 2, 5, 6, 7, 8] && isolated == [3, 4, 9])
    }

    @Test func `a peer keeps its spelling, and duplicates ignore case`() throws {
        let peers = try PeerURL.list(parsing: " HTTP://Old:1/Base// ,,https://[::1]")
        #expect(peers.map(\.text) == ["HTTP://Old:1/Base", "https://[::1]"])
        #expect(peers.map(\.url.pathAndQuery) == ["/Base", ""])
        for text in ["http://a,http://A/", "a:1", "http://a?b", "http://a/b c", "http://u@a", "http://a:0", "http://."]
        {
            #expect(throws: PeerURL.Problem.self) { try PeerURL.list(parsing: text) }
        }
    }
}
