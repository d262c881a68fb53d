/// A command, or a part of one, that can encode and decode itself.
package protocol CommandBody: Hashable, Sendable {
    func write(to writer: inout ByteWriter)
    /// - Throws: an error that names the field, for any bytes that `write` cannot produce.
    init(from reader: inout ByteReader) throws(CodecError)
}

extension ByteReader {
    /// Reads a string field of a command (an id, name, time or content), limited to `CommandLimits.textBytesMax`.
    package mutating func text(_ field: String) throws(CodecError) -> String {
        try text(field, max: CommandLimits.textBytesMax)
    }

    mutating func optionalText(_ field: String) throws(CodecError) -> String? {
        try bool(field) ? try text(field) : nil
    }

    mutating func ids(_ field: String) throws(CodecError) -> [String] {
        try texts(field, countMax: CommandLimits.idsMax, bytesMax: CommandLimits.textBytesMax)
    }

    mutating func tags() throws(CodecError) -> [String] {
        try texts("tags", countMax: CommandLimits.tagsMax, bytesMax: CommandLimits.textBytesMax)
    }

    mutating func expectedVersion() throws(CodecError) -> UInt64? {
        try bool("expected version") ? try varint("expected version") : nil
    }

    mutating func tier(_ field: String) throws(CodecError) -> Tier {
        let raw = try byte(field)
        guard let tier = Tier(rawValue: raw) else { throw failure("\(field): \(raw) is unknown") }
        return tier
    }

    mutating func optionalTier(_ field: String) throws(CodecError) -> Tier? {
        try bool(field) ? try tier(field) : nil
    }

    /// Reads a length-prefixed list of bodies. Each takes at least one byte.
    package mutating func bodies<Body: CommandBody>(
        _ field: String, countMax: Int, as type: Body.Type
    ) throws(CodecError) -> [Body] {
        let count = try length(field, max: countMax)
        var found: [Body] = []
        for _ in 0..<count { found.append(try Body(from: &self)) }
        return found
    }
}

extension ByteWriter {
    mutating func optionalText(_ value: String?) { optional(value) { $0.text($1) } }

    mutating func optionalTier(_ value: Tier?) { optional(value) { $0.byte($1.rawValue) } }

    package mutating func bodies(_ bodies: [some CommandBody]) {
        varint(UInt64(bodies.count))
        for body in bodies { body.write(to: &self) }
    }
}
