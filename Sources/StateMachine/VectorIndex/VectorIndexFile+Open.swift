import CChecksum
import Glibc
import Synchronization

/// Opens an index file. Every invariant that a search relies on is validated, so an accepted file cannot cause an
/// invalid memory access.
extension VectorIndexFile {
    /// An index loaded from a file, with the log position that it reflects.
    public struct Opened: Sendable {
        public let index: VectorIndex
        /// The last log index reflected in the index.
        public let coveredIndex: UInt64
    }

    /// Loads and validates the index file at `path`.
    /// - Parameters:
    ///   - parameters: the parameters that the file must have been built with; nil accepts any.
    ///   - slotsMax: the slot capacity to use if `parameters` is nil.
    public static func open(
        _ path: String, parameters: VectorIndexParameters? = nil, slotsMax: Int = 1 << 24
    ) throws(VectorIndexError) -> Opened {
        let file = try OpenFile(path, O_RDONLY)
        var status = stat()
        guard fstat(file.descriptor, &status) == 0 else { throw failure("stat \(path)") }
        var bytes = [UInt8](repeating: 0, count: headerBytes)
        try file.read(into: &bytes, count: headerBytes, atBytes: 0)
        let header = try Header(decoding: bytes, slotsMax: parameters?.slotsMax ?? slotsMax)
        if let parameters, parameters != header.parameters {
            throw .incompatible("it was built with different parameters")
        }
        guard Int(status.st_size) == header.fileBytes else {
            throw .damaged("it has \(status.st_size) bytes, not \(header.fileBytes)")
        }
        let index = try VectorIndex(parameters: header.parameters)
        let storage = index.storage
        try storage.grow(slots: header.count)
        try storage.grow(upperLists: header.upperLists)
        for section in Section.allCases { try load(section, header, storage, file) }
        try GraphCheck(header: header, storage: storage).run()
        try index.adopt(header)
        try storage.vectors.open(vectorsPath(beside: path), count: header.count)
        return Opened(index: index, coveredIndex: header.coveredIndex)
    }

    /// Reads a section into its storage, and verifies its checksum.
    private static func load(
        _ section: Section, _ header: Header, _ storage: SlotStorage, _ file: OpenFile
    ) throws(VectorIndexError) {
        let extent = header.sections[section.rawValue]
        let base = storage.start(of: section)
        let chunkBytes = 1 << 20
        var checksum: UInt32 = 0
        var done = 0
        while done < extent.bytes {
            let step = min(chunkBytes, extent.bytes - done)
            try file.read(into: base + done, count: step, atBytes: extent.offset + done)
            checksum = mneme_crc32c(checksum, base + done, step)
            done += step
        }
        guard checksum == extent.checksum else { throw .damaged("checksum mismatch in its \(section) section") }
    }
}

extension VectorIndex {
    /// Initializes the registry and counters from storage loaded from a file. Call it before the index is shared with
    /// other threads.
    func adopt(_ header: VectorIndexFile.Header) throws(VectorIndexError) {
        let isConsistent = registry.withLock { registry in
            registry.slots.reserveCapacity(header.count)
            for slot in 0..<header.count where !storage.isRemoved(slot) {
                let other = registry.slots.updateValue(UInt32(slot), forKey: storage.keys[slot])
                if other != nil { return false }
            }
            registry.removedCount = header.count - registry.slots.count
            return registry.removedCount == header.removed
        }
        guard isConsistent else { throw .damaged("its keys and tombstones are inconsistent") }
        upperLists.store(header.upperLists, ordering: .relaxed)
        removedCount.store(header.removed, ordering: .releasing)
        count.store(header.count, ordering: .releasing)
        linkedCount.store(header.linked, ordering: .releasing)
        entry.store(header.entryWord, ordering: .releasing)
    }
}
