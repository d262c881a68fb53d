// The bytes of a command in the log: version, time, idempotency, kind, body.
//
// Old entries must stay readable, so never change the bytes of a version that has been in a log; add a version.

/// Upper limits of what a decoder accepts. They are wider than what the API admits (which validates with messages for
/// people); their purpose is that no bytes can make a node allocate or loop without bound.
public enum CommandLimits {
    /// Title, namespace, content, metadata, timestamps: UTF-8 bytes of one text.
    public static let textBytesMax = 1 << 20
    public static let tagsMax = 1_000
    public static let batchMax = 1_000
    public static let touchMax = 10_000
    public static let idempotencyKeyBytesMax = 128
    public static let requestDigestBytes = 32
    /// Ids of one archive or consolidation, links of one import.
    public static let idsMax = 10_000
    public static let aliasesMax = 1_000
    public static let collectMax = 1_000
    public static let settleMax = 1_000
    /// Memories of one push: a page that does not end among equal times may be longer than was asked.
    public static let pushMax = 10_000
    public static let votersMax = 64
    public static let registerKeyBytesMax = 512
    /// Vectors of one command, and the bytes of one.
    public static let vectorsMax = 1_000
    public static let vectorBytesMax = 16_384
    public static let modelBytesMax = 128
    public static let registerValueBytesMax = 65_536
}

public enum CommandCodec {
    /// A command begins with its version. This one can say every command, with or without vectors and the name of who
    /// asks; the shorter forms are in `BaselineVersions`.
    static let withCaller: UInt8 = 4
    /// This version has terms behind the name.
    static let withTerms: UInt8 = 5
    /// This version has a credential behind the name, and may have terms behind that.
    public static let version: UInt8 = 6

    /// - Note: encoding checks nothing. A proposer calls `check` first: a committed command that cannot be decoded
    ///   stops every node.
    public static func encode(_ envelope: CommandEnvelope) -> [UInt8] {
        var writer = ByteWriter(capacity: 512)
        let found = version(of: envelope)
        writer.byte(found)
        writer.fixed64(UInt64(bitPattern: envelope.timeNanoseconds))
        writer.optional(envelope.idempotency) { writer, idempotency in
            writer.text(idempotency.key)
            writer.blob(idempotency.requestDigest)
        }
        if found >= withCaller {
            writer.optional(envelope.vectors) { $1.write(to: &$0) }
            writer.optionalText(envelope.caller)
            if let credential = envelope.credential {
                credential.write(to: &writer)
                writer.byte(envelope.terms == nil ? 0 : 1)
            }
            envelope.terms?.write(to: &writer)
        } else {
            envelope.vectors?.write(to: &writer)
        }
        envelope.command.accept(&writer)
        return writer.bytes
    }

    /// The least that can say it, so that what an earlier build proposed keeps its bytes.
    private static func version(of envelope: CommandEnvelope) -> UInt8 {
        if envelope.credential != nil { return version }
        let level = envelope.featureLevel
        if level >= FeatureLevel.changes { return envelope.terms == nil ? withCaller : withTerms }
        return BaselineVersions.least(level: level, hasVectors: envelope.vectors != nil)
    }

    /// Throws exactly when `decode(encode(envelope))` would.
    public static func check(_ envelope: CommandEnvelope) throws(CodecError) {
        _ = try decode(encode(envelope))
    }

    public static func decode(_ bytes: [UInt8]) throws(CodecError) -> CommandEnvelope {
        var reader = ByteReader(bytes)
        let found = try reader.byte("command version")
        guard (BaselineVersions.first...version).contains(found) else {
            throw CodecError(
                message: "command version \(found) is unknown to this build, which knows versions "
                    + "\(BaselineVersions.first) to \(version)", offset: 0)
        }
        let time = Int64(bitPattern: try reader.fixed64("time"))
        let idempotency = try reader.optional("idempotency") { reader throws(CodecError) in
            let key = try reader.text("idempotency key", max: CommandLimits.idempotencyKeyBytesMax)
            guard !key.isEmpty else { throw reader.failure("idempotency key: empty") }
            let digest = try reader.blob("request digest", max: CommandLimits.requestDigestBytes)
            guard digest.count == CommandLimits.requestDigestBytes else {
                throw reader.failure(
                    "request digest: \(digest.count) bytes, must be \(CommandLimits.requestDigestBytes)")
            }
            return Idempotency(key: key, requestDigest: digest)
        }
        var vectors: TextVectors?
        var caller: String?
        if found >= withCaller {
            vectors = try reader.optional("vectors") { reader throws(CodecError) in try TextVectors(from: &reader) }
            caller = try reader.optionalText("caller")
        } else if found == BaselineVersions.withVectors {
            vectors = try TextVectors(from: &reader)
        }
        let credential = found == version ? try Credential(from: &reader) : nil
        let hasTerms = found == version ? try reader.bool("terms") : found == withTerms
        let terms = hasTerms ? try CommandTerms(from: &reader) : nil
        let kindOffset = reader.offset
        let kindByte = try reader.byte("command type")
        guard let decoder = CommandDecoder.byNumber[Int(kindByte)],
            found >= withCaller || BaselineVersions.canSay(found, level: decoder.featureLevel)
        else {
            throw CodecError(
                message: "command type \(kindByte) of version \(found) is unknown to this build", offset: kindOffset)
        }
        let command = try decoder.read(&reader)
        if case .forget(let forget) = command, !forget.hasCondition, terms?.tags.isEmpty ?? true {
            throw reader.failure("forget: no condition")
        }
        try reader.finish()
        var envelope = CommandEnvelope(
            timeNanoseconds: time, idempotency: idempotency, command: command, vectors: vectors, caller: caller)
        envelope.terms = terms
        envelope.credential = credential
        // One command has one form: equal commands are equal bytes.
        guard version(of: envelope) == found else {
            throw CodecError(message: "command version \(found) is not the least that can say this", offset: 0)
        }
        return envelope
    }
}
