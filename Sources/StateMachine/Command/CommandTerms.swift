/// What a request says beyond its command, from feature level 4 on. The bytes of the commands themselves are fixed.
public struct CommandTerms: CommandBody {
    /// The namespace position of who asks. What is not visible from there cannot be reached.
    public var position: String?
    /// The ids of those stores whose end somebody chose, so that it is not just the usual one of their tier.
    public var setLives: [String] = []
    /// The usual end of the tier to which an update raises a memory.
    public var tierEnd: String?
    /// A store over an existing title replaces priority and confidence, and keeps the source.
    public var replacesRank = false
    /// A forget, archive or purge answers as it would, and changes nothing.
    public var isDryRun = false
    /// Bounds a removal. A dry run has none.
    public var step: RemovalStep?
    /// A forget takes only memories with all of these tags.
    public var tags: [String] = []
    /// A purge takes only this namespace.
    public var namespace: String?
    /// An unlink takes only this relation.
    public var relation: String?

    public init() {}

    /// Without these terms the command would take more than was asked for, so it has to wait for the level.
    public var areBinding: Bool {
        position != nil || isDryRun || step?.place != nil || !tags.isEmpty || namespace != nil
    }

    func setsLife(of id: String) -> Bool { setLives.contains { $0.hasSameBytes(as: id) } }

    func write(to writer: inout ByteWriter) {
        writer.optionalText(position)
        writer.texts(setLives)
        writer.optionalText(tierEnd)
        writer.byte(replacesRank ? 1 : 0)
        // One byte says how it is carried out: at once, not at all, or in steps.
        writer.byte(isDryRun ? 1 : step == nil ? 0 : 2)
        if !isDryRun { step?.write(to: &writer) }
        writer.texts(tags)
        writer.optionalText(namespace)
        writer.optionalText(relation)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        position = try reader.optionalText("position")
        setLives = try reader.ids("set lives")
        tierEnd = try reader.optionalText("end of the tier")
        replacesRank = try reader.bool("replaces rank")
        switch try reader.byte("manner") {
        case 0: break
        case 1: isDryRun = true
        case 2: step = try RemovalStep(from: &reader)
        case let other: throw reader.failure("manner: \(other) is unknown")
        }
        tags = try reader.tags()
        namespace = try reader.optionalText("namespace")
        relation = try reader.optionalText("relation")
    }
}
