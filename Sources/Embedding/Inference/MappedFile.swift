import Glibc

/// A read-only memory-mapped file, so that several nodes on one machine share one copy of a model.
///
/// Truncating a mapped file crashes the process, so a model must not be overwritten while a node runs. `mneme model
/// fetch` replaces files by renaming.
final class MappedFile: @unchecked Sendable {
    // Sendable: both properties are `let`, the pages are read-only, and `deinit` runs only after the last reference.
    let path: String
    let bytes: UnsafeRawBufferPointer

    /// - Parameter byteCountMax: Larger files are rejected before any of their content is read.
    init(path: String, byteCountMax: Int) throws(EmbeddingError) {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw MappedFile.systemError(path, "cannot be opened") }
        // The mapping outlives the descriptor.
        defer { _ = close(descriptor) }
        var information = stat()
        guard fstat(descriptor, &information) == 0 else { throw MappedFile.systemError(path, "cannot be examined") }
        guard information.st_mode & S_IFMT == S_IFREG else {
            throw EmbeddingError(file: path, message: "is not a regular file")
        }
        let count = Int(information.st_size)
        guard count > 0 else { throw EmbeddingError(file: path, message: "is empty") }
        guard count <= byteCountMax else {
            throw EmbeddingError(file: path, message: "has \(count) bytes, which exceeds the limit of \(byteCountMax)")
        }
        guard let start = mmap(nil, count, PROT_READ, MAP_PRIVATE, descriptor, 0), start != MAP_FAILED else {
            throw MappedFile.systemError(path, "cannot be mapped")
        }
        self.path = path
        bytes = UnsafeRawBufferPointer(start: start, count: count)
    }

    deinit {
        if let start = bytes.baseAddress { munmap(UnsafeMutableRawPointer(mutating: start), bytes.count) }
    }

    private static func systemError(_ path: String, _ action: String) -> EmbeddingError {
        EmbeddingError(file: path, message: "\(action): \(String(cString: strerror(errno)))")
    }
}
