/// A namespace with all below it, or the part of that which falls into a range of buckets.
///
/// Buckets spread a subtree with very many children, such as `agents`, over several shards. A namespace's bucket is the
/// first byte of the SHA-256 of its segment after the prefix. The prefix itself is in bucket 0.
public struct Subtree: Hashable, Sendable, CustomStringConvertible, Codable {
    /// Why a pattern names no subtree that a shard can own.
    public struct Invalid: Error, Hashable, Sendable, CustomStringConvertible {
        public var description: String
    }

    /// Whole segments in NFC, without a slash at either end.
    public let prefix: String
    /// Nil for all 256 buckets.
    public let buckets: ClosedRange<UInt8>?

    static let prefixBytesMax = 2_048
    /// The namespaces that describe the whole fleet, and therefore stay with the root.
    private static let rootOnly = ["_agents", "_registers"]

    init(prefix: String, buckets: ClosedRange<UInt8>?) {
        self.prefix = prefix
        self.buckets = buckets == 0...255 ? nil : buckets
    }

    /// - Parameter pattern: `org/eu`, `org/eu/*` or `org/eu/**`, which all mean `org/eu` and everything below it.
    public init(pattern: String, buckets: ClosedRange<UInt8>? = nil) throws(Invalid) {
        var segments = Self.segments(of: ComposedText.of(WrittenText.trimmed(pattern)))
        if segments.last == "*" || segments.last == "**" || segments.last == "" { segments.removeLast() }
        let prefix = segments.joined(separator: "/")
        guard let first = segments.first else {
            throw Invalid(description: "the root shard owns all that is not placed; name a subtree, such as org/eu/**")
        }
        guard prefix.utf8.count <= Self.prefixBytesMax, segments.allSatisfy(Self.isName) else {
            throw Invalid(
                description: "a subtree is a namespace, optionally followed by /**, such as org/eu/**; "
                    + "it cannot contain spaces, empty segments or other wildcards")
        }
        guard !Self.rootOnly.contains(first) else {
            throw Invalid(description: "\(first) describes the whole fleet, and always stays on the root shard")
        }
        self.init(prefix: prefix, buckets: buckets)
    }

    public var description: String {
        prefix + "/**" + (buckets.map { " (buckets \($0.lowerBound)-\($0.upperBound))" } ?? "")
    }

    /// The buckets, also if they are all.
    public var bucketRange: ClosedRange<UInt8> { buckets ?? 0...255 }

    /// Whether the namespace is in this subtree, in any Unicode spelling.
    public func contains(_ namespace: String) -> Bool {
        let name = ComposedText.of(namespace).utf8
        guard name.starts(with: prefix.utf8) else { return false }
        let rest = name.dropFirst(prefix.utf8.count)
        guard rest.isEmpty || rest.first == UInt8(ascii: "/") else { return false }
        return buckets?.contains(Self.bucket(ofRest: rest)) ?? true
    }

    /// - Parameter rest: what follows the prefix in a composed namespace: nothing, or a slash and further segments.
    static func bucket(ofRest rest: some Collection<UInt8>) -> UInt8 {
        rest.isEmpty ? 0 : SHA256Digest.of(Array(rest.dropFirst().prefix { $0 != UInt8(ascii: "/") }))[0]
    }

    private static func segments(of path: String) -> [String] {
        path.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
    }

    private static func isName(_ segment: String) -> Bool {
        !["", ".", ".."].contains(segment)
            && segment.utf8.allSatisfy { $0 > 0x20 && ![0x7F, UInt8(ascii: "*"), UInt8(ascii: "\\")].contains($0) }
    }
}

extension Subtree: CommandBody {
    package func write(to writer: inout ByteWriter) {
        writer.text(prefix)
        writer.byte(bucketRange.lowerBound)
        writer.byte(bucketRange.upperBound)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        let prefix = try reader.text("subtree", max: Self.prefixBytesMax)
        let first = try reader.byte("first bucket")
        let last = try reader.byte("last bucket")
        guard first <= last else { throw reader.failure("buckets: the first is above the last") }
        self.init(prefix: prefix, buckets: first...last)
    }
}
