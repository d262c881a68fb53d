/// What an export holds beside the rows of `ImportCommand`, in the shapes in which `MoveInCommand` carries it.
public struct MovedRows: CommandBody {
    /// Ids of memories, and the ends that somebody set for them.
    public var setLives: [Pair] = []
    /// Namespaces, and who set their policies.
    public var stewards: [Pair] = []
    public var archivedLinks: [ImportedLink] = []
    public var linkHistory: [ImportedLink] = []
    /// The newest comes first, here and among the subscriptions.
    public var requests: [Request] = []
    public var subscriptions: [SubscribeCommand] = []

    public init() {}

    public struct Pair: CommandBody {
        var key: String
        var value: String
        public init(_ key: String, _ value: String) { (self.key, self.value) = (key, value) }

        func write(to writer: inout ByteWriter) {
            writer.text(key)
            writer.text(value)
        }
        init(from reader: inout ByteReader) throws(CodecError) {
            key = try reader.text("key")
            value = try reader.text("value")
        }
    }

    public struct Request: CommandBody {
        public var pending: PushedPending
        public var terms = CommandTerms()
        /// Whether the version that a deletion named was still the memory's; nil when it named none. Versions are
        /// indexes of one log, and mean nothing in another.
        public var isVersionCurrent: Bool?
        public init(_ pending: PushedPending) { self.pending = pending }

        func write(to writer: inout ByteWriter) {
            pending.write(to: &writer)
            terms.write(to: &writer)
            writer.optional(isVersionCurrent) { $0.byte($1 ? 1 : 0) }
        }
        init(from reader: inout ByteReader) throws(CodecError) {
            pending = try PushedPending(from: &reader)
            terms = try CommandTerms(from: &reader)
            isVersionCurrent = try reader.bool("condition") ? try reader.bool("condition") : nil
        }
    }

    func write(to writer: inout ByteWriter) {
        writer.bodies(setLives)
        writer.bodies(stewards)
        writer.bodies(archivedLinks)
        writer.bodies(linkHistory)
        writer.bodies(requests)
        writer.bodies(subscriptions)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        setLives = try reader.bodies("set lives", countMax: CommandLimits.batchMax, as: Pair.self)
        stewards = try reader.bodies("stewards", countMax: CommandLimits.batchMax, as: Pair.self)
        archivedLinks = try reader.bodies("archived links", countMax: CommandLimits.idsMax, as: ImportedLink.self)
        linkHistory = try reader.bodies("link history", countMax: CommandLimits.idsMax, as: ImportedLink.self)
        requests = try reader.bodies("pending", countMax: CommandLimits.batchMax, as: Request.self)
        subscriptions = try reader.bodies("subscriptions", countMax: CommandLimits.batchMax, as: SubscribeCommand.self)
    }
}
