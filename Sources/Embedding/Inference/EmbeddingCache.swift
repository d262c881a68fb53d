import MnemeCrypto
import Synchronization

/// Caches the vectors of recently embedded texts, keyed by the SHA-256 of the text.
///
/// The cache holds at most `capacity` vectors (1.6 KB each) and no texts. Its lock is not held while a vector is
/// computed. The key does not name the model, so each embedder needs its own cache.
public final class EmbeddingCache: Sendable {
    /// The cache's hit and miss counts and its current size.
    public struct Statistics: Hashable, Sendable {
        public var hits = 0
        public var misses = 0
        /// The number of vectors currently cached.
        public var count = 0
        public init() {}
    }

    private struct Slot {
        var key: [UInt8]
        var vector: [Float]
        /// The reference bit of the CLOCK algorithm, which approximates LRU without moving entries on a hit. A hit sets
        /// it, and the hand clears it when it passes.
        var used = false
    }

    private struct State {
        var slots: [Slot] = []
        var slotIndexes: [[UInt8]: Int] = [:]
        var hand = 0
        var hits = 0
        var misses = 0
    }

    private let capacity: Int
    private let state = Mutex(State())

    /// - Parameter capacity: 0 turns the cache off.
    public init(capacity: Int) { self.capacity = max(0, capacity) }

    public var statistics: Statistics {
        state.withLock { state in
            var statistics = Statistics()
            statistics.hits = state.hits
            statistics.misses = state.misses
            statistics.count = state.slots.count
            return statistics
        }
    }

    /// Returns the vector of `text`, calling `embed` on a cache miss. Two callers that miss the same text at the same
    /// time both compute it, because waiting for each other would cost more than it saves.
    public func vector(of text: String, orElse embed: (String) -> [Float]) -> [Float] {
        guard capacity > 0 else { return embed(text) }
        let key = SHA256Digest.of(Array(text.utf8))
        if let known = cachedVector(for: key) { return known }
        let vector = embed(text)
        state.withLock { EmbeddingCache.insert(key, vector, into: &$0, capacity: capacity) }
        return vector
    }

    /// Returns the vectors of several texts. All misses go to `embed` in one call, which must return them in order.
    public func vectors(of texts: [String], orElse embed: ([String]) -> [[Float]]) -> [[Float]] {
        let keys = texts.map { capacity > 0 ? SHA256Digest.of(Array($0.utf8)) : nil }
        var vectors = keys.map { $0.flatMap(cachedVector(for:)) ?? [] }
        let missing = texts.indices.filter { vectors[$0].isEmpty }
        for (index, vector) in zip(missing, embed(missing.map { texts[$0] })) {
            vectors[index] = vector
            guard let key = keys[index] else { continue }
            state.withLock { EmbeddingCache.insert(key, vector, into: &$0, capacity: capacity) }
        }
        return vectors
    }

    /// Returns the cached vector of `text`, or nil.
    public subscript(text: String) -> [Float]? { cachedVector(for: SHA256Digest.of(Array(text.utf8))) }

    /// Caches a vector that the caller computed.
    public func insert(_ vector: [Float], of text: String) {
        guard capacity > 0 else { return }
        let key = SHA256Digest.of(Array(text.utf8))
        state.withLock { EmbeddingCache.insert(key, vector, into: &$0, capacity: capacity) }
    }

    public func removeAll() { state.withLock { $0 = State() } }

    private func cachedVector(for key: [UInt8]) -> [Float]? {
        state.withLock { state in
            guard let index = state.slotIndexes[key] else {
                state.misses += 1
                return nil
            }
            state.hits += 1
            state.slots[index].used = true
            return state.slots[index].vector
        }
    }

    private static func insert(_ key: [UInt8], _ vector: [Float], into state: inout State, capacity: Int) {
        // Another caller may have inserted the same vector first.
        guard state.slotIndexes[key] == nil else { return }
        let slot = Slot(key: key, vector: vector)
        guard state.slots.count >= capacity else {
            state.slotIndexes[key] = state.slots.count
            state.slots.append(slot)
            return
        }
        // This loop ends after at most one revolution, because the hand clears each bit that it passes.
        while state.slots[state.hand].used {
            state.slots[state.hand].used = false
            state.hand = (state.hand + 1) % capacity
        }
        state.slotIndexes[state.slots[state.hand].key] = nil
        state.slotIndexes[key] = state.hand
        state.slots[state.hand] = slot
        state.hand = (state.hand + 1) % capacity
    }
}
