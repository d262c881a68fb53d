import MnemeCrypto
import Synchronization

/// Remembers the vectors of texts that were embedded lately, by the SHA-256 of the text.
///
/// The cache holds at most `capacity` vectors (1.6 KB each) and no texts. Its lock is not held while a vector is
/// computed. The key does not name the model, so each embedder needs its own cache.
public final class EmbeddingCache: Sendable {
    public struct Statistics: Hashable, Sendable {
        public var hits = 0
        public var misses = 0
        /// Vectors in the cache now.
        public var count = 0
        public init() {}
    }

    private struct Slot {
        var key: [UInt8]
        var vector: [Float]
        /// Set by every hit, cleared when the hand passes: a second chance (the CLOCK algorithm, nearly LRU without
        /// moving anything on a hit).
        var used = false
    }

    private struct State {
        var slots: [Slot] = []
        var places: [[UInt8]: Int] = [:]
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

    /// The vector of `text`, computed by `embed` when it is not known. Two callers that miss the same text at the same
    /// time both compute it: waiting for each other would cost more than it saves.
    public func vector(of text: String, orElse embed: (String) -> [Float]) -> [Float] {
        guard capacity > 0 else { return embed(text) }
        let key = SHA256Digest.of(Array(text.utf8))
        if let known = look(up: key) { return known }
        let vector = embed(text)
        state.withLock { EmbeddingCache.insert(key, vector, into: &$0, capacity: capacity) }
        return vector
    }

    /// The same for several texts; those that are not known go to `embed` together, which answers in their order.
    public func vectors(of texts: [String], orElse embed: ([String]) -> [[Float]]) -> [[Float]] {
        let keys = texts.map { capacity > 0 ? SHA256Digest.of(Array($0.utf8)) : nil }
        var vectors = keys.map { $0.flatMap(look(up:)) ?? [] }
        let missing = texts.indices.filter { vectors[$0].isEmpty }
        for (index, vector) in zip(missing, embed(missing.map { texts[$0] })) {
            vectors[index] = vector
            guard let key = keys[index] else { continue }
            state.withLock { EmbeddingCache.insert(key, vector, into: &$0, capacity: capacity) }
        }
        return vectors
    }

    private func look(up key: [UInt8]) -> [Float]? {
        state.withLock { state in
            guard let place = state.places[key] else {
                state.misses += 1
                return nil
            }
            state.hits += 1
            state.slots[place].used = true
            return state.slots[place].vector
        }
    }

    private static func insert(_ key: [UInt8], _ vector: [Float], into state: inout State, capacity: Int) {
        // Another caller may have been faster; both vectors are the same.
        guard state.places[key] == nil else { return }
        let slot = Slot(key: key, vector: vector)
        guard state.slots.count >= capacity else {
            state.places[key] = state.slots.count
            state.slots.append(slot)
            return
        }
        // Ends after at most one round: passing clears the marks.
        while state.slots[state.hand].used {
            state.slots[state.hand].used = false
            state.hand = (state.hand + 1) % capacity
        }
        state.places[state.slots[state.hand].key] = nil
        state.places[key] = state.hand
        state.slots[state.hand] = slot
        state.hand = (state.hand + 1) % capacity
    }
}
