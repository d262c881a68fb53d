import Foundation
import JSON
import TextFormats

/// One page of `GET /api/v2/feed`, with its values converted to what PostgreSQL accepts.
struct FeedPage: Sendable {
    struct Fleet {
        var id: String
        var root: String
        var shards: [String]
    }

    let identity: String
    let clusterName: String
    /// The fleet that the cluster is a shard of.
    let fleet: Fleet?
    let position: String
    /// The log index of the snapshot that the page was read from.
    let index: Int
    /// The log index through which memories and links are complete, or nil during a copy.
    let completeIndex: Int?
    let hasMore: Bool
    /// Whether the cluster has no further vectors to send.
    let completesVectors: Bool
    /// Why a copy starts with this page.
    let restart: String?
    let progress: Double?
    let model: String?
    let gone: [String]
    let memories: [JSONValue]
    /// The rows that this page lists completely, during a copy.
    let range: JSONValue?
    let goneLinks: [JSONValue]
    let links: [JSONValue]
    let linkRange: JSONValue?
    let vectors: [JSONValue]
    /// The last moment at which the cluster held no change that is missing after this page.
    let completeAt: ContinuousClock.Instant

    /// Returns nil if a field is missing, because an absent list must not pass for an empty one.
    init?(_ json: JSONValue, withVectors: Bool) {
        guard let identity = json["cluster"]?.stringValue, let position = json["position"]?.stringValue,
            let index = json["index"]?.integerValue, let hasMore = json["more"]?.boolValue,
            let gone = json["gone"]?.arrayValue, let memories = json["memories"]?.arrayValue,
            let goneLinks = json["gone_links"]?.arrayValue, let links = json["links"]?.arrayValue,
            let vectors = json["vectors"]?.arrayValue, let lag = json["lag_ms"]?.integerValue,
            let clusterName = json["cluster_name"]?.stringValue
        else { return nil }
        self.identity = identity
        self.position = position
        self.index = index
        self.hasMore = hasMore
        self.clusterName = clusterName
        fleet = json["fleet"]?["root"]?.stringValue.map {
            Fleet(
                id: json["fleet"]?["id"]?.stringValue ?? "", root: $0,
                shards: json["fleet"]?["shards"]?.arrayValue?.compactMap(\.stringValue) ?? [])
        }
        completesVectors = withVectors && !hasMore
        completeIndex = json["complete_index"]?.integerValue
        restart = json["restart"]?.stringValue
        progress = json["progress"]?.doubleValue
        model = json["model"]?["name"]?.stringValue
        self.gone = gone.compactMap(\.stringValue)
        self.memories = memories.map { Self.converting(["created_at", "updated_at", "expires_at"], of: $0) }
        range = json["range"]?.objectValue.map(JSONValue.object)
        self.goneLinks = goneLinks
        self.links = links.map { Self.converting(["created_at", "valid_from", "valid_until"], of: $0) }
        linkRange = json["link_range"]?.objectValue.map(JSONValue.object)
        self.vectors = vectors.map { entry in
            entry.adding("passages", entry["passages"]?.arrayValue.map { .strings($0.map(Self.vectorLiteral)) })
        }
        completeAt = .now - .milliseconds(lag)
    }

    /// Replaces each `\u0000` in a JSON text with U+FFFD, because PostgreSQL's text cannot hold it.
    static func replacingNUL(in json: consuming [UInt8]) -> [UInt8] {
        var bytes = json
        var index = 0
        while index < bytes.count, let escape = bytes[index...].firstIndex(of: UInt8(ascii: "\\")) {
            if bytes[escape...].starts(with: #"\u0000"#.utf8) {
                bytes.replaceSubrange(escape + 2..<escape + 6, with: "fffd".utf8)
            }
            index = escape + 2
        }
        return bytes
    }

    /// Returns the time in UTC, because PostgreSQL refuses offsets above 16 hours and the year 0000. Other text is
    /// left for PostgreSQL to accept or refuse.
    static func timeLiteral(_ text: String) -> String {
        guard let instant = Timestamp.instant(text) else { return text }
        return instant.seconds < firstSecond ? "-infinity" : Timestamp.text(instant)
    }

    private static let firstSecond = Timestamp.daysSinceEpoch(year: 1, month: 1, day: 1) * 86_400

    private static func converting(_ times: [String], of item: JSONValue) -> JSONValue {
        times.reduce(item) { item, key in item.adding(key, item[key]?.stringValue.map { .string(timeLiteral($0)) }) }
    }

    /// Converts base64 of little-endian 16-bit floats. Anything else becomes an empty vector, which pgvector refuses.
    static func vectorLiteral(_ passage: JSONValue) -> String {
        let bytes = [UInt8](Data(base64Encoded: passage.stringValue ?? "") ?? Data())
        let numbers = stride(from: 1, to: bytes.count, by: 2).map {
            Float(Float16(bitPattern: UInt16(bytes[$0]) << 8 | UInt16(bytes[$0 - 1]))).description
        }
        return "[\(numbers.joined(separator: ","))]"
    }
}

extension [JSONValue] {
    /// The text that each object has under this key, or an empty one.
    func texts(_ key: String) -> [String] { map { $0[key]?.stringValue ?? "" } }
}
