import Foundation
import StateMachine

/// Copies a tree of files by what it says: not whose it is, and what its links lead to instead of the links.
///
/// The copy must hold no link, because whoever uses the copy would write through it into the original.
enum ContentCopy {
    private struct Identity: Hashable {
        var device: UInt64
        var number: UInt64
    }
    private static let pieceBytes = 1 << 20
    private static let databaseName = "state.db"

    /// - Parameters:
    ///   - target: must not exist.
    ///   - leavesOut: asked for the names directly in `source`.
    /// - Throws: `DirectoryRestore.Problem`, naming the file that could not be read or written.
    static func run(_ source: String, to target: String, leavesOut: (String) -> Bool = { _ in false }) throws {
        try copy(source, to: target, above: [], leavesOut: leavesOut)
    }

    private static func copy(
        _ source: String, to target: String, above: Set<Identity>, leavesOut: (String) -> Bool
    ) throws {
        var information = stat()
        guard stat(source, &information) == 0 else { throw failure("read", source) }
        switch information.st_mode & S_IFMT {
        case S_IFREG:
            try copyFile(source, to: target)
        case S_IFDIR:
            let identity = Identity(device: UInt64(information.st_dev), number: UInt64(information.st_ino))
            guard !above.contains(identity) else {
                throw DirectoryRestore.Problem(description: "\(source) is a link to a directory that it is in")
            }
            let names: [String]
            do { names = try PosixStoreFiles().names(in: source) } catch {
                throw DirectoryRestore.Problem(description: "\(error)")
            }
            guard mkdir(target, 0o700) == 0 else { throw failure("create", target) }
            for name in names where !leavesOut(name) {
                try copy(
                    "\(source)/\(name)", to: "\(target)/\(name)", above: above.union([identity]),
                    leavesOut: { _ in false })
            }
            if names.contains(databaseName) { try copyPageSums(in: source, to: target) }
        default:
            throw DirectoryRestore.Problem(description: "\(source) is neither a file nor a directory")
        }
    }

    /// Without the source's checksums, a damaged page would get a good one when the copy is opened.
    private static func copyPageSums(in source: String, to target: String) throws {
        do {
            try PosixStoreFiles().copyPageSums(from: "\(source)/\(databaseName)", to: "\(target)/\(databaseName)")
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
        var piece = [UInt8](repeating: 0, count: pieceBytes)
        while true {
            let count = read(input, &piece, piece.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw failure("read", source) }
            guard count > 0 else { return }
            var done = 0
            while done < count {
                let step = piece[done..<count].withUnsafeBytes { write(output, $0.baseAddress, $0.count) }
                if step < 0, errno == EINTR { continue }
                guard step > 0 else { throw failure("write", target) }
                done += step
            }
        }
    }

    static func failure(_ doing: String, _ path: String, _ number: Int32 = errno) -> DirectoryRestore.Problem {
        DirectoryRestore.Problem(description: "cannot \(doing) \(path): \(String(cString: strerror(number)))")
    }
}
