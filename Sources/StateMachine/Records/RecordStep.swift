// The steps of a write to records, their results, and the encoding of both.

/// What a put or an append stores.
public struct RecordContent: CommandBody {
    public var value: [UInt8]
    /// Whether the value is JSON text rather than arbitrary bytes.
    public var isJSON: Bool
    public var text: String?
    public var ttlNanoseconds: Int64?
    public var vectors: OwnVectors?

    /// The bits of the byte after the value. The second exists from feature level 11 on.
    private static let (jsonFlag, vectorsFlag): (UInt8, UInt8) = (1, 2)

    public init(
        _ value: [UInt8], isJSON: Bool = true, text: String? = nil, ttlNanoseconds: Int64? = nil,
        vectors: OwnVectors? = nil
    ) {
        self.value = value
        self.isJSON = isJSON
        self.text = text
        self.ttlNanoseconds = ttlNanoseconds
        self.vectors = vectors
    }

    package func write(to writer: inout ByteWriter) {
        writer.blob(value)
        writer.byte((isJSON ? Self.jsonFlag : 0) | (vectors == nil ? 0 : Self.vectorsFlag))
        writer.optionalText(text)
        writer.optional(ttlNanoseconds) { $0.signed($1) }
        vectors?.write(to: &writer)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        value = try reader.blob("value", max: RecordLimits.valueBytesMax)
        let flags = try reader.byte("flags")
        guard flags <= Self.jsonFlag | Self.vectorsFlag else { throw reader.failure("flags: \(flags) is unknown") }
        isJSON = flags & Self.jsonFlag != 0
        text = try reader.bool("text") ? reader.text("text", max: RecordLimits.textBytesMax) : nil
        ttlNanoseconds = try reader.optionalNumber("ttl")
        guard ttlNanoseconds ?? 1 > 0 else { throw reader.failure("ttl: not positive") }
        if flags & Self.vectorsFlag != 0 { vectors = try OwnVectors(from: &reader) }
    }
}

/// One step of a `WriteRecordsCommand`.
public struct RecordStep: CommandBody {
    /// What the step does.
    public enum Action: Hashable, Sendable {
        case put(RecordSpace, key: String, RecordContent)
        case delete(RecordSpace, key: String)
        case deleteAll(RecordSelection)
        /// A put under a new key, which is greater than that of every earlier append.
        case append(RecordSpace, RecordContent)
        /// Removes the record with the greatest key, or from feature level 13 on the least.
        case pop(RecordSpace, oldest: Bool = false)
        case check(RecordSpace, key: String)
    }

    /// What the step requires of the record that it names or pops.
    public struct Condition: Hashable, Sendable {
        /// The record's version, or nil if it must be absent.
        public var version: Int64?
        /// Whether a failure skips only this step instead of refusing the write.
        public var skips: Bool

        public init(version: Int64?, skips: Bool = false) {
            self.version = version
            self.skips = skips
        }
    }

    public var action: Action
    public var condition: Condition?

    public init(_ action: Action, if condition: Condition? = nil) {
        self.action = action
        self.condition = condition
    }

    /// The spaces that the step touches, and the role that it needs there.
    public var access: (role: Access, selection: RecordSelection) {
        switch action {
        case .put(let space, _, _), .delete(let space, _), .append(let space, _), .pop(let space, _):
            (.write, RecordSelection(space))
        case .deleteAll(let selection): (.write, selection)
        case .check(let space, _): (.read, RecordSelection(space))
        }
    }

    var hasVectors: Bool {
        switch action {
        case .put(_, _, let content), .append(_, let content): content.vectors != nil
        case .delete, .deleteAll, .pop, .check: false
        }
    }

    package func write(to writer: inout ByteWriter) {
        func begin(_ number: UInt8, _ place: some CommandBody, _ key: String? = nil, _ content: RecordContent? = nil) {
            writer.byte(number)
            place.write(to: &writer)
            if let key { writer.text(key) }
            content?.write(to: &writer)
        }
        switch action {
        case .put(let space, let key, let content): begin(1, space, key, content)
        case .delete(let space, let key): begin(2, space, key)
        case .deleteAll(let selection): begin(3, selection)
        case .append(let space, let content): begin(4, space, nil, content)
        case .pop(let space, let oldest): begin(oldest ? 7 : 5, space)
        case .check(let space, let key): begin(6, space, key)
        }
        writer.optional(condition) { writer, condition in
            writer.optional(condition.version) { $0.signed($1) }
            writer.byte(condition.skips ? 1 : 0)
        }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        switch try reader.byte("step") {
        case 1: action = try .put(reader.space(), key: reader.key(), RecordContent(from: &reader))
        case 2: action = try .delete(reader.space(), key: reader.key())
        case 3: action = try .deleteAll(RecordSelection(from: &reader))
        case 4: action = try .append(reader.space(), RecordContent(from: &reader))
        case 5: action = try .pop(reader.space())
        case 6: action = try .check(reader.space(), key: reader.key())
        case 7: action = try .pop(reader.space(), oldest: true)
        case let other: throw reader.failure("step: \(other) is unknown")
        }
        guard try reader.bool("condition") else { return }
        condition = try Condition(version: reader.optionalNumber("version"), skips: reader.bool("skips"))
    }
}

/// The result of one `RecordStep`.
public enum RecordResult: CommandBody {
    case put(version: Int64)
    case appended(key: String, version: Int64)
    case deleted(count: Int)
    /// The removed record with its value and text, or nil if the space was empty.
    case popped(StoredRecord?)
    case checked
    case skipped

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .put(let version):
            writer.byte(1)
            writer.signed(version)
        case .appended(let key, let version):
            writer.byte(2)
            writer.text(key)
            writer.signed(version)
        case .deleted(let count):
            writer.byte(3)
            writer.signed(Int64(count))
        case .popped(let record):
            writer.byte(4)
            writer.optional(record) { $1.write(to: &$0) }
        case .checked: writer.byte(5)
        case .skipped: writer.byte(6)
        }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        switch try reader.byte("result") {
        case 1: self = try .put(version: reader.signed("version"))
        case 2: self = try .appended(key: reader.key(), version: reader.signed("version"))
        case 3: self = try .deleted(count: reader.integer("count"))
        case 4: self = try .popped(reader.bool("record") ? StoredRecord(from: &reader) : nil)
        case 5: self = .checked
        case 6: self = .skipped
        case let other: throw reader.failure("result: \(other) is unknown")
        }
    }
}

extension StoredRecord: CommandBody {
    var content: RecordContent {
        RecordContent(value ?? [], isJSON: isJSON, text: text, ttlNanoseconds: ttlNanoseconds, vectors: vectors)
    }

    package func write(to writer: inout ByteWriter) {
        space.write(to: &writer)
        writer.text(key)
        content.write(to: &writer)
        for number in [version, spaceID, createdNanoseconds, updatedNanoseconds] { writer.signed(number) }
        writer.optional(expiresNanoseconds) { $0.signed($1) }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        let space = try reader.space()
        let key = try reader.key()
        let content = try RecordContent(from: &reader)
        self.init(space, key, content, version: try reader.signed("version"), at: 0)
        spaceID = try reader.signed("space id")
        createdNanoseconds = try reader.signed("created")
        updatedNanoseconds = try reader.signed("updated")
        expiresNanoseconds = try reader.optionalNumber("expires")
    }

    /// Creates the first record of a new space.
    public init(_ space: RecordSpace, _ key: String, _ content: RecordContent, version: Int64, at now: Int64) {
        self.init(
            version: version, spaceID: version, space: space, key: key, createdNanoseconds: now,
            updatedNanoseconds: now, ttlNanoseconds: content.ttlNanoseconds,
            expiresNanoseconds: content.ttlNanoseconds.map { Self.expiry(of: $0, from: now) }, isJSON: content.isJSON,
            valueBytes: content.value.count, textBytes: content.text?.utf8.count, value: content.value,
            text: content.text, vectors: content.vectors)
    }
}

extension ByteReader {
    mutating func optionalNumber(_ field: String) throws(CodecError) -> Int64? {
        try bool(field) ? try signed(field) : nil
    }

    fileprivate mutating func key() throws(CodecError) -> String { try text("key", max: RecordLimits.nameBytesMax) }

    fileprivate mutating func space() throws(CodecError) -> RecordSpace {
        let space = try RecordSpace(from: &self)
        guard !space.path.isEmpty else { throw failure("space: has no label") }
        return space
    }
}
