/// What a cluster remembers about having replaced another as a shard, or about having been replaced.
///
/// A shard is a name in the fleet, and one cluster at a time serves it. The root is the shard that keeps the fleet's
/// settings and its map, which says who owns each subtree. When a cluster is lost, another is taken in under its name,
/// usually restored from a backup. That cluster may lack later moves of subtrees, and a restored root may lack later
/// settings, which it merges from the other shards. `RecoveryCommand` has the steps.
public struct ShardRecovery: Hashable, Sendable {
    /// The cluster that has been told of its replacement. A copy that is restored from its data has another identity.
    var replacedIdentity: UInt64 = 0
    /// A version of the settings that does not list that cluster.
    var replacedVersion: UInt64 = 0
    /// The log index at which this cluster joined or replaced another, or 0. It is 1 on a root that was taken back.
    var takenInIndex: UInt64 = 0
    /// Whether the stray rows, which lie in subtrees that this shard no longer owns, include writes that no other shard
    /// has. Only an operator may then have them removed.
    public internal(set) var keepsStrayRows = false
    /// The number of the last move that began before all shards had reached feature level 13, or nil until they have.
    /// Only the root and the shards that joined later know it.
    package var upgradedAfterMove: UInt64?
    /// On the root, the epochs of the shards that own nothing and whose tombstones it has. A shard's epoch is the
    /// number of the last move that it gave or took.
    public internal(set) var inheritedEpochs: [UInt64] = []

    /// On a restored root, the shards that may still follow the former root, or know a move that this one lacks.
    public internal(set) var awaited: [String] = []
    /// The awaited shards whose settings the root has not merged into its own.
    public internal(set) var unmerged: [String] = []
    /// On a restored root, the version of the newest map that it has from its backup or from a shard.
    public internal(set) var recoveredMapVersion: UInt64 = 0
    /// The newest version of the former root's settings that this root has.
    var knownVersion: UInt64 = 0
    /// The first version of this root's own settings, which is above all versions of the former root.
    var firstVersion: UInt64 = 0
    /// The versions of the settings that came from merges, and not from an administrator.
    var mergedVersions: [ClosedRange<UInt64>] = []

    /// Outside the root, the shard's epoch when this cluster was taken in. It uses a field that only the root needs.
    var takenInEpoch: UInt64 {
        get { recoveredMapVersion }
        set { recoveredMapVersion = newValue }
    }

    /// Whether a former cluster of this shard may have taken part in moves, by either meaning of that field.
    public var mayHaveEarlierMoves: Bool { takenInEpoch > 0 }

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
        let numbers = [replacedVersion, takenInIndex, recoveredMapVersion, knownVersion, firstVersion]
        for number in numbers { writer.varint(number) }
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
        recoveredMapVersion = try reader.varint("map version")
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
            let first = try reader.varint("version")
            let last = try reader.varint("version")
            guard first <= last else { throw reader.failure("merges: not in order") }
            mergedVersions.append(first...last)
        }
    }
}
