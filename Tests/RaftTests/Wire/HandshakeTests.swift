import Raft
import Testing

/// Tests the encoding of handshake frames and version negotiation.
@Suite("Handshake")
struct HandshakeTests {
    static let cluster = [UInt8](1...16)
    static let hello = Hello(
        clusterID: cluster, from: NodeID(1), to: NodeID(2), incarnation: 77, address: "host.example:7001",
        run: RunMark(number: 5, mark: 6), claim: ClusterClaim(identity: 8, knownIncarnation: 9))

    static func decode(_ bytes: [UInt8]) throws -> ControlFrame {
        try bytes.withUnsafeBytes { try ControlFrame.decode($0) }
    }

    @Test("every control frame survives encoding and decoding")
    func roundTrip() throws {
        var frames: [ControlFrame] = [
            .present([]),
            .present([KnownRun(node: NodeID(3), incarnation: 4, run: RunMark(number: 5, mark: .max))]),
            .hello(HandshakeTests.hello),
            .hello(Hello(clusterID: HandshakeTests.cluster, from: NodeID(3), to: NodeID(4))),
            .welcome(Welcome(from: NodeID(.max), incarnation: 5, protocolVersion: 3)),
            .welcome(
                Welcome(from: NodeID(2), knownRuns: [RunMark(number: .max, mark: 1), RunMark(number: 2, mark: 3)])),
        ]
        let proof = RefusalProof(incarnation: 3, claim: HandshakeTests.hello.claim)
        frames.append(.refusal(HandshakeRefusal(reason: .removed, from: NodeID(7)), proof: proof))
        frames.append(.welcome(Welcome(from: NodeID(2), claim: proof.claim)))
        for reason in HandshakeRefusal.Reason.allCases {
            frames.append(.refusal(HandshakeRefusal(reason: reason, from: NodeID(7), protocolVersion: 300)))
        }
        for frame in frames { #expect(try HandshakeTests.decode(frame.encode()) == frame) }
    }

    @Test("every truncation and every trailing byte is an error")
    func truncation() {
        let frames: [ControlFrame] = [
            .hello(HandshakeTests.hello), .welcome(Welcome(from: NodeID(3))),
            .refusal(HandshakeRefusal(reason: .otherNode, from: NodeID(3))),
        ]
        for bytes in frames.map({ $0.encode() }) {
            for length in 0..<bytes.count {
                #expect(throws: WireError.self) { try HandshakeTests.decode(Array(bytes[..<length])) }
            }
            #expect(throws: WireError.trailingBytes(count: 1)) { try HandshakeTests.decode(bytes + [0]) }
        }
    }

    @Test("another protocol, a wrong magic number and a Raft message are rejected as handshakes")
    func notAHandshake() throws {
        var wrongMagic = ControlFrame.hello(HandshakeTests.hello).encode()
        wrongMagic[3] ^= 1
        var random = SplitMix64(seed: 21)
        let message = try MessageCodec.encode(WireSamples.message(kind: 4, random: &random))
        for bytes in [wrongMagic, Array("GET / HTTP/1.1\r\n".utf8), message] {
            #expect(throws: WireError.notAHandshake) { try HandshakeTests.decode(bytes) }
        }
    }

    @Test("a hello of a version with other fields is recognised whatever follows the version")
    func otherVersion() {
        var bytes = ControlFrame.hello(HandshakeTests.hello).encode()
        bytes[9] = 1
        for length in 11...bytes.count {
            #expect(throws: WireError.protocolVersion(theirs: 1, ours: 9)) {
                try HandshakeTests.decode(Array(bytes[..<length]) + [1, 2, 3])
            }
        }
    }

    @Test("the bytes of a hello are those of the documented format")
    func knownBytes() {
        let zeros = [UInt8](repeating: 0, count: 7)
        let head: [UInt8] = [0xF0] + Array("MnemRaft".utf8) + [9, 0, 3, 0] + HandshakeTests.cluster
        let fields: [[UInt8]] = [[1], zeros, [2], zeros, [77], zeros, [17, 0], Array("host.example:7001".utf8)]
        let tail = Array(fields.joined())
        let run = [5] + zeros + [6] + zeros
        let claim: [UInt8] = [8, 0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0]
        let expected: [UInt8] = head + tail + run + claim + [0, 0, 0, 0]
        #expect(ControlFrame.hello(HandshakeTests.hello).encode() == expected)
    }

    @Test("handshake frames of protocol version 3 carry no runs")
    func withoutRuns() throws {
        var older = HandshakeTests.hello
        older.versions = 2...3
        older.run = .none
        older.claim = .none
        let bytes = ControlFrame.hello(older).encode()
        #expect(bytes.count == 55 + 17)
        #expect(try HandshakeTests.decode(bytes) == .hello(older))
        #expect(ControlFrame.welcome(Welcome(from: NodeID(1), protocolVersion: 3)).encode().count == 19)
    }

    @Test("the first release is reached with protocol version 3, and earlier builds are not supported")
    func firstRelease() {
        var older = HandshakeTests.hello
        older.versions = 2...3
        #expect(older.commonVersion(Hello.protocolVersions) == 3)
        #expect(HandshakeTests.hello.commonVersion(older.versions) == 3)
        older.versions = 2...2
        #expect(older.commonVersion(Hello.protocolVersions) == nil)
    }

    @Test("a later build may append fields to its hello, and the newest common version is used")
    func laterVersion() throws {
        var later = HandshakeTests.hello
        later.versions = 2...10
        let bytes = ControlFrame.hello(later).encode()
        #expect(try HandshakeTests.decode(bytes + [1, 2, 3]) == .hello(later))
        #expect(later.commonVersion(2...2) == 2)
        #expect(later.commonVersion(1...5) == 5)
        #expect(later.commonVersion(10...12) == 10)
        #expect(later.commonVersion(11...12) == nil)
        later.versions = 3...10
        #expect(later.commonVersion(Hello.protocolVersions) == 9)
        later.versions = 10...10
        #expect(later.commonVersion(Hello.protocolVersions) == nil)
    }

    @Test("an inverted version range and an oversized or non-UTF-8 address are errors that name the field")
    func badFields() {
        var bytes = ControlFrame.hello(HandshakeTests.hello).encode()
        bytes[11] = 10
        #expect(throws: WireError.invalidValue(field: "hello.protocolVersionMin", value: 10)) {
            try HandshakeTests.decode(bytes)
        }
        bytes = ControlFrame.hello(HandshakeTests.hello).encode()
        bytes[bytes.count - 37] = 0xFF
        #expect(throws: WireError.invalidValue(field: "hello.address", value: 17)) { try HandshakeTests.decode(bytes) }
        bytes = ControlFrame.hello(HandshakeTests.hello).encode()
        bytes.replaceSubrange(53..<55, with: [0x2D, 1])
        #expect(throws: WireError.fieldTooLong(field: "hello.address", bytes: 301, bytesMax: 300)) {
            try HandshakeTests.decode(bytes)
        }
    }
}
