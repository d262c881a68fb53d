// The encoding of a command in the log: version, time, idempotency, command number, body.
//
// Old entries must stay readable. Never change the encoding of a version that has been written to a log; add a version.

/// The upper limits that the command decoder accepts. They prevent any input from making a node allocate or loop
/// without bound. The API enforces tighter limits and reports them to users.
public enum CommandLimits {
    /// The maximum UTF-8 size of one string, such as a title, namespace, content, metadata or timestamp.
    public static let textBytesMax = 1 << 20
    public static let tagsMax = 1_000
    public static let batchMax = 1_000
    public static let touchMax = 10_000
    public static let idempotencyKeyBytesMax = 128
    public static let requestDigestBytes = 32
    /// The maximum number of ids in one archive or consolidate command, and of links in one import.
    public static let idsMax = 10_000
    public static let aliasesMax = 1_000
    public static let collectMax = 1_000
    public static let settleMax = 1_000
    /// The maximum number of memories in one push or one page pulled from a federation peer. A page never splits rows
    /// with equal timestamps, so it can be longer than requested.
    public static let pushMax = 10_000
    public static let leasesMax = 16
    public static let votersMax = 64
    public static let registerKeyBytesMax = 512
    /// The maximum number of vectors in one command, and the maximum size of one vector.
    public static let vectorsMax = 1_000
    public static let vectorBytesMax = 16_384
    public static let modelBytesMax = 128
    public static let registerValueBytesMax = 65_536
}

/// Encodes and decodes the `CommandEnvelope` of a log entry.
public enum CommandCodec {
    /// The first version that can encode every command, with optional vectors and caller name. A command's first byte
    /// is its version; versions 1 to 3 are in `BaselineVersions`.
    static let withCaller: UInt8 = 4
    /// The version that adds `CommandOptions` after the caller name.
    static let withOptions: UInt8 = 5
    /// The version that adds a credential after the caller name, optionally followed by `CommandOptions`.
    static let withCredential: UInt8 = 6
    /// The version that adds a `LeaseCondition` after an optional credential and optional `CommandOptions`.
    static let withLease: UInt8 = 7
    /// The latest version, which has a list of conditions in place of one.
    public static let version: UInt8 = 8

    /// Encodes an envelope in the lowest version that can represent it.
    /// - Note: Encoding does not validate. A proposer must call `check` first, because a committed command that cannot
    ///   be decoded stops every node.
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
            if found > withCredential { writer.byte(envelope.credential == nil ? 0 : 1) }
            envelope.credential?.write(to: &writer)
            if found > withOptions { writer.byte(envelope.options == nil ? 0 : 1) }
            envelope.options?.write(to: &writer)
            if found > withLease { writer.bodies(envelope.leases) } else { envelope.leases.first?.write(to: &writer) }
        } else {
            envelope.vectors?.write(to: &writer)
        }
        envelope.command.accept(&writer)
        return writer.bytes
    }

    /// Returns the lowest version that can encode the envelope, so that commands that an earlier build could propose
    /// keep their encoding.
    private static func version(of envelope: CommandEnvelope) -> UInt8 {
        if !envelope.leases.isEmpty { return envelope.leases.count == 1 ? withLease : version }
        if envelope.credential != nil { return withCredential }
        let level = envelope.featureLevel
        if level >= FeatureLevel.changeStream { return envelope.options == nil ? withCaller : withOptions }
        return BaselineVersions.lowestVersion(level: level, hasVectors: envelope.vectors != nil)
    }

    /// Throws exactly when `decode(encode(envelope))` would.
    public static func check(_ envelope: CommandEnvelope) throws(CodecError) {
        _ = try decode(encode(envelope))
    }

    /// Decodes a log entry's command. Only the canonical encoding, as `encode` produces it, is accepted.
    public static func decode(_ bytes: [UInt8]) throws(CodecError) -> CommandEnvelope {
        var reader = ByteReader(bytes)
        let header = try header(&reader)
        let found = header.version
        let kindOffset = reader.offset
        let kindByte = try reader.byte("command type")
        guard let decoder = CommandDecoder.byNumber[Int(kindByte)],
            found >= withCaller || BaselineVersions.canEncode(found, level: decoder.featureLevel)
        else {
            throw CodecError(
                message: "command type \(kindByte) of version \(found) is unknown to this build", offset: kindOffset)
        }
        let command = try decoder.read(&reader)
        if case .forget(let forget) = command, !forget.hasCondition, header.options?.tags.isEmpty ?? true {
            throw reader.failure("forget: no condition")
        }
        try reader.finish()
        var envelope = CommandEnvelope(
            timeNanoseconds: header.time, idempotency: header.idempotency, command: command, vectors: header.vectors,
            caller: header.caller)
        envelope.options = header.options
        envelope.credential = header.credential
        envelope.leases = header.leases
        // Each command has one canonical encoding, so that equal commands have equal bytes.
        guard version(of: envelope) == found else {
            throw CodecError(
                message: "command version \(found) is not the canonical version for this command", offset: 0)
        }
        return envelope
    }

    /// Returns whether an encoded command can make the nodes scrub their files. It does not decode the command's body.
    @Sendable public static func mayErase(_ bytes: [UInt8]) -> Bool {
        var reader = ByteReader(bytes)
        do {
            _ = try header(&reader)
            let numbers = [EraseCommand.number, EraseRecordsCommand.number, MoveStepCommand.number]
            return numbers.contains(try reader.byte("command type"))
        } catch {
            // Apply reports a command that cannot be decoded.
            return true
        }
    }

    /// The fields before a command's number.
    private struct Header {
        var version: UInt8
        var time: Int64
        var idempotency: Idempotency?
        var vectors: TextVectors?
        var caller: String?
        var credential: Credential?
        var options: CommandOptions?
        var leases: [LeaseCondition]
    }

    private static func header(_ reader: inout ByteReader) throws(CodecError) -> Header {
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
        let hasCredential = found > withCredential ? try reader.bool("credential") : found == withCredential
        let credential = hasCredential ? try Credential(from: &reader) : nil
        let hasOptions = found > withOptions ? try reader.bool("options") : found == withOptions
        let options = hasOptions ? try CommandOptions(from: &reader) : nil
        var leases = found == withLease ? [try LeaseCondition(from: &reader)] : []
        if found > withLease {
            leases = try reader.bodies("leases", countMax: CommandLimits.leasesMax, as: LeaseCondition.self)
        }
        return Header(
            version: found, time: time, idempotency: idempotency, vectors: vectors, caller: caller,
            credential: credential, options: options, leases: leases)
    }
}
