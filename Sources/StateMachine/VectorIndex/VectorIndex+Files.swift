import Synchronization

/// Moves the single-precision vectors out of memory, and reads them back.
extension VectorIndex {
    /// The number of vectors that are worth a write.
    static let storeBatch = 4_096

    /// The first failure to read a vector. Every later search throws it, so the owner must replace the index.
    public var damage: VectorIndexError? { readFailure.withLock { $0 } }

    /// The bytes that `storeVectors` would write.
    public func unstoredBytes(beside path: String) -> Int {
        let isInPlace = storage.vectors.file?.path == VectorIndexFile.vectorsPath(beside: path)
        let stored = isInPlace ? storage.vectors.storedCount : 0
        return (slotCount - stored) * parameters.dimension * 4
    }

    /// Whether many vectors are in memory, or the others are in a file at another place.
    public func shouldStoreVectors(beside path: String) -> Bool {
        slotCount - storage.vectors.storedCount >= Self.storeBatch
            || storage.vectors.file.map { $0.path != VectorIndexFile.vectorsPath(beside: path) } == true
    }

    /// Moves all vectors to the file that belongs to the index file `path`. Searches and appends continue.
    public func storeVectors(beside path: String, isTemporary: Bool = false) throws(VectorIndexError) {
        do {
            try storage.vectors.store(
                below: slotCount, at: VectorIndexFile.vectorsPath(beside: path), isTemporary: isTemporary,
                isDiscarded: isDiscarded)
        } catch {
            if case .damaged = error { recordDamage(error) }
            throw error
        }
    }

    /// Reads the whole file of the vectors, so that `damage` is known before a search needs them.
    public func verifyVectors(shouldStop: () -> Bool) {
        var rest = 0..<storage.vectors.storedCount
        while !rest.isEmpty, damage == nil, !shouldStop() {
            do { try storage.vectors.verify(rest.prefix(Self.storeBatch), isDiscarded: isDiscarded) } catch {
                recordDamage(error)
            }
            rest = rest.dropFirst(Self.storeBatch)
        }
    }

    /// Removes the discarded vectors from a file that is not the one beside `path`. It has lost its name, but stays open
    /// until it can be copied.
    public func overwriteDiscardedVectors(unlessBeside path: String) throws(VectorIndexError) {
        guard storage.vectors.file?.path != VectorIndexFile.vectorsPath(beside: path) else { return }
        try storage.vectors.overwrite(where: isDiscarded)
    }

    /// Keeps the removed vectors of the present slots out of the files at any new path, because a vector reveals much of its
    /// text.
    public func discardRemovedVectors() {
        discardedBelow.store(slotCount, ordering: .releasing)
        registry.withLock { $0.discards += 1 }
    }

    func isDiscarded(_ slot: Int) -> Bool {
        slot < discardedBelow.load(ordering: .acquiring) && storage.isRemoved(slot)
    }

    /// Returns the vector in a slot below `slotCount`. A removed slot still has its vector, unless that is discarded.
    /// - Returns: nil if the file cannot be read, which sets `damage`.
    public func vector(slot: Int) -> [Float]? {
        precondition(slot >= 0 && slot < slotCount, "slot \(slot) is out of range")
        let vector = [Float](unsafeUninitializedCapacity: parameters.dimension) { buffer, count in
            guard let base = buffer.baseAddress else { return }
            do throws(VectorIndexError) {
                try storage.vectors.read(slot..<slot + 1, into: base, isDiscarded: isDiscarded)
                count = parameters.dimension
            } catch {
                recordDamage(error)
            }
        }
        return vector.isEmpty ? nil : vector
    }

    func recordDamage(_ error: VectorIndexError) { readFailure.withLock { $0 = $0 ?? error } }
}
