import Raft
import Testing

/// Tests the encoding of handshake frames.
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
            .welcome(Welcome(from: NodeID(.max), incarnation: 5)),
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

    @Test("a hello of an older version is recognised whatever follows the version", arguments: [1, 3, 8])
    func otherVersion(version: UInt8) {
        var bytes = ControlFrame.hello(HandshakeTests.hello).encode()
        bytes[9] = version
        for length in 11...bytes.count {
            #expect(throws: WireError.protocolVersion(theirs: UInt16(version), ours: 9)) {
                try HandshakeTests.decode(Array(bytes[..<length]) + [1, 2, 3])
            }
        }
    }

    @Test("the bytes of a hello are those of the documented format")
    func knownBytes() {
        let zeros = [UInt8](repeating: 0, count: 7)
        let head: [UInt8] = [0xF0] + Array("MnemRaft".utf8) + [9, 0, 9, 0] + HandshakeTests.cluster
        let fields: [[UInt8]] = [[1], zeros, [2], zeros, [77], zeros, [17, 0], Array("host.example:7001".utf8)]
        let tail = Array(fields.joined())
        let run = [5] + zeros + [6] + zeros
        let claim: [UInt8] = [8, 0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0]
        let expected: [UInt8] = head + tail + run + claim + [0, 0, 0, 0]
        #expect(ControlFrame.hello(HandshakeTests.hello).encode() == expected)
    }

    @Test("the bytes of a welcome are those of the documented format")
    func knownWelcomeBytes() {
        let welcome = Welcome(
            from: NodeID(2), incarnation: 3, knownRuns: [RunMark(number: 4, mark: 5)], claim: HandshakeTests.hello.claim
        )
        let fields: [[UInt8]] = [[0xF1], WireSamples.words(2, 3), [9, 0, 1], WireSamples.words(4, 5, 8, 9)]
        #expect(ControlFrame.welcome(welcome).encode() == Array(fields.joined()))
    }

    @Test("a later build may append fields to its hello")
    func laterVersion() throws {
        var later = HandshakeTests.hello
        later.versions = 9...10
        let bytes = ControlFrame.hello(later).encode()
        #expect(try HandshakeTests.decode(bytes + [1, 2, 3]) == .hello(later))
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
