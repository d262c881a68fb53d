import APICodec
import JSON
import Operations

/// What a handler gets. As in v0.6.3, an argument of the wrong type counts as absent.
struct ToolCall: Sendable {
    /// No model reads more, and the answer is held in memory as a whole.
    private static let listBytesMax = 2 << 20

    let arguments: JSONObject
    var caller: Caller
    let operations: MemoryOperations
    var featureTier: Offer.FeatureTier?

    /// The caller in the name of the argument `agent_id`.
    var claimant: Caller { caller.claiming(name("agent_id")) }
    /// An unknown tier is no filter.
    var tier: Tier? { text("tier").flatMap(Tier.init(name:)) }

    /// nil: the answer is JSON. A table has no place for the parts of a score.
    var table: TOONTable? { TOONTable(rawValue: flag("explain") ? "json" : text("format") ?? "toon_compact") }

    func text(_ key: String) -> String? { arguments[key]?.stringValue }
    func flag(_ key: String) -> Bool { arguments[key]?.boolValue ?? false }
    func number(_ key: String) -> Double? { arguments[key]?.doubleValue }
    func object(_ key: String) -> JSONObject? { arguments[key]?.objectValue }
    func unsigned(_ key: String) -> Int? { integer(key).flatMap { $0 < 0 ? nil : $0 } }
    func limit(_ fallback: Int, max: Int) -> Int { min(unsigned("limit") ?? fallback, max) }

    func integer(_ key: String) -> Int? {
        if case .unsigned = arguments[key] { .max } else { arguments[key]?.integerValue }
    }

    /// A name without the blanks around it. Models send an empty one where they mean none.
    func name(_ key: String) -> String? { text(key).map(WrittenText.trimmed).flatMap { $0.isEmpty ? nil : $0 } }

    func names(_ key: String) -> [String]? {
        arguments[key]?.arrayValue?.compactMap { $0.stringValue.map(WrittenText.trimmed) }
    }

    func requiredText(_ key: String) throws(CallFailure) -> String {
        guard let text = text(key) else { throw CallFailure("\(key) is required") }
        return text
    }

    func requiredName(_ key: String) throws(CallFailure) -> String { WrittenText.trimmed(try requiredText(key)) }

    func checkedTier() throws(CallFailure) -> Tier? {
        if tier == nil, let text = text("tier") { throw CallFailure("invalid tier: \(Validation.shortened(text))") }
        return tier
    }

    /// - Parameter isEnd: a day alone counts whole.
    func time(_ key: String, isEnd: Bool = false) throws(CallFailure) -> String? {
        guard let text = name(key) else { return nil }
        guard let time = WrittenTime(text) else {
            throw CallFailure("\(key) is not valid RFC3339: '\(Validation.shortened(text))'; use \(WrittenTime.forms)")
        }
        return isEnd ? time.endText : time.text
    }

    /// A condition that cannot be read is refused, because ignoring it would overwrite somebody's change.
    func expectedVersion() throws(CallFailure) -> UInt64? {
        guard let value = arguments[Property.version.name] ?? arguments["version"], !value.isNull else { return nil }
        guard let version = UInt64(value.stringValue ?? value.text), version > 0 else {
            throw CallFailure("expected_version must be the version that memory_get gave")
        }
        return version
    }

    /// The rows of a page under a key, with their `count`, and with `truncated` when they weigh too much.
    func list<Row>(
        _ key: String, _ page: Page<Row>, _ write: @escaping @Sendable (inout JSONWriter, Row) -> Void
    ) async throws -> JSONValue {
        let encode: @Sendable ([Row]) -> [UInt8] = { rows in
            var writer = JSONWriter()
            writer.beginArray()
            for row in rows { write(&writer, row) }
            writer.endArray()
            return writer.bytes
        }
        var pieces = [[UInt8]]()
        var bytes = 0
        var rest = PinnedRows<Row>?.none
        switch page.rows {
        case .loaded(let rows): pieces = [encode(rows)]
        case .pinned(let rows): rest = rows
        }
        while let rows = rest, bytes < Self.listBytesMax {
            let piece = try await operations.piece(of: rows, caller, encode: encode)
            pieces.append(piece.bytes)
            (bytes, rest) = (bytes + piece.bytes.count, piece.rest)
        }
        let rows = try pieces.flatMap { try JSONValue.parse($0).arrayValue ?? [] }
        return JSONValue.counted(key, rows).adding("truncated", rest == nil ? nil : true)
    }
}

extension JSONValue {
    static func counted(_ key: String, _ rows: [JSONValue]) -> JSONValue {
        ["count": .count(rows.count), key: .array(rows)]
    }
}
