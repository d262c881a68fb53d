/// The rows of an export that `ImportCommand` has no fields for. `FullImportCommand` carries them.
public struct ExportExtras: CommandBody {
    /// Pairs of a memory id and its explicit expiry.
    public var explicitExpiries: [Pair] = []
    /// Pairs of a namespace and the agent that set its policy.
    public var policySetters: [Pair] = []
    public var archivedLinks: [ImportedLink] = []
    public var linkHistory: [ImportedLink] = []
    /// Pending actions and subscriptions are both ordered newest first.
    public var requests: [Request] = []
    public var subscriptions: [SubscribeCommand] = []

    public init() {}

    /// A key and a value, both strings.
    public struct Pair: CommandBody {
        var key: String
        var value: String
        public init(_ key: String, _ value: String) {
            self.key = key
            self.value = value
        }

        package func write(to writer: inout ByteWriter) {
            writer.text(key)
            writer.text(value)
        }
        package init(from reader: inout ByteReader) throws(CodecError) {
            key = try reader.text("key")
            value = try reader.text("value")
        }
    }

    /// An exported pending action with the options of its request.
    public struct Request: CommandBody {
        public var pending: PushedPending
        public var options = CommandOptions()
        /// Whether the request's expected version still matched the memory at export, or nil if it had none. The version
        /// itself is a log index and has no meaning in another cluster.
        public var isVersionCurrent: Bool?
        public init(_ pending: PushedPending) { self.pending = pending }

        package func write(to writer: inout ByteWriter) {
            pending.write(to: &writer)
            options.write(to: &writer)
            writer.optional(isVersionCurrent) { $0.byte($1 ? 1 : 0) }
        }
        package init(from reader: inout ByteReader) throws(CodecError) {
            pending = try PushedPending(from: &reader)
            options = try CommandOptions(from: &reader)
            isVersionCurrent = try reader.bool("condition") ? try reader.bool("condition") : nil
        }
    }

    package func write(to writer: inout ByteWriter) {
        writer.bodies(explicitExpiries)
        writer.bodies(policySetters)
        writer.bodies(archivedLinks)
        writer.bodies(linkHistory)
        writer.bodies(requests)
        writer.bodies(subscriptions)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        explicitExpiries = try reader.bodies("explicit expiries", countMax: CommandLimits.batchMax, as: Pair.self)
        policySetters = try reader.bodies("stewards", countMax: CommandLimits.batchMax, as: Pair.self)
        archivedLinks = try reader.bodies("archived links", countMax: CommandLimits.idsMax, as: ImportedLink.self)
        linkHistory = try reader.bodies("link history", countMax: CommandLimits.idsMax, as: ImportedLink.self)
        requests = try reader.bodies("pending", countMax: CommandLimits.batchMax, as: Request.self)
        subscriptions = try reader.bodies("subscriptions", countMax: CommandLimits.batchMax, as: SubscribeCommand.self)
    }
}
