/// A point in one cluster's change stream, valid on each of its nodes. Clients treat its text as opaque.
public struct WatchPosition: Hashable, Sendable, CustomStringConvertible, Codable {
    /// The cluster's identity. A restored cluster has a new one, because it reuses log indexes for other changes.
    var cluster: UInt64
    /// Every change up to this number is before the position.
    var number: Int64

    /// The text has a fixed length, so that a truncated position is not mistaken for an earlier one.
    public var description: String {
        withUnsafeBytes(of: (cluster.bigEndian, number.bigEndian)) { hexadecimal($0) }
    }
}

extension WatchPosition {
    /// Parses the position of a fleet, which has one for each shard.
    static func list(parsing text: String) throws(OperationError) -> [WatchPosition] {
        let bytes = Array(text.utf8)
        let length = 32
        guard bytes.count > length, bytes.count % length == 0 else { return [try WatchPosition(parsing: text)] }
        return try stride(from: 0, to: bytes.count, by: length).map { start throws(OperationError) in
            try WatchPosition(parsing: String(decoding: bytes[start..<start + length], as: UTF8.self))
        }
    }

    init(parsing text: String) throws(OperationError) {
        let halves = [UInt8](hexadecimal: text, count: 16).map { bytes in
            [bytes[..<8], bytes[8...]].map { $0.reduce(UInt64(0)) { $0 << 8 | UInt64($1) } }
        }
        guard let halves, let number = Int64(exactly: halves[1]) else {
            throw .invalid(
                """
                '\(Validation.shortened(text))' is not a position: use the id of a watch event, or the \
                X-Mneme-Position header of a read
                """)
        }
        self.init(cluster: halves[0], number: number)
    }
}

extension MemoryOperations {
    /// The cluster's identity, or nil until this node has applied it.
    var watchedCluster: UInt64? {
        let identity = service.clusterIdentity()
        return identity != 0 ? identity : nil
    }
}
