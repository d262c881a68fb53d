import Foundation
import LegacySync
import Logging
import NIOPosix
import Synchronization
import TLS
import Testing

@testable import Federation
@testable import HTTPServer
@testable import TestSupport

/// Replication to a peer that has no recorded progress in the log.
struct NewPeerTests {
    @Test func `a new peer receives the deletions since the election but no older ones`() async throws {
        let contract = try APIFixture()
        var ids: [String] = []
        for title in ["deleted", "archived", "kept", "old"] {
            ids.append(try await contract.create(#"{"title":"\#(title)","content":"c"}"#))
        }
        #expect(await contract.send("DELETE", "/api/v1/memories/\(ids[3])").status == 200)
        let elected = contract.service.index + 1
        let received = Mutex("")
        let peer: HTTPServer.Handler = { request in
            received.withLock { $0 += String(decoding: request.body, as: UTF8.self) }
            return .json(200, Array(#"{"applied":1,"noop":0,"skipped":0}"#.utf8))
        }
        try await withListener(handler: peer) { port, _ in
            var options = FederationOptions(
                quorumWrites: 1, peers: [try PeerURL(parsing: "http://127.0.0.1:\(port)")], hostName: "here")
            options.catchUpSeconds = 0
            let federation = Federation(
                options: options, service: contract.service, store: contract.service.store, leadsSince: { elected },
                tls: try TLSContext.client(authorityFile: nil, certificateFile: nil, keyFile: nil),
                loops: MultiThreadedEventLoopGroup.singleton, clock: ManualClock(), logger: Logger(label: "test"))
            #expect(await contract.send("DELETE", "/api/v1/memories/\(ids[0])").status == 200)
            #expect(await contract.send("POST", "/api/v1/archive", json: #"{"ids":["\#(ids[1])"]}"#).status == 200)
            async let _ = federation.run()
            for part in [#""deletions":["\#(ids[0])"]"#, #""archives":["\#(ids[1])"]"#, #""title":"kept""#] {
                try await waitUntil("the peer receives \(part)") { received.withLock { $0.contains(part) } }
            }
            #expect(received.withLock { !$0.contains(ids[3]) })
        }
    }
}
