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
            return VectorIndexCapture(
                index: self, count: count, removed: registry.removedCount, tombstones: tombstones(registry),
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
    let tombstones: VectorIndex.Tombstones
    public let coveredIndex: UInt64

    init(index: VectorIndex, count: Int, removed: Int, tombstones: VectorIndex.Tombstones, coveredIndex: UInt64) {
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
        try index.linker.withLock { (linker) throws(VectorIndexError) in
            try index.clearDiscardedSlots(&linker, tombstones)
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
        func write(_ bytes: UnsafeRawPointer) throws(VectorIndexError) {
            extent.checksum = mneme_crc32c(0, bytes, extent.bytes)
            try file.write(bytes, count: extent.bytes, atBytes: extent.offset)
        }
        if section == .tombstones { try write(tombstones.flags) } else { try write(index.storage.start(of: section)) }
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
        case .nextCopies: UnsafeMutableRawPointer(nextCopies)
        }
    }
}
