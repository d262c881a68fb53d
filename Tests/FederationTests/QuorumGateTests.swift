import LegacySync
import MnemeStore
import NIOPosix
import Testing

@testable import Federation

/// Which peers count as having a write.
@Suite struct QuorumGateTests {
    @Test func `a write from before the change stream counts only after the peer's full copy is done`() async throws {
        let peer = try PeerURL(parsing: "http://127.0.0.1:1")
        var options = FederationOptions(quorumWrites: 2, peers: [peer], hostName: "test")
        options.quorumTimeoutMilliseconds = 10
        let watch = PeerProgressMonitor(loops: MultiThreadedEventLoopGroup.singleton)
        let gate = QuorumGate(options: options, monitor: watch)
        watch.advance(peer.text)
        #expect(await gate.wait(forIndex: 2).got == 1)
        watch.advance(peer.text, acked: Change.number(index: 1) - 1)
        #expect(await gate.wait(forIndex: 2).got == 2)
    }

    @Test func `a peer that rejected a write does not count for that write`() async throws {
        let peer = try PeerURL(parsing: "http://127.0.0.1:1")
        let options = FederationOptions(quorumWrites: 2, peers: [peer], hostName: "test")
        let watch = PeerProgressMonitor(loops: MultiThreadedEventLoopGroup.singleton)
        let gate = QuorumGate(options: options, monitor: watch)
        var applied = PeerProgress()
        applied.lastChange = Change.number(index: 6)
        applied.peers[peer.text] = .init(acked: 0, failed: 0)
        watch.advance(peer.text, acked: Change.number(index: 7) - 1, rejected: [Change.number(index: 5)])
        watch.update(applied)
        #expect(await gate.wait(forIndex: 5).got == 1)
        #expect(await gate.wait(forIndex: 6).got == 2)
    }
}
