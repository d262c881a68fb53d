import NIOCore

/// Describes a database's peer protocol to the proxy: how to identify the sender and where a message ends.
///
/// Unless each pair of nodes has its own port, the first bytes of a connection must identify the sender.
public enum PeerDialect: Sendable {
    /// Frames of length, checksum and body. The first frame contains the sender's advertised address
    /// (docs/internals/wire-format.md), which is a port of the proxy. `nodesByPort` maps these ports to node indices.
    /// Node ids
    /// would not work, because a replaced node gets a new one.
    case mneme(nodesByPort: [Int: Int])
    /// TLS records, which are forwarded unread. They do not identify the sender, so every pair of nodes needs its own
    /// port.
    case tls
    /// HTTP/1.1 with the sender in the `X-Server-From` header. Bytes are forwarded as they arrive. `members` maps
    /// member ids to node indices.
    case etcd(members: @Sendable (String) -> Int?)
    /// Bytes that are forwarded as they arrive, and do not identify the sender.
    case stream

    enum Identity: Equatable {
        case unknownYet
        case from(Int)
        /// The sender is not a node of the cluster.
        case foreign
    }

    /// Identifies the sender of a connection.
    /// - Parameter bytes: Everything that the sender has sent so far.
    func identity(_ bytes: ByteBuffer) -> Identity {
        switch self {
        case .mneme(let nodesByPort): Self.mnemeIdentity(bytes, nodesByPort)
        case .tls, .stream: .foreign
        case .etcd(let members): Self.etcdIdentity(bytes, members)
        }
    }

    private static func mnemeIdentity(_ bytes: ByteBuffer, _ nodesByPort: [Int: Int]) -> Identity {
        let body = bytes.readerIndex + 8
        // The address length follows these fields, in bytes: type 1, magic 8, versions 4, cluster 16, nodes 16,
        // incarnation 8.
        guard let length = bytes.getInteger(at: body + 53, endianness: .little, as: UInt16.self) else {
            return .unknownYet
        }
        guard bytes.getInteger(at: body, as: UInt8.self) == 0xF0, length <= 300 else { return .foreign }
        guard let address = bytes.getString(at: body + 55, length: Int(length)) else { return .unknownYet }
        guard let port = address.split(separator: ":").last.flatMap({ Int($0) }), let nodeIndex = nodesByPort[port]
        else {
            return .foreign
        }
        return .from(nodeIndex)
    }

    private static func etcdIdentity(_ bytes: ByteBuffer, _ members: (String) -> Int?) -> Identity {
        let text = String(buffer: bytes)
        guard let end = text.range(of: "\r\n\r\n") else {
            return bytes.readableBytes < 16_384 ? .unknownYet : .foreign
        }
        for line in text[..<end.lowerBound].split(separator: "\r\n") {
            let parts = line.split(separator: ":", maxSplits: 1)
            guard parts.count == 2, parts[0].lowercased() == "x-server-from" else { continue }
            return members(parts[1].filter { $0 != " " }).map { .from($0) } ?? .foreign
        }
        return .foreign
    }

    /// Returns the length of the first message in `bytes`, or nil if it is incomplete. If the protocol has no message
    /// boundaries, all available bytes count as one message.
    func messageBytes(_ bytes: ByteBuffer) -> Int? {
        switch self {
        case .etcd, .stream: return bytes.readableBytes > 0 ? bytes.readableBytes : nil
        case .tls:
            guard let body = bytes.getInteger(at: bytes.readerIndex + 3, as: UInt16.self) else { return nil }
            return bytes.readableBytes >= Int(body) + 5 ? Int(body) + 5 : nil
        case .mneme:
            guard let body = bytes.getInteger(at: bytes.readerIndex, endianness: .little, as: UInt32.self) else {
                return nil
            }
            let total = Int(body) + 8
            return bytes.readableBytes >= total ? total : nil
        }
    }

    /// Whether individual messages can be dropped, duplicated or reordered.
    var hasMessages: Bool {
        switch self {
        case .mneme, .tls: true
        case .etcd, .stream: false
        }
    }

    /// The denominator of a rule's per-mille rates. It is ten times larger for TLS, where a dropped, duplicated or
    /// reordered record closes the connection, so the full rate would make a flaky link unusable.
    var rateDenominator: Int {
        if case .tls = self { return 10_000 }
        return 1_000
    }

    /// Whether the proxy can read message types and terms.
    var isReadable: Bool {
        if case .mneme = self { return true }
        return false
    }
}
