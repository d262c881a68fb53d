/// Which peers count as having a write.
import NIOPosix
import StateMachine
import Testing

@testable import Federation

@Suite struct QuorumGateTests {
    @Test func `a write from before the stream of changes counts at a peer only when its copy is done`() async throws {
        let peer = try PeerURL(parsing: "http://127.0.0.1:1")
        var options = FederationOptions(quorumWrites: 2, peers: [peer], hostName: "test")
        options.quorumTimeoutMilliseconds = 10
        let watch = StandingWatch(loops: MultiThreadedEventLoopGroup.singleton)
        let gate = QuorumGate(options: options, watch: watch)
        watch.raise(peer.text)
        #expect(await gate.wait(forIndex: 2).got == 1)
        watch.raise(peer.text, acked: Change.number(index: 1) - 1)
        #expect(await gate.wait(forIndex: 2).got == 2)
    }
}
