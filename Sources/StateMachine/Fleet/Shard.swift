/// One cluster of a fleet, as the root's settings list it.
public struct Shard: Hashable, Sendable {
    public static let countMax = 1_024
    public static let nameBytesMax = 63
    public static let addressesMax = 64
    public static let addressBytesMax = 300
    /// Stands for the addresses of a shard that a rehearsal has not taken in yet. Nothing is sent to it.
    public static let unknownAddress = "http://unknown.invalid"
    /// The identity of a shard whose cluster has been given up, and whose new one waits for a move to end.
    public static let vacancy: UInt64 = .max

    public var name: String
    /// Counts from 1 in the order of joining. The ids that the shard makes end in it.
    public var number: UInt16
    /// The identity of the cluster. A restored cluster has another one until it replaces the shard.
    public var identity: UInt64
    /// The base URLs of its nodes when it joined. Gossip carries later ones.
    public var addresses: [String]

    /// A removed shard keeps an entry without addresses, so that every other shard learns of the removal.
    var isRemoved: Bool { addresses.isEmpty }
    public var isVacant: Bool { identity == Self.vacancy }

    public init(name: String, number: UInt16, identity: UInt64, addresses: [String]) {
        self.name = name
        self.number = number
        self.identity = identity
        self.addresses = addresses
    }

    /// The refusal of a name that another cluster has.
    public static func takenText(_ name: String) -> String {
        "another cluster is shard '\(name)'; choose another name, or use `mneme fleet replace` for its restored backup"
    }

    /// Whether a text may name a shard. Names appear in paths, headers and positions, so they need no escaping.
    public static func isName(_ text: String) -> Bool {
        (1...nameBytesMax).contains(text.utf8.count) && text.utf8.first != UInt8(ascii: "-")
            && text.utf8.allSatisfy { "abcdefghijklmnopqrstuvwxyz0123456789-_".utf8.contains($0) }
    }
}

extension Shard: CommandBody {
    package func write(to writer: inout ByteWriter) {
        writer.text(name)
        writer.varint(UInt64(number))
        writer.fixed64(identity)
        writer.texts(addresses)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        name = try reader.shardName()
        guard let number = UInt16(exactly: try reader.varint("shard number")) else {
            throw reader.failure("shard number: out of range")
        }
        self.number = number
        identity = try reader.fixed64("shard identity")
        addresses = try reader.texts("addresses", countMax: Self.addressesMax, bytesMax: Self.addressBytesMax)
    }
}

extension ByteReader {
    mutating func shardName() throws(CodecError) -> String {
        let name = try text("shard", max: Shard.nameBytesMax)
        guard Shard.isName(name) else { throw failure("shard: not a valid name") }
        return name
    }
}
