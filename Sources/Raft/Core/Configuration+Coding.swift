// Binary encoding of configurations (stored in `configuration` entries and in state machines) and of membership changes
// (sent in proposals).
//
// Layout, little-endian. Configuration: version (1 byte, 2) · feature level (UInt16) · used through (UInt64) · member
// count (UInt16) · members ascending · voter count (UInt16) · voters (UInt64 each, ascending) · outgoing count
// (UInt16) · outgoing voters. Member: id (UInt64) · incarnation (UInt64) · priority (UInt8) · flags (UInt8, bit 0
// joining) · replaces (UInt64, 0 for none) · address length (UInt16) · address (UTF-8).
// A configuration with an identity has version 3, and the identity (UInt64, not 0) at its end.
// One with skipped ids has version 4, and ends with the identity (0 for none) · range count (UInt16, not 0) · first and
// last id of each range (UInt64 each).
// The decoder must reject any bytes that the encoder would not produce.

/// The bytes are not a valid configuration or membership change.
public struct ConfigurationDecodingError: Error, Hashable, Sendable, CustomStringConvertible {
    public var description: String
    public init(_ description: String) { self.description = description }
}

extension Configuration {
    /// The maximum number of members. It exceeds any practical cluster size and bounds the memory used for decoding.
    public static let membersMax = 64
    private static let version: UInt8 = 2
    private static let identityVersion: UInt8 = 3
    private static let skippedVersion: UInt8 = 4

    /// Encodes the configuration in the lowest format version that can represent it.
    public func encode() -> [UInt8] {
        var writer = ConfigurationWriter()
        let version = !skipped.isEmpty ? Self.skippedVersion : identity != 0 ? Self.identityVersion : Self.version
        writer.uint8(version)
        writer.uint16(featureLevel)
        writer.node(usedThrough)
        writer.members(members)
        writer.nodes(voters)
        writer.nodes(outgoing)
        if version >= Self.identityVersion { writer.uint64(identity) }
        if version >= Self.skippedVersion { writer.ranges(skipped) }
        return writer.bytes
    }

    /// Decodes and validates the output of `encode()`.
    public static func decode(_ bytes: [UInt8]) throws(ConfigurationDecodingError) -> Configuration {
        var reader = ConfigurationReader(bytes, "configuration")
        let found = try reader.uint8("version")
        guard (version...skippedVersion).contains(found) else { throw reader.problem("unknown version \(found)") }
        let featureLevel = try reader.uint16("feature level")
        let usedThrough = try reader.node("highest used id")
        let members = try reader.members("members")
        let voters = try reader.nodes("voters", isAscending: true)
        let outgoing = try reader.nodes("outgoing voters", isAscending: true)
        let identity = found >= identityVersion ? try reader.uint64("identity") : 0
        let skipped = found >= skippedVersion ? try reader.ranges("skipped ids") : []
        try reader.finish()
        guard found != identityVersion || identity != 0 else { throw reader.problem("the cluster identity is zero") }
        guard !voters.isEmpty else { throw reader.problem("no voters") }
        for voter in voters + outgoing where !members.contains(where: { $0.id == voter }) {
            throw reader.problem("voter \(voter) is not a member")
        }
        guard let last = members.last, last.id <= usedThrough else {
            throw reader.problem("a member id exceeds the highest used id, \(usedThrough)")
        }
        for range in skipped where range.upperBound >= usedThrough || members.contains(where: { range.contains($0.id) })
        {
            throw reader.problem("the skipped ids starting at \(range.lowerBound) include a used id")
        }
        return Configuration(
            members: members, voters: voters, outgoing: outgoing, usedThrough: usedThrough, skipped: skipped,
            featureLevel: featureLevel, identity: identity)
    }
}

extension MembershipChange {
    /// Version 2 appends address changes. A change without any is written as version 1, which earlier builds can read.
    private static let versions: ClosedRange<UInt8> = 1...2

    /// Encodes the change as: version (1 byte) · new members · promoted · removed (each a count and its items, in the
    /// order given) · priority count (UInt16) · id (UInt64) and priority (UInt8) each · in version 2, the relocated
    /// members, of which only the id and address are used.
    public func encode() -> [UInt8] {
        var writer = ConfigurationWriter()
        writer.uint8(relocate.isEmpty ? 1 : 2)
        writer.members(add)
        writer.nodes(promote)
        writer.nodes(remove)
        writer.uint16(UInt16(truncatingIfNeeded: prioritise.count))
        for wanted in prioritise {
            writer.node(wanted.id)
            writer.uint8(wanted.priority)
        }
        if !relocate.isEmpty { writer.members(relocate.map { Member(id: $0.id, address: $0.address) }) }
        return writer.bytes
    }

    /// Decodes the output of `encode()`.
    public static func decode(_ bytes: [UInt8]) throws(ConfigurationDecodingError) -> MembershipChange {
        var reader = ConfigurationReader(bytes, "membership change")
        let found = try reader.uint8("version")
        guard versions.contains(found) else { throw reader.problem("unknown version \(found)") }
        var change = MembershipChange()
        change.add = try reader.members("new members")
        change.promote = try reader.nodes("promoted members", isAscending: false)
        change.remove = try reader.nodes("removed members", isAscending: false)
        for _ in 0..<(try reader.count("priorities")) {
            let id = try reader.node("priority id")
            change.prioritise.append(Priority(id: id, priority: try reader.uint8("priority")))
        }
        if found >= 2 {
            change.relocate = try reader.members("relocated members").map { Location(id: $0.id, address: $0.address) }
        }
        try reader.finish()
        return change
    }
}
