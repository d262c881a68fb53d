import COpenSSL
import ClusterTools
import Foundation
import Posix
import TextFormats

/// The few things that commands do to files, with errors that name the file.
enum Files {
    static func status(_ path: String) -> stat? {
        var status = stat()
        return stat(path, &status) == 0 ? status : nil
    }

    static func exists(_ path: String) -> Bool { status(path) != nil }
    static func isDirectory(_ path: String) -> Bool { status(path).map { $0.st_mode & S_IFMT == S_IFDIR } ?? false }
    /// A URL would take a tilde for the home directory, which the calls that open the file do not.
    static func parent(_ path: String) -> String {
        URL(fileURLWithPath: path.hasPrefix("~") ? "./" + path : path).deletingLastPathComponent().path
    }

    static func name(_ path: String) -> String { path.split(separator: "/").last.map(String.init) ?? path }

    /// Without links and dots; nil when there is no such file.
    static func real(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    /// Sorted.
    static func names(in directory: String) throws(ToolError) -> [String] {
        do { return try FileManager.default.contentsOfDirectory(atPath: directory).sorted() } catch {
            throw ToolError("cannot list \(directory): \(error.localizedDescription)")
        }
    }

    static func makeDirectories(_ path: String) throws(ToolError) {
        do { try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) } catch {
            throw ToolError("cannot create \(path): \(error.localizedDescription)")
        }
    }

    /// With all that is in it. What is not there is no error.
    static func remove(_ path: String) throws(ToolError) {
        guard exists(path) else { return }
        do { try FileManager.default.removeItem(atPath: path) } catch {
            throw ToolError("cannot remove \(path): \(error.localizedDescription)")
        }
    }

    /// The new name is on the disk when this returns.
    static func move(_ path: String, to target: String) throws(ToolError) {
        guard rename(path, target) == 0 else { throw ToolError("move \(path) to \(target)", errno: errno) }
        try sync(parent(target))
    }

    static func sync(_ path: String) throws(ToolError) {
        let descriptor = try opened(path, O_RDONLY)
        defer { close(descriptor) }
        // Some file systems cannot sync a directory.
        guard fsync(descriptor) == 0 || errno == EINVAL else { throw ToolError("sync \(path)", errno: errno) }
    }

    /// Whole or not at all.
    static func write(_ text: String, to path: String) throws(ToolError) {
        let draft = "\(parent(path))/.\(getpid()).draft"
        defer { unlink(draft) }
        try put(text, into: draft, O_TRUNC)
        try sync(draft)
        try move(draft, to: path)
    }

    static func append(_ text: String, to path: String) throws(ToolError) { try put(text, into: path, O_APPEND) }

    private static func put(_ text: String, into path: String, _ flags: Int32) throws(ToolError) {
        let descriptor = try opened(path, O_WRONLY | O_CREAT | flags)
        defer { close(descriptor) }
        if let code = Descriptor.write(Array(text.utf8), to: descriptor) {
            throw ToolError("write \(path)", errno: code)
        }
    }

    static func opened(_ path: String, _ flags: Int32) throws(ToolError) -> Int32 {
        let descriptor = open(path, flags | O_CLOEXEC, 0o666)
        guard descriptor >= 0 else { throw ToolError("open \(path)", errno: errno) }
        return descriptor
    }

    /// Waits for the lock of a file, which is made if it is missing. Closing the descriptor gives the lock up.
    static func lock(_ path: String) async throws -> Int32 {
        let descriptor = try opened(path, O_RDWR | O_CREAT)
        do {
            while flock(descriptor, LOCK_EX | LOCK_NB) != 0 {
                guard errno == EWOULDBLOCK else { throw ToolError("lock \(path)", errno: errno) }
                try await Task.sleep(for: .milliseconds(10))
            }
        } catch {
            close(descriptor)
            throw error
        }
        return descriptor
    }

    /// SHA-256 in hexadecimal, of the files one behind the other.
    static func digest(of paths: [String]) throws(ToolError) -> String {
        let context = EVP_MD_CTX_new()
        defer { EVP_MD_CTX_free(context) }
        var isSound = context != nil && EVP_DigestInit_ex(context, EVP_sha256(), nil) == 1
        for path in paths {
            let descriptor = try opened(path, O_RDONLY)
            defer { close(descriptor) }
            while isSound, let piece = try Input.piece(of: descriptor, named: path) {
                isSound = EVP_DigestUpdate(context, piece, piece.count) == 1
            }
        }
        var digest = [UInt8](repeating: 0, count: Int(SHA256_DIGEST_LENGTH))
        guard isSound, EVP_DigestFinal_ex(context, &digest, nil) == 1 else {
            throw ToolError("libcrypto does not compute SHA-256")
        }
        return digest.map { String(format: "%02x", $0) }.joined()
    }

    /// The word as a shell has to be given it, for commands that a message suggests.
    static func quoted(_ word: String) -> String {
        word.allSatisfy { $0.isLetter || $0.isNumber || "/._-".contains($0) }
            ? word : "'" + word.replacing("'", with: "'\\''") + "'"
    }
}

/// Files and standard input as UTF-8, in whichever encoding their byte-order mark names.
enum Input {
    private static let bytesMaxDefault = 1 << 30

    /// - Parameter path: nil reads standard input.
    static func bytes(of path: String?, bytesMax: Int = bytesMaxDefault) throws(ToolError) -> [UInt8] {
        var descriptor = STDIN_FILENO
        if let path { descriptor = try Files.opened(path, O_RDONLY) }
        defer { if path != nil { close(descriptor) } }
        let name = path ?? "standard input"
        var bytes: [UInt8] = []
        while let piece = try piece(of: descriptor, named: name) {
            bytes += piece
            guard bytes.count <= bytesMax else { throw ToolError("\(name) exceeds max size of \(bytesMax) bytes") }
        }
        return WrittenText.utf8(bytes)
    }

    /// nil at the end.
    static func piece(of descriptor: Int32, named name: String) throws(ToolError) -> [UInt8]? {
        var piece = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let count = read(descriptor, &piece, piece.count)
            if count >= 0 { return count == 0 ? nil : Array(piece[..<count]) }
            if errno == EAGAIN {
                Descriptor.wait(on: descriptor, for: POLLIN)
            } else if errno != EINTR {
                throw ToolError("read \(name)", errno: errno)
            }
        }
    }
}
