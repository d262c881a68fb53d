/// What a store requires of the unexpired memory that has its title, from feature level 10 on.
public enum TitleCondition: CommandBody {
    case absent
    case exists
    case version(UInt64)

    /// The member of a pending action's payload that holds `text`.
    public static let payloadKey = "condition"

    /// The HTTP header that asks for this condition. It is stored in pending actions and in request digests.
    public var text: String {
        switch self {
        case .absent: "If-None-Match: *"
        case .exists: "If-Match: *"
        case .version(let version): "If-Match: \"\(version)\""
        }
    }

    /// Reads the `text` of an exported request. A version belongs to another log, so it becomes one that no memory has.
    public init(exported text: String) { self = [.absent, .exists].first { $0.text == text } ?? .version(0) }

    package func holds(for holder: Memory?) -> Bool {
        switch self {
        case .absent: holder == nil
        case .exists: holder != nil
        case .version(let version): holder?.version == version
        }
    }

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .absent: writer.byte(0)
        case .exists: writer.byte(1)
        case .version(let version):
            writer.byte(2)
            writer.varint(version)
        }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        switch try reader.byte("title condition") {
        case 0: self = .absent
        case 1: self = .exists
        case 2: self = .version(try reader.varint("expected version"))
        case let other: throw reader.failure("title condition: \(other) is unknown")
        }
    }
}
