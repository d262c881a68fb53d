/// What a cluster remembers about having replaced another as a shard, or about having been replaced.
public struct ShardRecovery: Hashable, Sendable {
    /// The cluster that has been told of its replacement. A copy that is restored from its data has another identity.
    var replacedIdentity: UInt64 = 0
    /// A version of the settings that does not list that cluster.
    var replacedVersion: UInt64 = 0
    /// The log index at which this cluster joined or replaced another, or 0. It is 1 on a root that was taken back.
    var takenInIndex: UInt64 = 0
    /// Whether the stray rows include writes that no other shard has, so that only an operator may have them removed.
    public internal(set) var keepsStrayRows = false
    /// The number of the last move that began before all shards had reached feature level 13, or nil until they have.
    /// Only the root and the shards that joined later know it.
    package var upgradedAfterMove: UInt64?
    /// On the root, the epochs of the shards that own nothing and whose tombstones it has.
    public internal(set) var inheritedEpochs: [UInt64] = []

    /// On a restored root, the shards that may still follow the former root, or know a move that this one lacks.
    public internal(set) var awaited: [String] = []
    /// The awaited shards whose settings the root has not merged into its own.
    public internal(set) var unmerged: [String] = []
    /// The version of the newest map that the root has from its backup or from a shard. On another shard, the epoch
    /// at which this cluster was taken in. If it is not 0, a former cluster may have taken part in moves.
    public internal(set) var mapVersion: UInt64 = 0
    /// The newest version of the former root's settings that this root has, and the first version of its own.
    var knownVersion: UInt64 = 0
    var firstVersion: UInt64 = 0
    /// The versions of the settings that came from merges, and not from an administrator.
    var mergedVersions: [ClosedRange<UInt64>] = []

    /// Whether the root is known to stop serving when it is replaced.
    public var isRootUpgraded: Bool { upgradedAfterMove != nil }

    /// Returns the version of the settings that a cluster must have before it may serve again, or 0.
    public func replacedVersion(of identity: UInt64) -> UInt64 { identity == replacedIdentity ? replacedVersion : 0 }

    /// Whether a shard with this version of the settings has changes of the former root that this root lacks.
    public func lacks(version: UInt64) -> Bool { knownVersion < version && version < firstVersion }
}

extension ShardRecovery: CommandBody {
    package func write(to writer: inout ByteWriter) {
        writer.fixed64(replacedIdentity)
        for number in [replacedVersion, takenInIndex, mapVersion, knownVersion, firstVersion] { writer.varint(number) }
        writer.byte(keepsStrayRows ? 1 : 0)
        writer.varint(upgradedAfterMove.map { $0 &+ 1 } ?? 0)
        writer.varint(UInt64(inheritedEpochs.count))
        for epoch in inheritedEpochs { writer.varint(epoch) }
        writer.texts(awaited)
        writer.texts(unmerged)
        writer.varint(UInt64(mergedVersions.count))
        for range in mergedVersions {
            writer.varint(range.lowerBound)
            writer.varint(range.upperBound)
        }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        replacedIdentity = try reader.fixed64("replaced cluster")
        replacedVersion = try reader.varint("replaced version")
        takenInIndex = try reader.varint("index")
        mapVersion = try reader.varint("map version")
        knownVersion = try reader.varint("known version")
        firstVersion = try reader.varint("first version")
        keepsStrayRows = try reader.bool("kept rows")
        let firstUpgradedMove = try reader.varint("first upgraded move")
        upgradedAfterMove = firstUpgradedMove == 0 ? nil : firstUpgradedMove - 1
        for _ in 0..<(try reader.length("epochs", max: reader.remaining)) {
            inheritedEpochs.append(try reader.varint("epoch"))
        }
        awaited = try reader.texts("awaited shards", countMax: Shard.countMax, bytesMax: Shard.nameBytesMax)
        unmerged = try reader.texts("unmerged shards", countMax: Shard.countMax, bytesMax: Shard.nameBytesMax)
        for _ in 0..<(try reader.length("merges", max: reader.remaining)) {
            let (first, last) = (try reader.varint("version"), try reader.varint("version"))
            guard first <= last else { throw reader.failure("merges: not in order") }
            mergedVersions.append(first...last)
        }
    }
}
