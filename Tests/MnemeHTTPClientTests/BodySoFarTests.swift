import NIOCore
import RaftCore
import Testing

@testable import MnemeHTTPClient

/// A body that is taken while it arrives is the body that was sent, however it is framed and cut.
struct BodySoFarTests {
    private static let body = String(repeating: "0123456789\r\n", count: 20)

    private static let framings = [
        "Content-Length: 240\r\n\r\n\(body)", "\r\n\(body)",
        "Transfer-Encoding: chunked\r\n\r\n4\r\n0123\r\nec\r\n\(body.dropFirst(4))\r\n0\r\n\r\n",
    ]

    @Test func `the parser keeps nothing of a body that was handed out`() throws {
        for seed: UInt64 in 0..<150 {
            let framed = Self.framings[Int(seed) % Self.framings.count]
            var (random, parser) = (SplitMix64(seed: seed), ResponseParser(bodyBytesMax: .max))
            var wire = Array("HTTP/1.1 200 OK\r\n\(framed)".utf8)[...]
            var (received, found, isWhole) = (ByteBuffer(), [UInt8](), false)
            while !wire.isEmpty {
                wire = wire.dropFirst(received.writeBytes(wire.prefix(Int(random.next() % 30) + 1)))
                let whole = try parser.next(&received)
                isWhole = whole != nil
                found += (whole ?? parser.takeBodySoFar(&received))?.bodyBytes ?? []
                if !found.isEmpty { #expect(received.readableBytes <= 4) }
            }
            #expect(isWhole || parser.finish(&received)?.bodyBytes == [])
            #expect(found == Array(Self.body.utf8))
        }
    }
}
