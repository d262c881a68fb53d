import APICodec
import JSON
import Operations

/// The input of a tool handler: the call's arguments, its caller and the operations. Each argument is absent or has the
/// type in the tool's schema (see `ToolArguments`).
struct ToolCall: Sendable {
    /// The size limit of a list result. More would not fit a language model's context, and the whole result is held in
    /// memory.
    private static let listBytesMax = 2 << 20

    var arguments: JSONObject
    var caller: Caller
    let operations: MemoryOperations
    var featureTier: ServerCapabilities.FeatureTier?
    /// The default namespace of the `agent` profile.
    var project: String?
    var personal: PersonalNamespaces?
    var utcOffsetMinutes = 0

    /// The patterns that the `agent` profile reads beside the project, or below the namespace that the call names.
    var shared: [String]? {
        guard let named = name("namespace"), named != project else { return personal?.shared }
        return personal?.shared.filter { $0.isBelow(namespace: named) }
    }
    /// v0.6.3 reranks in this tier.
    var prefersReranking: Bool { featureTier == .autonomous }
    /// The caller, claiming the agent id in the `agent_id` argument.
    var claimant: Caller { caller.claiming(name("agent_id")) }
    var tier: Tier? { self.tier("tier") }

    /// The table format (TOON) of the result, or nil for JSON. `explain` forces JSON, because a table cannot show score
    /// components.
    var table: TOONTable? { TOONTable(rawValue: flag("explain") ? "json" : text("format") ?? "toon_compact") }

    func text(_ key: String) -> String? { arguments[key]?.stringValue }
    func flag(_ key: String) -> Bool { arguments[key]?.boolValue ?? false }
    func number(_ key: String) -> Double? { arguments[key]?.doubleValue }
    func object(_ key: String) -> JSONObject? { arguments[key]?.objectValue }
    func limit(_ fallback: Int, max: Int) -> Int { min(integer("limit") ?? fallback, max) }

    func integer(_ key: String) -> Int? {
        if case .unsigned = arguments[key] { .max } else { arguments[key]?.integerValue }
    }

    /// Returns a trimmed string argument, or nil if it is empty. Models often send an empty string to mean none.
    func name(_ key: String) -> String? { text(key).map(WrittenText.trimmed).flatMap { $0.isEmpty ? nil : $0 } }

    func names(_ key: String) -> [String]? {
        arguments[key]?.arrayValue?.compactMap { $0.stringValue.map(WrittenText.trimmed) }
    }

    func requiredText(_ key: String) throws(CallFailure) -> String {
        guard let text = text(key) else { throw CallFailure("\(key) is required") }
        return text
    }

    func requiredName(_ key: String) throws(CallFailure) -> String { WrittenText.trimmed(try requiredText(key)) }

    func filter() throws(CallFailure) -> ValueFilter? {
        guard let value = arguments[Property.filter.name] else { return nil }
        do { return try ValueFilter(value) } catch { throw CallFailure(error.message) }
    }

    /// Returns nil if the memory is missing.
    func find(_ id: String) async throws(OperationError) -> (memory: Memory, links: [Link])? {
        do { return try await operations.memory(id: id, claimant).value } catch {
            if error.cause == .memoryNotFound { return nil }
            throw error
        }
    }

    func localDate(of time: String) -> String { Memory.date(of: time, utcOffsetMinutes: utcOffsetMinutes) }

    /// Returns the tag filter of a list or a search.
    func singleTag() throws(CallFailure) -> String? {
        let tags = names("tags") ?? []
        guard tags.count <= 1 else { throw CallFailure("tags must be one tag here; memory_recall takes several") }
        return tags.first
    }

    /// Returns a time argument, normalized to its stored format.
    /// - Parameter isEnd: Whether a date without a time means the end of that day.
    func time(_ key: String, isEnd: Bool = false) throws(CallFailure) -> String? {
        guard let text = name(key) else { return nil }
        guard let time = WrittenTime(text) else {
            throw CallFailure("\(key) is not valid RFC3339: '\(Validation.shortened(text))'; use \(WrittenTime.forms)")
        }
        return isEnd ? time.endText : time.text
    }

    /// Returns the expected version. An invalid value is rejected, because ignoring it could overwrite a concurrent
    /// change.
    func expectedVersion() throws(CallFailure) -> UInt64? {
        guard let value = arguments[Property.version.name] ?? arguments[Property.versionAlias.name] else { return nil }
        guard let version = UInt64(value.text), version > 0 else {
            throw CallFailure("expected_version must be a version returned by memory_get")
        }
        return version
    }

    /// Returns the rows of a page under `key`, with their `count`. Sets `truncated` if rows are left.
    /// - Parameter limit: The number of rows to return, if the page was read with a limit of one more.
    func list<Row>(
        _ key: String, _ page: Page<Row>, limit: Int? = nil,
        _ write: @escaping @Sendable (inout JSONWriter, Row) -> Void
    ) async throws -> JSONValue {
        let encode: @Sendable ([Row]) -> [UInt8] = { rows in
            var writer = JSONWriter()
            writer.beginArray()
            for row in rows { write(&writer, row) }
            writer.endArray()
            return writer.bytes
        }
        var chunks = [[UInt8]]()
        var bytes = 0
        var rest = PinnedRows<Row>?.none
        switch page.rows {
        case .loaded(let rows): chunks = [encode(rows)]
        case .pinned(let rows): rest = rows
        }
        while let rows = rest, bytes < Self.listBytesMax {
            let chunk = try await operations.chunk(of: rows, caller, encode: encode)
            chunks.append(chunk.bytes)
            bytes = bytes + chunk.bytes.count
            rest = chunk.rest
        }
        let rows = try chunks.flatMap { try JSONValue.parse($0).arrayValue ?? [] }
        let hasMore = rest != nil || ((limit ?? 0) > 0 && page.continuation != nil)
        return JSONValue.counted(key, Array(rows.prefix(limit ?? .max))).adding("truncated", hasMore ? true : nil)
    }
}

/// An option that the tool does not declare is absent, because `ToolArguments` has dropped it.
extension ToolCall: RecallFields {
    func unsigned(_ key: String) -> Int? { integer(key) }
    func bool(_ key: String) -> Bool? { arguments[key]?.boolValue }
    func tier(_ key: String) -> Tier? { text(key).flatMap(Tier.init(name:)) }
    func tags(_ key: String) -> [String] { names(key) ?? [] }
}

extension JSONValue {
    static func counted(_ key: String, _ rows: [JSONValue]) -> JSONValue {
        ["count": .count(rows.count), key: .array(rows)]
    }
}
