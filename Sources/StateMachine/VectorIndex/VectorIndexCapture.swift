import CChecksum
import CVectorKernels
import Glibc
import Synchronization

/// Captures a consistent state of an index, so that it can be saved to a file.
extension VectorIndex {
    /// Quickly captures the current state, which `write` can save later on any thread. Linking is paused until the
    /// capture is released.
    /// - Parameter coveredIndex: the last log index reflected in the state. The caller must ensure that no append or
    ///   removal runs concurrently.
    public func capture(coveredIndex: UInt64) -> VectorIndexCapture {
        linkPauses.add(1, ordering: .sequentiallyConsistent)
        return registry.withLock { registry in
            let count = count.load(ordering: .relaxed)
            let tombstones = Array(UnsafeBufferPointer(start: storage.tombstones, count: count))
            return VectorIndexCapture(
                index: self, count: count, removed: registry.removedCount, tombstones: tombstones,
                coveredIndex: coveredIndex)
        }
    }

    /// Atomically writes the index to a file.
    public func save(to path: String, coveredIndex: UInt64) throws(VectorIndexError) {
        try capture(coveredIndex: coveredIndex).write(to: path)
    }
}

/// A consistent state of a `VectorIndex` that can be written to a file. Linking is paused while it exists.
///
/// Only the tombstones (one byte per slot) are copied. Everything else is stable: slot data is immutable, and links do
/// not change because a capture pauses `linkNext`. The file is renamed to its final name only after it has been synced.
public final class VectorIndexCapture: Sendable {
    let index: VectorIndex
    let count: Int
    let removed: Int
    let tombstones: [UInt8]
    public let coveredIndex: UInt64

    init(index: VectorIndex, count: Int, removed: Int, tombstones: [UInt8], coveredIndex: UInt64) {
        self.index = index
        self.count = count
        self.removed = removed
        self.tombstones = tombstones
        self.coveredIndex = coveredIndex
    }

    deinit { index.linkPauses.subtract(1, ordering: .acquiringAndReleasing) }

    /// Writes to a temporary file, syncs it, renames it and syncs the directory. Concurrent writes of one index are
    /// serialized.
    public func write(to path: String) throws(VectorIndexError) {
        try index.linker.withLock { (_) throws(VectorIndexError) in
            try index.storeVectors(beside: path)
            try index.storage.vectors.file?.sync()
            let temporary = path + ".new"
            do throws(VectorIndexError) {
                try writeFile(temporary)
                guard rename(temporary, path) == 0 else { throw VectorIndexFile.failure("rename \(temporary)") }
            } catch {
                unlink(temporary)
                throw error
            }
            try syncDirectory(of: path)
        }
    }

    /// The caller holds the linker lock, so any insertion that was running at the capture has finished, and no new one
    /// has started.
    private func writeFile(_ path: String) throws(VectorIndexError) {
        var header = VectorIndexFile.Header(
            parameters: index.parameters, count: count, linked: index.linkedCount.load(ordering: .acquiring),
            removed: removed, upperLists: index.upperLists.load(ordering: .relaxed),
            entryWord: index.entry.load(ordering: .acquiring),
            coveredIndex: coveredIndex)
        header.layOutSections()
        let file = try OpenFile(creating: path)
        guard ftruncate(file.descriptor, off_t(header.fileBytes)) == 0 else {
            throw VectorIndexFile.failure("resize \(path)")
        }
        for section in VectorIndexFile.Section.allCases {
            try write(section, &header.sections[section.rawValue], to: file)
        }
        try file.write(header.encoded(), count: VectorIndexFile.headerBytes, atBytes: 0)
        try file.sync()
    }

    /// Writes a section, and sets its checksum.
    private func write(
        _ section: VectorIndexFile.Section, _ extent: inout VectorIndexFile.SectionExtent, to file: OpenFile
    ) throws(VectorIndexError) {
        // A block holds whole codes.
        let blockBytes = 512 * index.parameters.dimension
        for start in stride(from: 0, to: extent.bytes, by: blockBytes) {
            let bytes = bytes(of: section, in: start..<min(start + blockBytes, extent.bytes))
            extent.checksum = mneme_crc32c(extent.checksum, bytes, bytes.count)
            try file.write(bytes, count: bytes.count, atBytes: extent.offset + start)
        }
    }

    private func bytes(of section: VectorIndexFile.Section, in range: Range<Int>) -> [UInt8] {
        if section == .tombstones { return Array(tombstones[range]) }
        let storage = index.storage
        var bytes = Array(
            UnsafeRawBufferPointer(start: storage.start(of: section) + range.lowerBound, count: range.count))
        guard section == .codes else { return bytes }
        for offset in stride(from: 0, to: range.count, by: storage.dimension) {
            let slot = (range.lowerBound + offset) / storage.dimension
            guard tombstones[slot] != 0, index.isDiscarded(slot) else { continue }
            bytes.replaceSubrange(offset..<offset + storage.dimension, with: replacementCode(of: slot))
        }
        return bytes
    }

    /// A discarded slot gets the code of a live neighbour, so that searches still pass through it, or else that of zero.
    private func replacementCode(of slot: Int) -> [UInt8] {
        let storage = index.storage
        let neighbour = storage.list(slot, layer: 0).first { $0 != .max && tombstones[Int($0)] == 0 }
        guard let neighbour else { return Array(repeating: 128, count: storage.dimension) }
        return Array(UnsafeBufferPointer(start: storage.code(Int(neighbour)), count: storage.dimension))
    }

    private func syncDirectory(of path: String) throws(VectorIndexError) {
        let end = path.lastIndex(of: "/")
        let directory = end.map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? "."
        try OpenFile(directory, O_RDONLY | O_DIRECTORY).sync()
    }
}

extension SlotStorage {
    /// Returns the address of a section's data in memory.
    func start(of section: VectorIndexFile.Section) -> UnsafeMutableRawPointer {
        switch section {
        case .keys: UnsafeMutableRawPointer(keys)
        case .levels: UnsafeMutableRawPointer(levels)
        case .tombstones: UnsafeMutableRawPointer(tombstones)
        case .upperStarts: UnsafeMutableRawPointer(upperStarts)
        case .upperLinks: UnsafeMutableRawPointer(upperLinks)
        case .links: UnsafeMutableRawPointer(links)
        case .codes: UnsafeMutableRawPointer(codes)
        case .checksums: UnsafeMutableRawPointer(vectors.checksums)
        }
    }
}
