// The handshake frames (hello, welcome, refusal, present), which identify both nodes, their cluster and their protocol
// versions. `PeerAdmission` decides whether to accept a connection.
//
// The layout of `Hello` through the version fields never changes, so any two builds can detect a version mismatch.
// Later versions add fields only at the end. The handshake does not authenticate peers (TLS does), and must not reveal
// the cluster id to an unknown client.

/// The first frame on a connection, sent by the node that dials.
public struct Hello: Hashable, Sendable {
    /// The magic bytes that distinguish this protocol from other traffic to the port.
    public static let magic: [UInt8] = Array("MnemRaft".utf8)
    /// The only protocol version that this build speaks. It increases when older nodes could not read the new messages.
    public static let protocolVersion: UInt16 = 9
    public static let clusterIDBytes = 16

    /// The protocol versions that the dialer supports.
    public var versions: ClosedRange<UInt16>
    /// `clusterIDBytes` bytes derived from the cluster's name, which need not be unique.
    public var clusterID: [UInt8]
    public var from: NodeID
    public var to: NodeID
    /// Identifies the dialer's data directory. Zero if it has none.
    public var incarnation: UInt64
    /// The dialer's advertised `host:port`, so that a node that does not know it yet can respond. It may be empty, and
    /// has at most `Member.addressBytesMax` bytes.
    public var address: String
    /// The dialer's current run.
    public var run: RunMark
    /// The dialer's evidence of cluster membership.
    public var claim: ClusterClaim
    /// The members with which the dialer wants to bootstrap a cluster, or none if it belongs to one already.
    public var initialMembers: [NodeID] = []

    public init(
        clusterID: [UInt8], from: NodeID, to: NodeID, incarnation: UInt64 = 0, address: String = "",
        versions: ClosedRange<UInt16> = Hello.protocolVersion...Hello.protocolVersion, run: RunMark = .none,
        claim: ClusterClaim = .none
    ) {
        precondition(clusterID.count == Hello.clusterIDBytes, "a cluster id has 16 bytes")
        precondition(address.utf8.count <= Member.addressBytesMax, "the node's address is too long")
        self.clusterID = clusterID
        self.from = from
        self.to = to
        self.incarnation = incarnation
        self.address = address
        self.versions = versions
        self.run = run
        self.claim = claim
    }
}

/// The response to a `Hello` that accepts the connection.
public struct Welcome: Hashable, Sendable {
    public var from: NodeID
    /// Identifies the sender's data directory. Zero if it has none.
    public var incarnation: UInt64
    /// The version that both sides use from now on.
    public var protocolVersion: UInt16
    /// The dialer's runs that the sender knows, at most `PeerMarks.runsOfDirectoryMax`. A dialer whose history lacks
    /// one of them is an older copy and must send nothing.
    public var knownRuns: [RunMark]
    /// The sender's evidence of cluster membership.
    public var claim: ClusterClaim

    public init(
        from: NodeID, incarnation: UInt64 = 0, protocolVersion: UInt16 = Hello.protocolVersion,
        knownRuns: [RunMark] = [], claim: ClusterClaim = .none
    ) {
        precondition(
            knownRuns.count <= PeerMarks.runsOfDirectoryMax, "knownRuns lists too many starts of one directory")
        self.from = from
        self.incarnation = incarnation
        self.protocolVersion = protocolVersion
        self.knownRuns = knownRuns
        self.claim = claim
    }
}

/// A frame that manages the connection and never reaches the core.
public enum ControlFrame: Hashable, Sendable {
    case hello(Hello)
    /// The connection is accepted, and messages may follow.
    case welcome(Welcome)
    /// The connection is rejected. There is no proof if the two sides have no version in common.
    case refusal(HandshakeRefusal, proof: RefusalProof? = nil)
    /// The dialer's response to the welcome. It confirms that the dialer's history contains the known runs, and is a
    /// separate frame because the dialer may have no message to send for months. It also lists the runs that the dialer
    /// knows of other nodes, at most `PeerMarks.runsMax`.
    case present([KnownRun])
    /// Shows that the connection still delivers. Followers send each other no messages.
    case ping
}

extension ControlFrame {
    fileprivate static let helloType: UInt8 = 0xF0
    private static let welcomeType: UInt8 = 0xF1
    private static let refusalType: UInt8 = 0xF2
    /// The first byte of `present`; no message begins with it.
    public static let presentType: UInt8 = 0xF3
    /// The only byte of `ping`; no message begins with it.
    public static let pingType: UInt8 = 0xF5
    /// Type, magic, versions, cluster id, from, to, incarnation, address length, run, claim, member count.
    private static let helloFixedBytes =
        1 + Hello.magic.count + 4 + Hello.clusterIDBytes + 24 + 2 + runBytes + ClusterClaim.encodedBytes + 4
    /// Type, from, incarnation, version, run count, claim.
    private static let welcomeFixedBytes = 20 + ClusterClaim.encodedBytes
    /// The size of a `RunMark`: its number and random mark.
    private static let runBytes = 16
    /// Node, incarnation and run.
    private static let knownRunBytes = 32

    private var encodedBytes: Int {
        var size: Int
        switch self {
        case .hello(let hello):
            size = ControlFrame.helloFixedBytes + hello.address.utf8.count + 8 * hello.initialMembers.count
        case .welcome(let welcome):
            size = ControlFrame.welcomeFixedBytes + welcome.knownRuns.count * ControlFrame.runBytes
        case .refusal(let refusal, let proof):
            size = proof == nil ? 12 : 12 + RefusalProof.encodedBytes
            if refusal.reason == .otherMembers { size += 4 + 8 * refusal.initialMembers.count }
        case .ping: size = 1
        case .present(let runs): size = 3 + runs.count * ControlFrame.knownRunBytes
        }
        return size
    }

    /// Encodes the frame's body.
    public func encode() -> [UInt8] {
        let size = encodedBytes
        return [UInt8](unsafeUninitializedCapacity: size) { buffer, initialized in
            var writer = WireWriter(UnsafeMutableRawBufferPointer(buffer))
            switch self {
            case .hello(let hello):
                hello.encode(to: &writer)
            case .welcome(let welcome):
                writer.uint8(ControlFrame.welcomeType)
                writer.uint64(welcome.from.rawValue)
                writer.uint64(welcome.incarnation)
                writer.uint16(welcome.protocolVersion)
                writer.uint8(UInt8(truncatingIfNeeded: welcome.knownRuns.count))
                for run in welcome.knownRuns { writer.run(run) }
                welcome.claim.encode(to: &writer)
            case .refusal(let refusal, let proof):
                writer.uint8(ControlFrame.refusalType)
                writer.uint8(refusal.reason.rawValue)
                writer.uint16(refusal.protocolVersion)
                writer.uint64(refusal.from.rawValue)
                if refusal.reason == .otherMembers { writer.nodes(refusal.initialMembers) }
                proof?.encode(to: &writer)
            case .ping:
                writer.uint8(ControlFrame.pingType)
            case .present(let runs):
                writer.uint8(ControlFrame.presentType)
                writer.uint16(UInt16(truncatingIfNeeded: runs.count))
                for known in runs {
                    writer.uint64(known.node.rawValue)
                    writer.uint64(known.incarnation)
                    writer.run(known.run)
                }
            }
            writer.finish()
            initialized = size
        }
    }

    /// Decodes a frame's body.
    ///
    /// - Throws: `.notAHandshake` if it is not a control frame, `.protocolVersion` for a hello of an older version,
    ///   or an error that names the invalid field.
    public static func decode(_ body: UnsafeRawBufferPointer) throws(WireError) -> ControlFrame {
        var reader = WireReader(body)
        let frame: ControlFrame
        switch try reader.uint8("control.type") {
        case helloType:
            let hello = try Hello(decoding: &reader)
            // A later version may have additional fields at the end.
            if hello.versions.upperBound > Hello.protocolVersion { return .hello(hello) }
            frame = .hello(hello)
        case welcomeType:
            let from = NodeID(try reader.uint64("welcome.from"))
            let incarnation = try reader.uint64("welcome.incarnation")
            let version = try reader.uint16("welcome.protocolVersion")
            let count = try reader.uint8("welcome.knownRuns")
            guard count <= PeerMarks.runsOfDirectoryMax else {
                throw .invalidValue(field: "welcome.knownRuns", value: UInt64(count))
            }
            var known: [RunMark] = []
            for _ in 0..<count { known.append(try reader.run("welcome.knownRun")) }
            let claim = try ClusterClaim(decoding: &reader)
            frame = .welcome(
                Welcome(from: from, incarnation: incarnation, protocolVersion: version, knownRuns: known, claim: claim))
        case refusalType:
            let code = try reader.uint8("refusal.reason")
            guard let reason = HandshakeRefusal.Reason(rawValue: code) else {
                throw .invalidValue(field: "refusal.reason", value: UInt64(code))
            }
            let version = try reader.uint16("refusal.protocolVersion")
            let from = NodeID(try reader.uint64("refusal.from"))
            var refusal = HandshakeRefusal(reason: reason, from: from, protocolVersion: version)
            if reason == .otherMembers { refusal.initialMembers = try reader.nodes("refusal.initialMembers") }
            let proof = reader.remainingBytes >= RefusalProof.encodedBytes ? try RefusalProof(decoding: &reader) : nil
            frame = .refusal(refusal, proof: proof)
        case pingType:
            frame = .ping
        case presentType:
            let count = try reader.uint16("present.runs")
            guard count <= PeerMarks.runsMax else { throw .invalidValue(field: "present.runs", value: UInt64(count)) }
            var runs: [KnownRun] = []
            for _ in 0..<count {
                let node = try reader.uint64("present.node")
                let incarnation = try reader.uint64("present.incarnation")
                runs.append(
                    KnownRun(node: NodeID(node), incarnation: incarnation, run: try reader.run("present.run")))
            }
            frame = .present(runs)
        default:
            throw .notAHandshake
        }
        try reader.finish()
        return frame
    }
}

extension Hello {
    fileprivate func encode(to writer: inout WireWriter) {
        writer.uint8(ControlFrame.helloType)
        writer.bytes(Hello.magic)
        writer.uint16(versions.upperBound)
        writer.uint16(versions.lowerBound)
        writer.bytes(clusterID)
        writer.uint64(from.rawValue)
        writer.uint64(to.rawValue)
        writer.uint64(incarnation)
        let address = Array(self.address.utf8)
        writer.uint16(UInt16(address.count))
        writer.bytes(address)
        writer.run(run)
        claim.encode(to: &writer)
        writer.nodes(initialMembers)
    }

    fileprivate init(decoding reader: inout WireReader) throws(WireError) {
        guard reader.remainingBytes >= Hello.magic.count,
            try reader.bytes("hello.magic", count: Hello.magic.count) == Hello.magic
        else { throw .notAHandshake }
        let newest = try reader.uint16("hello.protocolVersion")
        guard newest >= Hello.protocolVersion else {
            throw .protocolVersion(theirs: newest, ours: Hello.protocolVersion)
        }
        let oldest = try reader.uint16("hello.protocolVersionMin")
        guard oldest <= newest else { throw .invalidValue(field: "hello.protocolVersionMin", value: UInt64(oldest)) }
        let clusterID = try reader.bytes("hello.clusterID", count: Hello.clusterIDBytes)
        let from = NodeID(try reader.uint64("hello.from"))
        let to = NodeID(try reader.uint64("hello.to"))
        let incarnation = try reader.uint64("hello.incarnation")
        let length = Int(try reader.uint16("hello.address"))
        guard length <= Member.addressBytesMax else {
            throw .fieldTooLong(field: "hello.address", bytes: length, bytesMax: Member.addressBytesMax)
        }
        let text = try reader.bytes("hello.address", count: length)
        guard let address = String(validating: text, as: UTF8.self) else {
            throw .invalidValue(field: "hello.address", value: UInt64(length))
        }
        let run = try reader.run("hello.run")
        let claim = try ClusterClaim(decoding: &reader)
        self.init(
            clusterID: clusterID, from: from, to: to, incarnation: incarnation, address: address,
            versions: oldest...newest, run: run, claim: claim)
        initialMembers = try reader.nodes("hello.initialMembers")
    }
}

extension WireWriter {
    fileprivate mutating func run(_ value: RunMark) {
        uint64(value.number)
        uint64(value.mark)
    }
}

extension WireReader {
    fileprivate mutating func run(_ field: StaticString) throws(WireError) -> RunMark {
        let number = try uint64(field)
        return RunMark(number: number, mark: try uint64(field))
    }
}
