/// A lease as it was granted or renewed.
public struct Lease: CommandBody {
    /// The longest name in bytes that a command may carry. The API has a tighter limit.
    static let nameBytesMax = 4_096

    public var name: String
    /// The fencing token, which is greater than every token granted before it.
    public var token: UInt64
    public var holder: String
    public var ttlSeconds: UInt64

    init(_ claim: LeaseClaim, token: UInt64) {
        name = claim.name
        self.token = token
        holder = claim.displayedAgent
        ttlSeconds = claim.ttlMilliseconds / 1_000
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(name)
        writer.varint(token)
        writer.text(holder)
        writer.varint(ttlSeconds)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        name = try reader.text("lease name", max: Self.nameBytesMax)
        token = try reader.varint("token")
        holder = try reader.text("holder")
        ttlSeconds = try reader.varint("time to live")
    }
}

/// The condition of a guarded write: it takes effect only while the lease is held under this token.
public struct LeaseCondition: CommandBody, CustomStringConvertible {
    public var name: String
    public var token: UInt64

    public init(name: String, token: UInt64) {
        self.name = name
        self.token = token
    }

    /// The form that `If-Lease` takes. It is stored in outcomes, so it must not change.
    public var description: String { "\(name)/\(token)" }

    package func write(to writer: inout ByteWriter) {
        writer.text(name)
        writer.varint(token)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        name = try reader.text("lease name", max: Lease.nameBytesMax)
        token = try reader.varint("token")
    }
}

/// A row of `leases`: a request that holds a lease or has a place in the line for it.
///
/// The claims to one name form a line in the order of `number`, and only the first can hold the lease. A claim ends
/// when it has not been renewed for its time to live.
public struct LeaseClaim: Hashable, Sendable, Codable {
    /// How long a place in the line lasts after the waiter's node last confirmed it. It covers an election and the
    /// client's retry on another node.
    public static let placeMilliseconds: UInt64 = 10_000
    /// The limit on held leases and places in line together.
    static let limit = SharedLimit(capacity: 4_000)

    /// The time of the version clock at which the claim joined the line.
    public var number: UInt64
    public var name: String
    /// The caller, or an empty string if it gave no name.
    var agent: String
    /// Identifies the request, so that its retry finds the same place.
    var ticket: String
    /// nil while the claim waits.
    public var token: UInt64?
    public var ttlMilliseconds: UInt64
    /// The time of the version clock at the last renewal.
    public var version: UInt64
    /// A lower bound on the time since the last renewal, as nodes have reported it.
    public var ageMilliseconds: UInt64 = 0

    public var displayedAgent: String { agent.isEmpty ? "anonymous" : agent }
}

extension LeaseClaim {
    var values: [Value] {
        [
            .unsigned(number), .text(name), .text(agent), .text(ticket), token.map(Value.unsigned) ?? .null,
            .unsigned(ttlMilliseconds), .unsigned(version), .unsigned(ageMilliseconds),
        ]
    }

    fileprivate init(_ statement: Statement) {
        func unsigned(_ column: Int32) -> UInt64 { UInt64(bitPattern: statement.int64(column)) }
        self.init(
            number: unsigned(0), name: statement.text(1), agent: statement.text(2), ticket: statement.text(3),
            token: unsigned(4) == 0 ? nil : unsigned(4), ttlMilliseconds: unsigned(5), version: unsigned(6),
            ageMilliseconds: unsigned(7))
    }
}

extension Value {
    package static func unsigned(_ number: UInt64) -> Value { .integer(Int64(bitPattern: number)) }
}

extension Database {
    /// - Parameter clauses: the part of the query that follows the table's name.
    package func leaseClaims(_ clauses: String, _ values: [Value] = []) throws(StoreError) -> [LeaseClaim] {
        guard has(.history) else { return [] }
        let columns = Table.leases.columns.joined(separator: ", ")
        return try rows("SELECT \(columns) FROM leases \(clauses)", values) { LeaseClaim($0) }
    }

    package func firstClaim(to name: String) throws(StoreError) -> LeaseClaim? {
        try leaseClaims("WHERE name = ?1 ORDER BY number LIMIT 1", [.text(name)]).first
    }

    package func claim(to name: String, ticket: String) throws(StoreError) -> LeaseClaim? {
        try leaseClaims("WHERE ticket = ?1 AND +name = ?2", [.text(ticket), .text(name)]).first
    }
}
