// A page of the feed, from which a follower keeps a copy of the memories, links and vectors that it may see.

/// A request for the page after a position.
public struct FeedQuery: Sendable {
    public static let limitMax = 1_000

    /// Nil starts a copy.
    public var after: FeedPosition?
    /// The most changes that are read for the page, and likewise expiries, walked rows and vectors.
    public var limit = limitMax
    /// If false, the follower's place among the vectors stays where it is.
    public var advancesVectors = true
    /// Where the follower keeps its copy. Subtrees that may not be stored there are left out.
    public var region: String?

    public init(after: FeedPosition? = nil) { self.after = after }
}

/// The present state of what has changed since a position, read from one snapshot. A follower applies the lists and
/// ranges in the order in which they are declared.
public struct FeedPage: Sendable {
    /// Why a walk over all rows begins.
    public enum Restart: String, Sendable, CaseIterable {
        case start
        /// Changes after the position are no longer kept.
        case gap
        /// The position is from another cluster, or from before a restore.
        case cluster
        /// The caller may see, or store in its region, other memories than before.
        case grants
        /// Expiry was judged by a clock that was ahead.
        case clock
    }

    public struct Row: Sendable {
        public var row: Int64
        public var memory: Memory
        public var scope: String
        public var agentID: String?
        public var words: [String]
        /// A hash of the fields whose every change reaches the feed.
        public var digest: [UInt8]
        /// Nil if the memory has no vectors. Vectors of any other text are outdated.
        public var text: TextDigest?
    }

    /// All vectors of one memory.
    public struct Vectors: Hashable, Sendable {
        public var id: String
        public var text: TextDigest
        /// Each is a vector of little-endian 16-bit floats.
        public var passages: [[UInt8]]
    }

    /// Keys of which the page has every one that exists, so that the follower deletes the others. Nil is an open end.
    public struct Range<Key: Sendable>: Sendable {
        public var after: Key?
        public var through: Key?
    }

    public var position: FeedPosition
    public var restart: Restart?
    /// The name that the operator gave the cluster. The store does not know it, so the node fills it in.
    public var clusterName = ""
    /// The fleet that the cluster is a shard of, as its identity, its root's name and those of all shards.
    public var fleet: (id: UInt64, root: String, shards: [String])?
    /// The model of all vectors. If it changes, the follower deletes the vectors that it has.
    public var model: String?
    /// Whether the next page has more to deliver, even if nothing else is written.
    public var hasMore = false
    /// The age of the oldest change that has not been delivered.
    public var lagNanoseconds: Int64 = 0
    /// The finished part of a walk, from 0 to 1.
    public var progress: Double?
    /// The approximate size of the page's texts and vectors.
    public var bytes = 0

    /// Memories to delete with their vectors and links. One that has come back is in `memories` too.
    public var gone: [String] = []
    public var memories: [Row] = []
    public var range: Range<Int64>?
    public var goneLinks: [LinkKey] = []
    public var links: [ImportedLink] = []
    public var linkRange: Range<LinkKey>?
    public var vectors: [Vectors] = []

    /// Whether the shard has taken over memories that the change stream does not name yet.
    var awaitsArrivals = false

    /// The log index through which the follower now has all writes of memories and links, or nil during a walk and
    /// while a subtree arrives.
    public var completeIndex: UInt64? {
        position.walk == nil && !awaitsArrivals ? max(Change.index(ofNumber: position.change + 1), 1) - 1 : nil
    }
}

extension Memory {
    /// Leaves out what a recall changes without an entry in the change stream: the accesses and the expiry.
    var feedDigest: [UInt8] {
        var writer = ByteWriter(capacity: content.utf8.count + metadata.utf8.count + 512)
        writer.texts([id, namespace, title, content, source, createdAt, updatedAt, metadata])
        writer.texts(tags)
        writer.byte(tier.rawValue)
        writer.signed(Int64(priority))
        writer.double(confidence)
        writer.varint(version)
        return Array(SHA256Digest.of(writer.bytes).prefix(TextDigest.byteCount))
    }
}
