import Foundation
import Logging
import NIOPosix
import Synchronization
import TLS
import Testing

@testable import Federation
@testable import HTTPServer
@testable import TestSupport

/// A peer that the log has never heard of.
struct NewPeerTests {
    @Test func `a new peer is told what was deleted since the election, and no older deletion`()
        async throws
    {
        let contract = try Contract()
        var ids: [String] = []
        for title in ["deleted", "archived", "kept", "old"] {
            ids.append(try await contract.create(#"{"title":"\#(title)","content":"c"}"#))
        }
        #expect(await contract.send("DELETE", "/api/v1/memories/\(ids[3])").status == 200)
        let elected = contract.service.index + 1
        let heard = Mutex("")
        let peer: HTTPServer.Handler = { request in
            heard.withLock { $0 += String(decoding: request.body, as: UTF8.self) }
            return .json(200, Array(#"{"applied":1,"noop":0,"skipped":0}"#.utf8))
        }
        try await withListener(handler: peer) { port, _ in
            var options = FederationOptions(
                quorumWrites: 1, peers: [try PeerURL(parsing: "http://127.0.0.1:\(port)")], hostName: "here")
            options.catchUpSeconds = 0
            let federation = Federation(
                options: options, service: contract.service, store: contract.service.store, leadsSince: { elected },
                tls: try TLSContext.client(authorityFile: nil, certificateFile: nil, keyFile: nil),
                loops: MultiThreadedEventLoopGroup.singleton, clock: HandClock(), logger: Logger(label: "test"))
            #expect(await contract.send("DELETE", "/api/v1/memories/\(ids[0])").status == 200)
            #expect(await contract.send("POST", "/api/v1/archive", json: #"{"ids":["\#(ids[1])"]}"#).status == 200)
            async let _ = federation.run()
            for part in [#""deletions":["\#(ids[0])"]"#, #""archives":["\#(ids[1])"]"#, #""title":"kept""#] {
                try await waitUntil("the peer hears \(part)") { heard.withLock { $0.contains(part) } }
            }
            #expect(heard.withLock { !$0.contains(ids[3]) })
        }
    }
}
