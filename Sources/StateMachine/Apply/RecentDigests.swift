/// The rolling state digests of the most recent entries, so that nodes can be compared at the same index while they
/// continue to apply.
///
/// The digests are held in an in-memory ring buffer, which is empty after a restart.
public struct RecentDigests: Sendable {
    /// The state digest at one log index.
    public struct Entry: Hashable, Sendable {
        public var index: UInt64
        public var digest: [UInt8]

        package init(index: UInt64, digest: [UInt8]) {
            self.index = index
            self.digest = digest
        }
    }
    static let countMax = 512

    private var ring: [Entry] = []
    private var next = 0

    package init() {}

    package mutating func add(_ entry: Entry) {
        if ring.count < RecentDigests.countMax {
            ring.append(entry)
        } else {
            ring[next] = entry
        }
        next = (next + 1) % RecentDigests.countMax
    }

    /// Searches from the newest entry, since every heartbeat asks for a recent one.
    package func digest(at index: UInt64) -> [UInt8]? {
        (ring[..<next].last { $0.index == index } ?? ring[next...].last { $0.index == index })?.digest
    }

    /// The entries in ascending index order.
    public var entries: [Entry] {
        ring.count < RecentDigests.countMax ? ring : Array(ring[next...] + ring[..<next])
    }
}
