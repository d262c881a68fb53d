import ClusterTools
import Foundation
import JSON
import Posix
import TextFormats

/// A file that is open for import. Its content decides its kind and its text encoding.
///
/// The file belongs to the user, so it is never changed and no other files are left next to it.
package enum ImportFile {
    /// A database or a JSON export.
    case tables(any ImportSource)
    /// JSON Lines. `progress` returns the bytes that were read, and the file's size, which is 0 for a pipe.
    case lines(RecordReader, progress: () -> (done: Int, total: Int))

    /// The beginning that decides the kind. It holds the largest valid row.
    static let headBytes = 1 << 20
    private static let databaseMagic = Array("SQLite format 3\0".utf8)

    /// The magic bytes of gzip, zip, xz, zstd and bzip2.
    private static let compressionMagics: [[UInt8]] = [
        [0x1F, 0x8B], Array("PK\u{3}\u{4}".utf8), [0xFD, 0x37, 0x7A], [0x28, 0xB5, 0x2F, 0xFD], Array("BZh".utf8),
    ]

    /// - Parameter given: `-` reads standard input.
    /// - Parameter importCommand: The command that imports standard input into the same store, for advice.
    package static func open(_ given: String, importCommand: String = "mneme import -") throws(ToolError) -> ImportFile
    {
        let path = given == "-" ? "standard input" : given
        guard let file = given == "-" ? FileHandle.standardInput : FileHandle(forReadingAtPath: path) else {
            throw ToolError("cannot read \(path): \(String(cString: strerror(errno)))")
        }
        let bytes: [UInt8]
        let spool = RecordSpool()
        do {
            let head = try file.read(upToCount: headBytes) ?? Data()
            if head.dropFirst(257).starts(with: "ustar\0".utf8) { throw backupError(path, given, importCommand) }
            if Array(head.prefix(databaseMagic.count)) == databaseMagic {
                guard given != "-" else {
                    throw ToolError("a database cannot be read from standard input: give the path of its file")
                }
                return .tables(try DatabaseImportSource(path: path, header: Array(head)))
            }
            if beginsWithLines(Array(head)) { return try lines(of: file, after: Array(head), path: path) }
            bytes = try read(file, after: Array(head), path: path, spooling: spool)
        } catch let error as ToolError {
            throw error
        } catch {
            throw ToolError("cannot read \(path): \(error)")
        }
        if compressionMagics.contains(where: { bytes.starts(with: $0) }) {
            throw ToolError("\(path) is compressed: unpack it first. For an export of conversations, use `mneme mine`")
        }
        let text = ImportedText.utf8(bytes)
        if text.allSatisfy({ " \t\r\n".utf8.contains($0) }) {
            throw ToolError("\(path) is neither a database nor a JSON export: it is empty")
        }
        // An encrypted database looks like random bytes from the start, so it contains control characters.
        let isBinary = text.prefix(4_096).contains { $0 < 0x20 && ![0x09, 0x0A, 0x0C, 0x0D].contains($0) }
        if !isBinary, let line = firstInvalidLine(text) {
            throw ToolError("\(path) is not UTF-8 (line \(line)): save it as UTF-8 and import it again")
        }
        guard !isBinary else {
            throw ToolError(
                """
                \(path) is neither text nor an unencrypted database. If it is encrypted, export it on a machine that \
                has the passphrase (`ai-memory export > export.json`) and import that file
                """
            )
        }
        var source = try JSONImportSource(text, path: path)
        if spool.count > 0 { source.spool = spool }
        return .tables(source)
    }

    /// Whether a file has rows, and cannot be a valid export. That is one JSON value, and has the key `memories`.
    static func beginsWithLines(_ head: [UInt8]) -> Bool {
        guard !compressionMagics.contains(where: head.starts) else { return false }
        // Decoding repairs a character that the end of `head` has cut.
        let text = Array(String(decoding: ImportedText.utf8(head), as: UTF8.self).utf8)
        do {
            let value = try JSONValue.parse(text)
            return value["memories"] == nil
                && value.objectValue?.members.contains { WrittenText.trimmed($0.key).lowercased() == "content" } == true
        } catch {
            if error.kind == .unexpectedEnd, head.count == headBytes { return false }
            // The file is no valid export. Its text before the second row decides which errors describe it best.
            let start = Array(String(decoding: text, as: UTF8.self).lowercased().utf8).drop { $0 <= 0x20 }
            let first = start[..<(start.firstRange(of: "\n{".utf8)?.lowerBound ?? start.endIndex)]
            if start.first == UInt8(ascii: "[") || first.contains(0) { return false }
            let fields = first[..<(first.firstRange(of: #""content""#.utf8)?.lowerBound ?? first.endIndex)]
            if fields.contains(#""memories""#.utf8) { return false }
            return error.kind == .trailingCharacters
                ? start.first == UInt8(ascii: "{") : first.count < start.count && start.contains(#""content""#.utf8)
        }
    }

    private static func lines(of file: FileHandle, after head: [UInt8], path: String) throws(ToolError) -> ImportFile {
        var unread = Optional(head)
        let stream = ByteStream { () throws(ToolError) in
            do { return try unread.take() ?? file.read(upToCount: ByteStream.chunkBytes).map(Array.init) } catch {
                throw ToolError("cannot read \(path): \(error)")
            }
        }
        var status = stat()
        let size = fstat(file.fileDescriptor, &status) == 0 ? Int(status.st_size) : 0
        return .lines(try RecordReader(stream, path: path, isLines: true)) {
            (Int(lseek(file.fileDescriptor, 0, SEEK_CUR)), size)
        }
    }

    /// Reads the whole file. The records of a JSON object in UTF-8 go to the spool instead of the result.
    private static func read(
        _ file: FileHandle, after head: [UInt8], path: String, spooling spool: RecordSpool
    ) throws -> [UInt8] {
        guard head.first == UInt8(ascii: "{") else { return head + (try file.readToEnd() ?? Data()) }
        var splitter = ExportSplitter()
        var chunk = head
        while !chunk.isEmpty {
            for record in splitter.consume(chunk) { try spool.append(record, of: path) }
            chunk = Array(try file.read(upToCount: 1 << 20) ?? Data())
        }
        return splitter.rest
    }

    private static func backupError(_ name: String, _ path: String, _ importCommand: String) -> ToolError {
        let path = path.hasPrefix("-") && path != "-" ? "./" + path : path
        let restore = ["mneme", "restore", "--from", path, "--data-dir", "restored", "--standalone"].shellCommand
        return ToolError(
            """
            \(name) is a backup, not an export. To get memories back from it, run `\(restore)`, and start that copy with \
            `mneme serve --data-dir restored --port 9177`. Then \
            `mneme export --endpoints 127.0.0.1:9177 | \(importCommand)` adds its memories to this store
            """)
    }

    /// Returns the number of the first line that is not UTF-8, counted from 1, or nil if all lines are valid.
    private static func firstInvalidLine(_ text: [UInt8]) -> Int? {
        guard String(validating: text, as: UTF8.self) == nil else { return nil }
        let lines = text.split(separator: 0x0A, omittingEmptySubsequences: false)
        return (lines.firstIndex { String(validating: $0, as: UTF8.self) == nil } ?? 0) + 1
    }
}

extension DatabaseImportSource {
    /// A location from which SQLite can read the database without writing next to it.
    ///
    /// A database in WAL mode needs `-wal` and `-shm` files. If they cannot be created, as in a read-only directory,
    /// the database is opened as immutable, or from a temporary copy if its WAL file is not empty.
    struct Location {
        /// The URI to pass to `sqlite3_open_v2` with `SQLITE_OPEN_URI`.
        var address: String
        /// The directory of a temporary copy, which must be removed afterwards.
        var copy: String?

        init(_ path: String, query: String = "", copy: String? = nil) {
            // Only these three characters of a path have to be escaped in SQLite's URIs.
            let escaped = path.replacing(scalar: "%", with: "%25").replacing(scalar: "?", with: "%3f").replacing(
                scalar: "#", with: "%23")
            address = "file:\(escaped)\(query)"
            self.copy = copy
        }

        static func readOnly(_ path: String) throws(ToolError) -> Location {
            guard DatabaseImportSource.walBytes(path) > 0 else { return Location(path, query: "?immutable=1") }
            let directory = NSTemporaryDirectory() + "mneme-import-" + UUID().uuidString
            do {
                let manager = FileManager.default
                try manager.createDirectory(atPath: directory, withIntermediateDirectories: false)
                try manager.copyItem(atPath: path, toPath: directory + "/copy.db")
                try manager.copyItem(atPath: path + "-wal", toPath: directory + "/copy.db-wal")
            } catch {
                throw ToolError("cannot copy \(path) to \(directory) in order to read its WAL file: \(error)")
            }
            return Location(directory + "/copy.db", copy: directory)
        }
    }

    /// Returns the size of the database's WAL file, or 0 if there is none.
    static func walBytes(_ path: String) -> Int64 {
        var status = stat()
        return stat(path + "-wal", &status) == 0 ? Int64(status.st_size) : 0
    }
}
