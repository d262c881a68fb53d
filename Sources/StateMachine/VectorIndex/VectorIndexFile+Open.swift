import CChecksum
import Glibc
import Synchronization

/// Opens an index file. Every invariant that a search relies on is validated, so an accepted file cannot cause an
/// invalid memory access.
///
/// The graph is copied into huge-page memory. The single-precision vectors, which only the last step of a search reads,
/// stay mapped from the file. Truncating a file that is in use crashes the process, so a file must be replaced by
/// renaming, as `save` does, and never rewritten in place.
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
        let descriptor = systemOpen(path)
        guard descriptor >= 0 else { throw failure("open \(path)") }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw failure("stat \(path)") }
        let bytes = try readHeader(descriptor, fileBytes: Int(status.st_size), path)
        let header = try Header(decoding: bytes, slotsMax: parameters?.slotsMax ?? slotsMax)
        if let parameters, parameters != header.parameters {
            throw .incompatible("it was built with different parameters")
        }
        guard Int(status.st_size) == header.fileBytes else {
            throw .damaged("it has \(status.st_size) bytes, not \(header.fileBytes)")
        }
        let index = try VectorIndex(parameters: header.parameters)
        let storage = index.storage
        try storage.mapVectors(descriptor, atBytes: header.sections[Section.vectors.rawValue].offset, header: header)
        try storage.grow(slots: header.count)
        try storage.grow(upperLists: header.upperLists)
        for section in Section.allCases {
            try load(section, header, storage, descriptor, path)
        }
        try GraphCheck(header: header, storage: storage).run()
        try index.adopt(header)
        return Opened(index: index, coveredIndex: header.coveredIndex)
    }

    private static func systemOpen(_ path: String) -> Int32 {
        Glibc.open(path, O_RDONLY | O_CLOEXEC)
    }

    private static func readHeader(
        _ descriptor: Int32, fileBytes: Int, _ path: String
    ) throws(VectorIndexError) -> [UInt8] {
        guard fileBytes >= headerBytes else { throw .damaged("the header is truncated") }
        var bytes = [UInt8](repeating: 0, count: headerBytes)
        try bytes.withUnsafeMutableBytes { buffer in
            Result { () throws(VectorIndexError) in
                guard let base = buffer.baseAddress else { return }
                try read(descriptor, into: base, count: headerBytes, atBytes: 0, path)
            }
        }.get()
        return bytes
    }

    /// Reads a section into its storage, unless it is already mapped, and verifies its checksum.
    private static func load(
        _ section: Section, _ header: Header, _ storage: SlotStorage, _ descriptor: Int32, _ path: String
    ) throws(VectorIndexError) {
        let extent = header.sections[section.rawValue]
        let base = storage.start(of: section)
        let chunkBytes = 1 << 20
        var checksum: UInt32 = 0
        var done = 0
        while done < extent.bytes {
            let step = min(chunkBytes, extent.bytes - done)
            if section != .vectors {
                try read(descriptor, into: base + done, count: step, atBytes: extent.offset + done, path)
            }
            checksum = mneme_crc32c(checksum, base + done, step)
            done += step
        }
        guard checksum == extent.checksum else { throw .damaged("checksum mismatch in its \(section) section") }
    }

    private static func read(
        _ descriptor: Int32, into base: UnsafeMutableRawPointer, count: Int, atBytes offset: Int, _ path: String
    ) throws(VectorIndexError) {
        var done = 0
        while done < count {
            let step = pread(descriptor, base + done, count - done, off_t(offset + done))
            if step < 0 && errno == EINTR { continue }
            guard step >= 0 else { throw failure("read \(path)") }
            guard step > 0 else { throw .damaged("unexpected end of file") }
            done += step
        }
    }
}

extension SlotStorage {
    func mapVectors(
        _ descriptor: Int32, atBytes offset: Int, header: VectorIndexFile.Header
    ) throws(VectorIndexError) {
        try mapVectors(descriptor, atBytes: offset, count: header.bytes(of: .vectors))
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
