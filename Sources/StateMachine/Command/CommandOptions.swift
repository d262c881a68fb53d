/// Request options that accompany a command, from feature level 4 on. They are separate because the encodings of
/// existing commands cannot change.
public struct CommandOptions: CommandBody {
    /// The namespace that the caller views the store from (`as_agent`). The command cannot affect memories that are not
    /// visible from it.
    public var viewingNamespace: String?
    /// The ids of the store commands whose expiry the client set explicitly, instead of using the tier's default TTL.
    public var explicitExpiryIDs: [String] = []
    /// The default expiry of the tier that an update raises a memory to.
    public var tierDefaultExpiry: String?
    /// Whether a store over an existing title replaces priority and confidence, and keeps the existing source.
    public var replacesRank = false
    /// Whether a forget, archive or purge only reports its result without changing anything.
    public var isDryRun = false
    /// Limits how much one removal command removes, so that a large removal takes several commands. It is nil for a dry
    /// run.
    public var step: RemovalStep?
    /// Restricts a forget to memories that have all of these tags.
    public var tags: [String] = []
    /// Restricts a purge to this namespace.
    public var namespace: String?
    /// Restricts an unlink to this relation.
    public var relation: String?
    /// The condition of a store. It cannot be combined with `isDryRun` or `step`.
    public var titleCondition: TitleCondition?
    /// The version that a store or update brings back, from feature level 13 on. Apply sets it for a revert. It is 0
    /// for a deletion that undoes a store.
    var revertedVersion: UInt64?
    /// The variant of a governed action. It cannot be combined with `isDryRun`, `step` or `titleCondition`.
    public var variant: ActionVariant?
    public var intent: WriteIntent?

    public init() {}

    /// The options of a deletion that is a step of an undo, which a policy does not deny to its owners.
    public static var undoingStore: CommandOptions {
        var options = CommandOptions()
        options.revertedVersion = 0
        return options
    }

    var needsHistoryFixes: Bool { variant != nil || revertedVersion != nil }

    func hasExplicitExpiry(of id: String) -> Bool { explicitExpiryIDs.contains { $0.hasSameBytes(as: id) } }

    package func write(to writer: inout ByteWriter) {
        writer.optionalText(viewingNamespace)
        writer.texts(explicitExpiryIDs)
        writer.optionalText(tierDefaultExpiry)
        writer.byte(replacesRank ? 1 : 0)
        // One byte encodes the mode: 0 for all at once, 1 for a dry run, 2 for stepwise, 3 for conditional, 4 for a
        // variant, 5 for a revert. An intent precedes it, after a 6.
        if let intent {
            writer.byte(6)
            intent.write(to: &writer)
        }
        if let variant {
            writer.byte(4)
            variant.write(to: &writer)
        } else if let titleCondition {
            writer.byte(3)
            titleCondition.write(to: &writer)
        } else if let revertedVersion {
            writer.byte(5)
            writer.varint(revertedVersion)
        } else {
            writer.byte(isDryRun ? 1 : step == nil ? 0 : 2)
            if !isDryRun { step?.write(to: &writer) }
        }
        writer.texts(tags)
        writer.optionalText(namespace)
        writer.optionalText(relation)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        viewingNamespace = try reader.optionalText("viewing namespace")
        explicitExpiryIDs = try reader.ids("explicit expiries")
        tierDefaultExpiry = try reader.optionalText("default expiry of the tier")
        replacesRank = try reader.bool("replaces rank")
        var mode = try reader.byte("mode")
        if mode == 6 {
            intent = try WriteIntent(from: &reader)
            mode = try reader.byte("mode")
        }
        switch mode {
        case 0: break
        case 1: isDryRun = true
        case 2: step = try RemovalStep(from: &reader)
        case 3: titleCondition = try TitleCondition(from: &reader)
        case 4: variant = try ActionVariant(from: &reader)
        case 5: revertedVersion = try reader.varint("reverted version")
        case let other: throw reader.failure("mode: \(other) is unknown")
        }
        tags = try reader.tags()
        namespace = try reader.optionalText("namespace")
        relation = try reader.optionalText("relation")
    }
}
