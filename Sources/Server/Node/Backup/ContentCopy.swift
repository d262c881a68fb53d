import Foundation
import MnemeStore

/// Copies the contents of a directory tree. Ownership is not preserved, and symbolic links are followed.
///
/// The copy must contain no links, because writes to the copy would go through them and modify the original.
enum ContentCopy {
    private struct Identity: Hashable {
        var device: UInt64
        var number: UInt64
    }
    private static let chunkBytes = 1 << 20
    private static let databaseName = "state.db"

    /// - Parameters:
    ///   - target: The destination, which must not exist.
    ///   - excluding: Returns true for names to skip. It is called only for the direct children of `source`.
    /// - Throws: `DirectoryRestore.Problem`, naming the file that could not be read or written.
    static func run(_ source: String, to target: String, excluding: (String) -> Bool = { _ in false }) throws {
        try copy(source, to: target, ancestors: [], excluding: excluding)
    }

    private static func copy(
        _ source: String, to target: String, ancestors: Set<Identity>, excluding: (String) -> Bool
    ) throws {
        var information = stat()
        guard stat(source, &information) == 0 else { throw failure("read", source) }
        switch information.st_mode & S_IFMT {
        case S_IFREG:
            try copyFile(source, to: target)
        case S_IFDIR:
            let identity = Identity(device: UInt64(information.st_dev), number: UInt64(information.st_ino))
            guard !ancestors.contains(identity) else {
                throw DirectoryRestore.Problem(
                    description: "\(source) is a symbolic link to one of its own parent directories")
            }
            let names: [String]
            do { names = try PosixStoreFiles().names(in: source) } catch {
                throw DirectoryRestore.Problem(description: "\(error)")
            }
            guard mkdir(target, 0o700) == 0 else { throw failure("create", target) }
            for name in names where !excluding(name) {
                try copy(
                    "\(source)/\(name)", to: "\(target)/\(name)", ancestors: ancestors.union([identity]),
                    excluding: { _ in false })
            }
            if names.contains(databaseName) { try copyPageSums(in: source, to: target) }
        default:
            throw DirectoryRestore.Problem(description: "\(source) is neither a file nor a directory")
        }
    }

    /// Copies the page checksums too. Otherwise a corrupt page would get a valid checksum when the copy is opened.
    private static func copyPageSums(in source: String, to target: String) throws {
        do {
            try PosixStoreFiles().copyPageChecksums(from: "\(source)/\(databaseName)", to: "\(target)/\(databaseName)")
        } catch {
            throw DirectoryRestore.Problem(description: "cannot \(error)")
        }
    }

    private static func copyFile(_ source: String, to target: String) throws {
        let input = open(source, O_RDONLY | O_CLOEXEC)
        guard input >= 0 else { throw failure("read", source) }
        defer { close(input) }
        let output = open(target, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard output >= 0 else { throw failure("create", target) }
        defer { close(output) }
        var chunk = [UInt8](repeating: 0, count: chunkBytes)
        while true {
            let count = read(input, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw failure("read", source) }
            guard count > 0 else { return }
            var done = 0
            while done < count {
                let step = chunk[done..<count].withUnsafeBytes { write(output, $0.baseAddress, $0.count) }
                if step < 0, errno == EINTR { continue }
                guard step > 0 else { throw failure("write", target) }
                done += step
            }
        }
    }

    static func failure(_ action: String, _ path: String, _ number: Int32 = errno) -> DirectoryRestore.Problem {
        DirectoryRestore.Problem(description: "cannot \(action) \(path): \(String(cString: strerror(number)))")
    }
}
