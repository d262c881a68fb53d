/// What a write means beyond its command, from feature level 18 on. A write without it has the results of v0.6.3.
public struct WriteIntent: CommandBody {
    public struct Flags: OptionSet, Hashable, Sendable {
        public let rawValue: UInt64
        public init(rawValue: UInt64) { self.rawValue = rawValue }

        /// The write follows the rules of `/api/v2`: a fact is removed and restored whole, and the approver that a
        /// policy names does not wait for herself.
        public static let followsV2 = Flags(rawValue: 1)
        /// A revert brings back no other text of its fact.
        public static let restoresAlone = Flags(rawValue: 2)
        /// A text that has been corrected is not remembered again.
        public static let skipsCorrected = Flags(rawValue: 4)
        /// A store sets its fields as they are, except for those that it keeps. See `NamedFields.swift`.
        public static let setsFields = Flags(rawValue: 8)
        public static let keepsTier = Flags(rawValue: 16)
        public static let keepsTags = Flags(rawValue: 32)
        public static let keepsPriority = Flags(rawValue: 64)
        public static let keepsConfidence = Flags(rawValue: 128)
        public static let keepsSource = Flags(rawValue: 256)
        public static let keepsMetadata = Flags(rawValue: 512)

        fileprivate static let all = Flags(rawValue: 1023)
    }

    public var flags: Flags
    /// For a store that keeps its tier, the default TTLs of the tiers that it may have.
    public var shortSeconds: Int64?
    public var midSeconds: Int64?
    /// For an update, the title that its text would get. The proposer derives it, because that depends on Unicode.
    public var derivedTitle: String?
    /// The date of a remembered fact of the past.
    public var statedAt: String?

    public init(_ flags: Flags = []) { self.flags = flags }

    package func write(to writer: inout ByteWriter) {
        writer.varint(flags.rawValue)
        for seconds in [shortSeconds, midSeconds] { writer.optional(seconds) { $0.signed($1) } }
        writer.optionalText(derivedTitle)
        writer.optionalText(statedAt)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        flags = Flags(rawValue: try reader.varint("intent"))
        guard Flags.all.isSuperset(of: flags) else { throw reader.failure("intent: \(flags.rawValue) is unknown") }
        shortSeconds = try reader.optional("short TTL") { reader throws(CodecError) in try reader.signed("short TTL") }
        midSeconds = try reader.optional("mid TTL") { reader throws(CodecError) in try reader.signed("mid TTL") }
        derivedTitle = try reader.optionalText("derived title")
        statedAt = try reader.optionalText("date")
    }
}

extension ApplyContext {
    func intends(_ flag: WriteIntent.Flags) -> Bool { entry.options.intent?.flags.contains(flag) == true }
}
