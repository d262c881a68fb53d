import NIOCore

/// How the connections between the nodes of one database look from outside: who dials whom, and where a message ends.
///
/// The first bytes of a connection must be enough to identify the pair.
public enum PeerDialect: Sendable {
    /// Frames of length, checksum and body; the first body says where the dialler is reached (docs/wire-format.md),
    /// which is a port of the proxy. The map leads from ports to places. Ids would not do: a node that was replaced
    /// has a new one.
    case mneme(places: [Int: Int])
    /// Records of TLS, passed on unread. They do not say who sent them, so every pair of nodes needs a port of its own.
    case tls
    /// HTTP/1.1 whose head names the sender in `X-Server-From`; its bytes are passed on as they come. The map leads
    /// from member ids to places.
    case etcd(members: @Sendable (String) -> Int?)

    enum Identity: Equatable {
        case unknownYet
        case from(Int)
        /// None of the nodes, such as a stranger who dialled the port.
        case stranger
    }

    /// - Parameter bytes: everything the dialler sent so far.
    func identity(_ bytes: ByteBuffer) -> Identity {
        switch self {
        case .mneme(let places): Self.mnemeIdentity(bytes, places)
        case .tls: .stranger
        case .etcd(let members): Self.etcdIdentity(bytes, members)
        }
    }

    private static func mnemeIdentity(_ bytes: ByteBuffer, _ places: [Int: Int]) -> Identity {
        let body = bytes.readerIndex + 8
        // Type 1, magic 8, versions 4, cluster 16, nodes 16, incarnation 8: then the length of the address.
        guard let length = bytes.getInteger(at: body + 53, endianness: .little, as: UInt16.self) else {
            return .unknownYet
        }
        guard bytes.getInteger(at: body, as: UInt8.self) == 0xF0, length <= 300 else { return .stranger }
        guard let address = bytes.getString(at: body + 55, length: Int(length)) else { return .unknownYet }
        guard let port = address.split(separator: ":").last.flatMap({ Int($0) }), let place = places[port] else {
            return .stranger
        }
        return .from(place)
    }

    private static func etcdIdentity(_ bytes: ByteBuffer, _ members: (String) -> Int?) -> Identity {
        let text = String(buffer: bytes)
        guard let end = text.range(of: "\r\n\r\n") else {
            return bytes.readableBytes < 16_384 ? .unknownYet : .stranger
        }
        for line in text[..<end.lowerBound].split(separator: "\r\n") {
            let parts = line.split(separator: ":", maxSplits: 1)
            guard parts.count == 2, parts[0].lowercased() == "x-server-from" else { continue }
            return members(parts[1].filter { $0 != " " }).map { .from($0) } ?? .stranger
        }
        return .stranger
    }

    /// Length of the first whole message of `bytes`; nil when it is not complete yet. Without messages to be told
    /// apart, whatever there is is one.
    func messageBytes(_ bytes: ByteBuffer) -> Int? {
        switch self {
        case .etcd: return bytes.readableBytes > 0 ? bytes.readableBytes : nil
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

    /// Whether single messages can be lost, doubled or moved.
    var hasMessages: Bool {
        if case .etcd = self { return false }
        return true
    }

    /// What a rule's "per mille" is counted against. A record of TLS that is lost, doubled or moved ends its connection,
    /// so at the full rate a poor link would be no link at all.
    var mille: Int {
        if case .tls = self { return 10_000 }
        return 1_000
    }

    /// Whether types and terms can be read from the messages.
    var isReadable: Bool {
        if case .mneme = self { return true }
        return false
    }
}
