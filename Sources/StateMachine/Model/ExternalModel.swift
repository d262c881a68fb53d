/// An embedding model behind an OpenAI-compatible endpoint. This is replicated and backed up, so it holds no key.
public struct ExternalModel: Hashable, Sendable {
    /// The maximum size of each text field other than the tag.
    public static let fieldBytesMax = 1_024

    /// Ends the name in the tag of a centred model. No other tag has a plus sign.
    public static let centredMark = "+centred"

    public var tag = ""
    /// The base URL of the API.
    public var endpoint: String
    /// The model's name in requests.
    public var name: String
    /// The model's name in the response when it was chosen. Some servers resolve an alias.
    public var answeredName = ""
    public var queryPrefix = ""
    public var documentPrefix = ""
    /// The size above which a text is sent in pieces.
    public var inputBytesMax = 1_024
    /// The model's unit vector of a fixed text, by which it is recognized.
    public var fingerprint: [Float] = []

    public init(endpoint: String, name: String) {
        self.endpoint = endpoint
        self.name = name
    }

    /// Whether most of the mean vector of some fixed texts is subtracted from the endpoint's vectors.
    public var isCentred: Bool { tag.contains(Self.centredMark + "@") }

    public var vectorModel: VectorModel { VectorModel(tag: tag, dimension: fingerprint.count) }
}

extension ExternalModel {
    func write(to writer: inout ByteWriter) {
        for text in [tag, endpoint, name, answeredName, queryPrefix, documentPrefix] { writer.text(text) }
        writer.signed(Int64(inputBytesMax))
        writer.blob(VectorBytes.bytes(fingerprint))
    }

    init(from reader: inout ByteReader) throws(CodecError) {
        tag = try reader.modelTag()
        endpoint = try reader.text("endpoint", max: Self.fieldBytesMax)
        name = try reader.text("name", max: Self.fieldBytesMax)
        answeredName = try reader.text("answered name", max: Self.fieldBytesMax)
        queryPrefix = try reader.text("query prefix", max: Self.fieldBytesMax)
        documentPrefix = try reader.text("document prefix", max: Self.fieldBytesMax)
        inputBytesMax = try reader.integer("input bytes")
        let bytes = try reader.blob("fingerprint", max: CommandLimits.vectorBytesMax)
        fingerprint = bytes.withUnsafeBytes(VectorBytes.floats)
        guard !bytes.isEmpty, bytes.count.isMultiple(of: 4), fingerprint.allSatisfy(\.isFinite) else {
            throw reader.failure("fingerprint: \(bytes.count) bytes are not a vector of finite 32-bit floats")
        }
    }

    /// The values of its row in `Table.externalModels`.
    var values: [Value] {
        [tag, endpoint, name, answeredName, queryPrefix, documentPrefix].map(Value.text)
            + [.count(inputBytesMax), .blob(VectorBytes.bytes(fingerprint))]
    }

    static func all(in database: Database) throws(StoreError) -> [ExternalModel] {
        guard database.has(.externalVectors) else { return [] }
        let columns = Table.externalModels.columns.joined(separator: ", ")
        return try database.rows("SELECT \(columns) FROM external_models ORDER BY tag", []) { row in
            var model = ExternalModel(endpoint: row.text(1), name: row.text(2))
            model.tag = row.text(0)
            model.answeredName = row.text(3)
            model.queryPrefix = row.text(4)
            model.documentPrefix = row.text(5)
            model.inputBytesMax = Int(row.int64(6))
            model.fingerprint = VectorBytes.floats(row.bytes(7))
            return model
        }
    }
}

extension Table {
    /// The definitions of the current and the next model, if they are external.
    static let externalModels = Table(
        85, "external_models", key: ["tag"],
        ["endpoint", "name", "answered_name", "query_prefix", "document_prefix", "input_bytes_max", "fingerprint"],
        move: .stays, export: .omitted, erase: .nothing)

    static let externalModelDefinitions = [
        """
        CREATE TABLE external_models (
            tag TEXT PRIMARY KEY, endpoint TEXT NOT NULL, name TEXT NOT NULL, answered_name TEXT NOT NULL,
            query_prefix TEXT NOT NULL, document_prefix TEXT NOT NULL, input_bytes_max INTEGER NOT NULL,
            fingerprint BLOB NOT NULL)
        """,
        "CREATE INDEX passages_refused ON passages (model, row) WHERE \(RefusedText.conditionSQL)",
    ]
}
