import ClusterTools
import Foundation
import Import
import MnemeCrypto
import Posix
import TextFormats

/// File operations whose errors name the file.
package enum Files {
    package static func status(_ path: String) -> stat? {
        var status = stat()
        return stat(path, &status) == 0 ? status : nil
    }

    package static func exists(_ path: String) -> Bool { status(path) != nil }
    package static func isDirectory(_ path: String) -> Bool {
        status(path).map { $0.st_mode & S_IFMT == S_IFDIR } ?? false
    }
    /// Returns the parent directory. A leading tilde is literal, as it is for `open`; `URL` alone would expand it.
    package static func parent(_ path: String) -> String {
        URL(fileURLWithPath: path.hasPrefix("~") ? "./" + path : path).deletingLastPathComponent().path
    }

    package static func name(_ path: String) -> String { path.split(separator: "/").last.map(String.init) ?? path }

    /// Returns the canonical path, or nil if the file does not exist.
    package static func real(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    /// Returns the sorted names in a directory.
    package static func names(in directory: String) throws(ToolError) -> [String] {
        do { return try FileManager.default.contentsOfDirectory(atPath: directory).sorted() } catch {
            throw ToolError("cannot list \(directory): \(error.localizedDescription)")
        }
    }

    package static func makeDirectories(_ path: String) throws(ToolError) {
        do { try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) } catch {
            throw ToolError("cannot create \(path): \(error.localizedDescription)")
        }
    }

    /// Removes a file or directory recursively. A missing path is not an error.
    package static func remove(_ path: String) throws(ToolError) {
        guard exists(path) else { return }
        do { try FileManager.default.removeItem(atPath: path) } catch {
            throw ToolError("cannot remove \(path): \(error.localizedDescription)")
        }
    }

    /// Renames a file and syncs the directory, so that the new name is durable.
    package static func move(_ path: String, to target: String) throws(ToolError) {
        guard rename(path, target) == 0 else { throw ToolError("move \(path) to \(target)", errno: errno) }
        try sync(parent(target))
    }

    package static func sync(_ path: String) throws(ToolError) {
        let descriptor = try opened(path, O_RDONLY)
        defer { close(descriptor) }
        // Some file systems cannot sync a directory.
        guard fsync(descriptor) == 0 || errno == EINVAL else { throw ToolError("sync \(path)", errno: errno) }
    }

    /// Writes a file atomically.
    package static func write(_ text: String, to path: String) throws(ToolError) {
        let draft = "\(parent(path))/.\(getpid()).draft"
        defer { unlink(draft) }
        try put(text, into: draft, O_TRUNC)
        try sync(draft)
        try move(draft, to: path)
    }

    package static func append(_ text: String, to path: String) throws(ToolError) {
        try put(text, into: path, O_APPEND)
    }

    private static func put(_ text: String, into path: String, _ flags: Int32) throws(ToolError) {
        let descriptor = try opened(path, O_WRONLY | O_CREAT | flags)
        defer { close(descriptor) }
        if let code = Descriptor.write(Array(text.utf8), to: descriptor) {
            throw ToolError("write \(path)", errno: code)
        }
    }

    package static func opened(_ path: String, _ flags: Int32) throws(ToolError) -> Int32 {
        let descriptor = open(path, flags | O_CLOEXEC, 0o666)
        guard descriptor >= 0 else { throw ToolError("open \(path)", errno: errno) }
        return descriptor
    }

    /// Waits for an exclusive lock on a file, creating the file if necessary. Closing the descriptor releases the lock.
    package static func lock(_ path: String) async throws -> Int32 {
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

    /// Returns the hexadecimal SHA-256 of the concatenated files.
    package static func digest(of paths: [String]) throws(ToolError) -> String {
        let hash = SHA256Digest()
        for path in paths {
            let descriptor = try opened(path, O_RDONLY)
            defer { close(descriptor) }
            while let bytesRead = try Input.chunk(of: descriptor, named: path) { hash.add(bytesRead) }
        }
        return hexadecimal(hash.finish())
    }
}

/// Reads files and standard input, converting to UTF-8 from the encoding that a byte-order mark indicates.
package enum Input {
    private static let bytesMaxDefault = 1 << 30

    /// Returns the content of a memory: `value` itself, or standard input if `value` is `-`.
    package static func content(_ value: String) throws(ToolError) -> String {
        guard value == "-" else { return value }
        guard let text = String(validating: try bytes(of: nil, bytesMax: 1 << 20), as: UTF8.self) else {
            throw ToolError("standard input is not valid UTF-8: save it as UTF-8, or as UTF-16 with a byte-order mark")
        }
        return text
    }

    /// - Parameter path: nil reads standard input.
    package static func bytes(of path: String?, bytesMax: Int = bytesMaxDefault) throws(ToolError) -> [UInt8] {
        var descriptor = STDIN_FILENO
        if let path { descriptor = try Files.opened(path, O_RDONLY) }
        defer { if path != nil { close(descriptor) } }
        let name = path ?? "standard input"
        var bytes: [UInt8] = []
        while let bytesRead = try chunk(of: descriptor, named: name) {
            bytes += bytesRead
            guard bytes.count <= bytesMax else { throw ToolError("\(name) exceeds max size of \(bytesMax) bytes") }
        }
        return ImportedText.utf8(bytes)
    }

    /// Reads the next chunk, or returns nil at the end of the input.
    package static func chunk(of descriptor: Int32, named name: String) throws(ToolError) -> [UInt8]? {
        var bytesRead = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let count = read(descriptor, &bytesRead, bytesRead.count)
            if count >= 0 { return count == 0 ? nil : Array(bytesRead[..<count]) }
            if errno == EAGAIN {
                Descriptor.wait(on: descriptor, for: POLLIN)
            } else if errno != EINTR {
                throw ToolError("read \(name)", errno: errno)
            }
        }
    }
}
