import Foundation
import TestSupport
import Testing

/// What the commands that find memories send to a node, and what they print.
@Suite struct FindingEndToEndTests {
    @Test func `commands reach a subtree, draw the score, and send their UTC offset`() async throws {
        try await ProcessFixture.run { fixture in
            try fixture.serve(1, "--no-embeddings")
            let node = "--endpoints \(fixture.http(1))"
            try await waitUntil("the node") { try await fixture.mneme("list \(node)").ended() == .code(0) }
            try await fixture.expect(0, "store -T Lamp -c 'The lamp is lit' -n acme/web \(node)")
            for command in ["list", "search lamp", "recall lamp"] {
                try await fixture.expect(0, "\(command) -n acme \(node)", says: "note: 1 memory is below")
                try await fixture.expect(0, "\(command) -n acme --subtree \(node)", says: "ns=acme/web")
            }
            try await fixture.expect(0, "recall lamp \(node)", says: "██████████ score=1.00")

            // Of two zones that are 24 hours apart, only one has the same date as the memory at its creation.
            let created = try #require(try await fixture.client(1).list().memories.first).createdAt
            let isMorning = created.dropFirst(11).prefix(2) < "12"
            let question = "lamp on \(created.prefix(10))"
            let call =
                #"{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"memory_recall","#
                + #""arguments":{"context":"\#(question)","explain":true}}}"#
            for (command, input) in [("recall \(question) --explain", ""), ("mcp", "echo '\(call)' |")] {
                var bonuses: [Double] = []
                for zone in isMorning ? ["ABC-12", "ABC+12"] : ["ABC+12", "ABC-12"] {
                    let text = try await fixture.expect(0, "\(command) \(node)", before: "\(input) TZ=\(zone)")
                    bonuses.append(try #require(text.firstMatch(of: /time\W+([\d.]+)/).flatMap { Double($0.1) }))
                }
                #expect(bonuses[0] > bonuses[1], "\(command)")
            }
        }
    }
}
