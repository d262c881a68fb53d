import MnemeStore
import Raft
import RaftTCP

/// Records how a node entered its cluster: as an initial member, or by joining later.
///
/// The record is stored in the file `members`. A node uses it until it has a replicated configuration; after that, only
/// the node's own address in the file matters. Later membership changes are recorded only in the log, so that
/// membership has a single source of truth.
public struct BootstrapRecord: Hashable, Sendable {
    /// An initial member, or an existing member through which a joining node finds the cluster.
    public struct Member: Hashable, Sendable {
        public var id: UInt64
        /// The address of the member's Raft listener, or nil for a single-node cluster without one.
        public var address: PeerAddress?
        public init(id: UInt64, address: PeerAddress?) {
            self.id = id
            self.address = address
        }
    }
    /// If false, `members` are the cluster's initial members, including this node. If true, this node was added later:
    /// `members` are only seed addresses, and the node has no configuration until the leader sends one.
    public var isJoining: Bool
    public var nodeID: UInt64
    /// Empty if the file was written by a version that did not record the name.
    public var clusterName: String
    /// The random number that identifies the cluster that this node joined, used to recognise the leader before the
    /// node has a log. Zero for an initial member, or if the cluster had no identity yet.
    public var identity: UInt64 = 0
    /// The address at which other nodes reach this node.
    public var address: PeerAddress?
    /// The members, sorted by ID.
    public var members: [Member]

    public init(isJoining: Bool, nodeID: UInt64, clusterName: String, address: PeerAddress?, members: [Member]) {
        self.isJoining = isJoining
        self.nodeID = nodeID
        self.clusterName = clusterName
        self.address = address
        self.members = members.sorted { $0.id < $1.id }
    }

    /// The error for a corrupt `members` file.
    public struct Problem: Error, Hashable, Sendable, CustomStringConvertible {
        public var description: String
    }

    /// Whether both records are of the same node of the same cluster. The first file format has no name to compare.
    func hasIdentity(of other: BootstrapRecord) -> Bool {
        nodeID == other.nodeID && (clusterName.isEmpty || clusterName == other.clusterName)
    }

    /// Changes this node's address.
    mutating func move(to new: PeerAddress) {
        address = new
        for index in members.indices where members[index].id == nodeID { members[index].address = new }
    }

    /// This node's address: its entry in `members` if that has one, otherwise `address`.
    var ownAddress: PeerAddress? { members.first { $0.id == nodeID }?.address ?? address }

    /// The Raft configuration to start with while none has been replicated.
    var configuration: Configuration {
        guard !isJoining else { return .none }
        let initialMembers = members.map { member in
            RaftCoreMember(id: NodeID(member.id), address: member.address.map { "\($0)" } ?? "")
        }
        return Configuration(members: initialMembers, voters: initialMembers.map(\.id))
    }

    /// The other members' addresses, used while the node has no configuration or one that omits some of them.
    var seeds: [NodeID: PeerAddress] {
        var seeds: [NodeID: PeerAddress] = [:]
        for member in members where member.id != nodeID { seeds[NodeID(member.id)] = member.address }
        return seeds
    }
}

/// A member of the replicated Raft configuration. The alias distinguishes it from `BootstrapRecord.Member`.
typealias RaftCoreMember = Raft.Member

// MARK: File format

extension BootstrapRecord {
    static let fileName = "members"
    private static let heading = "mneme members 2"
    private static let checksumBytes = 8

    /// Encodes the record as text, one keyword and its value per line. The last line is a checksum that detects
    /// corruption.
    func encoded() -> [UInt8] {
        var lines = [
            BootstrapRecord.heading, isJoining ? "joining" : "founding", "cluster \(clusterName)", "node \(nodeID)",
            "address \(BootstrapRecord.text(address))",
        ]
        if identity != 0 { lines.append("identity \(String(identity, radix: 16))") }
        for member in members { lines.append("member \(member.id) \(BootstrapRecord.text(member.address))") }
        let text = lines.joined(separator: "\n") + "\n"
        return Array((text + "checksum \(BootstrapRecord.checksum(text))\n").utf8)
    }

    private static func text(_ address: PeerAddress?) -> String { address.map { "\($0)" } ?? "-" }

    private static func checksum(_ text: String) -> String {
        hexadecimal(SHA256Digest.of(Array(text.utf8)).prefix(checksumBytes))
    }

    /// - Parameters:
    ///   - path: The file's path, for error messages.
    ///   - nodeID: This node's ID, used for the first file format, which does not record it.
    /// - Throws: `Problem` naming the file.
    static func decode(_ bytes: [UInt8], path: String, nodeID: UInt64) throws(Problem) -> BootstrapRecord {
        func damaged(_ reason: String) -> Problem {
            Problem(description: "\(path) is damaged: \(reason). Restore the file, or join as a new node")
        }
        let text = String(decoding: bytes, as: UTF8.self)
        var lines = text.split(separator: "\n", omittingEmptySubsequences: true)
        guard let heading = lines.first else { throw damaged("it is empty") }
        guard heading == BootstrapRecord.heading else {
            return try decodeFirstVersion(heading, count: lines.count, nodeID: nodeID, damaged)
        }
        let body = lines.dropLast().joined(separator: "\n") + "\n"
        guard let last = lines.popLast(), last == "checksum \(checksum(body))" else {
            throw damaged("its checksum is wrong")
        }
        var found = BootstrapRecord(isJoining: false, nodeID: 0, clusterName: "", address: nil, members: [])
        for line in lines.dropFirst() {
            let words = line.split(separator: " ", maxSplits: 1).map(String.init)
            let rest = words.count > 1 ? words[1] : ""
            switch words.first {
            case "founding": found.isJoining = false
            case "joining": found.isJoining = true
            case "cluster": found.clusterName = rest
            case "identity":
                guard let identity = UInt64(rest, radix: 16) else { throw damaged("'\(line)'") }
                found.identity = identity
            case "node": found.nodeID = UInt64(rest) ?? 0
            case "address": found.address = try address(rest, damaged)
            case "member":
                let parts = rest.split(separator: " ").map(String.init)
                guard parts.count == 2, let id = UInt64(parts[0]), id > 0 else { throw damaged("'\(line)'") }
                found.members.append(Member(id: id, address: try address(parts[1], damaged)))
            default: throw damaged("'\(line)'")
            }
        }
        guard found.nodeID > 0 else { throw damaged("it has no node ID") }
        guard !found.members.isEmpty else { throw damaged("it lists no members") }
        return found
    }

    /// Decodes the first file format: one line with the IDs of the initial members. Their addresses were not stored.
    private static func decodeFirstVersion(
        _ line: Substring, count: Int, nodeID: UInt64, _ damaged: (String) -> Problem
    ) throws(Problem) -> BootstrapRecord {
        let ids = line.split(separator: " ").map { UInt64($0) }
        var members: [Member] = []
        for id in ids {
            guard let id, count == 1 else { throw damaged("its first line is '\(line.prefix(80))'") }
            members.append(Member(id: id, address: nil))
        }
        return BootstrapRecord(isJoining: false, nodeID: nodeID, clusterName: "", address: nil, members: members)
    }

    private static func address(_ text: String, _ damaged: (String) -> Problem) throws(Problem) -> PeerAddress? {
        if text == "-" { return nil }
        do throws(PeerAddressError) { return try PeerAddress(parsing: text) } catch { throw damaged("\(error)") }
    }
}
