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
        let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw VectorIndexFile.failure("create \(path)") }
        defer { close(descriptor) }
        guard ftruncate(descriptor, off_t(header.fileBytes)) == 0 else {
            throw VectorIndexFile.failure("resize \(path)")
        }
        for section in VectorIndexFile.Section.allCases {
            var extent = header.sections[section.rawValue]
            guard extent.bytes > 0 else { continue }
            extent.checksum = try withBytes(of: section, count: extent.bytes) { bytes in
                Result { () throws(VectorIndexError) in
                    try Self.write(bytes, to: descriptor, atBytes: extent.offset, path)
                }
            }.get()
            header.sections[section.rawValue] = extent
        }
        _ = try header.encoded().withUnsafeBytes { bytes in
            Result { () throws(VectorIndexError) in try Self.write(bytes, to: descriptor, atBytes: 0, path) }
        }.get()
        guard fsync(descriptor) == 0 else { throw VectorIndexFile.failure("sync \(path)") }
    }

    private func withBytes<Value>(
        of section: VectorIndexFile.Section, count: Int, _ body: (UnsafeRawBufferPointer) -> Value
    ) -> Value {
        if section == .tombstones { return tombstones.withUnsafeBytes(body) }
        return body(UnsafeRawBufferPointer(start: index.storage.start(of: section), count: count))
    }

    /// - Returns: the checksum of the bytes.
    private static func write(
        _ bytes: UnsafeRawBufferPointer, to descriptor: Int32, atBytes offset: Int, _ path: String
    ) throws(VectorIndexError) -> UInt32 {
        guard let base = bytes.baseAddress else { return 0 }
        // Work in chunks, so that the bytes are still in the CPU cache after checksumming when they are written.
        let chunkBytes = 256 << 10
        var checksum: UInt32 = 0
        var done = 0
        while done < bytes.count {
            let step = min(chunkBytes, bytes.count - done)
            checksum = mneme_crc32c(checksum, base + done, step)
            var written = 0
            while written < step {
                let result = pwrite(descriptor, base + done + written, step - written, off_t(offset + done + written))
                if result < 0 && errno == EINTR { continue }
                guard result > 0 else { throw VectorIndexFile.failure("write \(path)") }
                written += result
            }
            done += step
        }
        return checksum
    }

    private func syncDirectory(of path: String) throws(VectorIndexError) {
        let end = path.lastIndex(of: "/")
        let directory = end.map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? "."
        let descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw VectorIndexFile.failure("open \(directory) to sync it") }
        defer { close(descriptor) }
        guard fsync(descriptor) == 0 else { throw VectorIndexFile.failure("sync \(directory)") }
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
        case .vectors: UnsafeMutableRawPointer(vectors)
        }
    }
}
