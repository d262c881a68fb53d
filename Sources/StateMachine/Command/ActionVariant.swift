import JSON

/// Makes a governed store a correction, or a governed deletion an archiving, from feature level 13 on. Both wait for
/// approval as a request to store or delete, whose payload names the variant.
public enum ActionVariant: CommandBody {
    case correction(of: String)
    case archiving(reason: String)

    private static let correctionKey = "supersedes"
    private static let archivingKey = "archive_reason"
    package static let isInPayloadSQL =
        "coalesce(member_text(payload, '$.\(correctionKey)'), member_text(payload, '$.\(archivingKey)')) NOT NULL"

    /// Reads the variant of a pending action, if it has one.
    public init?(payload: JSONObject) {
        if let id = payload[Self.correctionKey]?.stringValue {
            self = .correction(of: id)
        } else if let reason = payload[Self.archivingKey]?.stringValue {
            self = .archiving(reason: reason)
        } else {
            return nil
        }
    }

    func add(to payload: inout JSONObject) {
        payload[Self.correctionKey] = correctedID.map { .string($0) }
        payload[Self.archivingKey] = archiveReason.map { .string($0) }
    }

    public var correctedID: String? { if case .correction(let id) = self { id } else { nil } }
    public var archiveReason: String? { if case .archiving(let reason) = self { reason } else { nil } }

    package func write(to writer: inout ByteWriter) {
        writer.byte(correctedID == nil ? 1 : 0)
        switch self {
        case .correction(let text), .archiving(let text): writer.text(text)
        }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        let isArchiving = try reader.bool("variant")
        let text = try reader.text("variant")
        self = isArchiving ? .archiving(reason: text) : .correction(of: text)
    }
}
