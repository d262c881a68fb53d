// The files that `mine` reads, whether they are named directly, or are in a folder or a ZIP archive.

import Foundation
import Import
import Posix
import StoreAccess
import TextFormats

/// A regular file that is open for reading, until the last reference to it ends.
final class OpenFile {
    let descriptor: Int32

    init(_ path: String) throws(ToolError) { descriptor = try Files.opened(path, O_RDONLY) }

    /// Copies a stream into an unlinked temporary file, because reading a ZIP archive needs random access.
    init(copying stream: ByteStream) throws(ToolError) {
        let directory = try TemporaryDirectory(prefix: "mneme")
        descriptor = try Files.opened(directory.path + "/input", O_RDWR | O_CREAT)
        try directory.remove()
        while let chunk = try stream.next() {
            if let code = Descriptor.write(chunk, to: descriptor) {
                throw ToolError("copy the input to \(Files.parent(directory.path))", errno: code)
            }
        }
    }

    deinit { close(descriptor) }

    var size: Int {
        var status = stat()
        return fstat(descriptor, &status) == 0 ? Int(status.st_size) : 0
    }

    func stream(named path: String) -> ByteStream {
        lseek(descriptor, 0, SEEK_SET)
        return ByteStream { () throws(ToolError) in try Input.chunk(of: self.descriptor, named: path) }
    }
}

/// One file of an export.
struct ExportFile {
    /// The path in messages. For a file in an archive, it continues the archive's path.
    let path: String
    /// The canonical path, with symbolic links resolved. It is empty for a pipe.
    let location: String
    /// When the file was last changed, if that is known.
    var time: Instant?
    /// Whether the user gave this file as an argument, and not a folder or archive that contains it.
    var isNamed = false
    /// See `IgnoredFiles`.
    var isIgnored = false
    let open: () throws(ToolError) -> ByteStream

    var name: String { Files.name(path) }
    var stem: String { name.lastIndex(of: ".").map { String(name[..<$0]) } ?? name }
    func hasExtension(_ extensions: String...) -> Bool { extensions.contains { name.lowercased().hasSuffix("." + $0) } }

    /// Returns the files at a path that the user gave. `-` is standard input.
    static func all(at path: String, marksIgnored: Bool = false) throws(ToolError) -> [ExportFile] {
        if Files.isDirectory(path) {
            var search = FolderSearch(ignored: marksIgnored ? IgnoredFiles() : nil)
            return try search.files(in: path.hasSuffix("/") ? String(path.dropLast()) : path)
        }
        let label = path == "-" ? "standard input" : path
        let regular = path == "-" ? nil : onDisk(path)
        let input = ByteStream { () throws(ToolError) in try Input.chunk(of: STDIN_FILENO, named: label) }
        let file =
            try regular == nil
            ? OpenFile(copying: path == "-" ? input : OpenFile(path).stream(named: path)) : OpenFile(path)
        let location = regular?.location ?? ""
        let head = try file.stream(named: label).next() ?? []
        if head.starts(with: [0x50, 0x4B, 3, 4]) || head.starts(with: [0x50, 0x4B, 5, 6]) {
            return try all(inArchive: file, path: label, location: location)
        }
        if head.starts(with: [0x1F, 0x8B]) { throw ToolError("\(label) is compressed with gzip: unpack it first") }
        // A regular file is closed now and reopened later, so that thousands of arguments do not exhaust descriptors.
        var named = regular ?? ExportFile(path: label, location: location) { file.stream(named: label) }
        named.isNamed = true
        return [named]
    }

    /// Returns the regular file at a path, or nil if there is none.
    static func onDisk(_ path: String) -> ExportFile? {
        guard let status = Files.status(path), status.st_mode & S_IFMT == S_IFREG else { return nil }
        let time = Instant(seconds: Int64(status.st_mtim.tv_sec))
        return ExportFile(path: path, location: Files.real(path) ?? path, time: time) { () throws(ToolError) in
            try OpenFile(path).stream(named: path)
        }
    }

    /// Returns the files in this file, which is a ZIP archive.
    func unpacked() throws(ToolError) -> [ExportFile] {
        let file = try Files.exists(path) ? OpenFile(path) : OpenFile(copying: open())
        return try Self.all(inArchive: file, path: path, location: location)
    }

    /// Whether a file of this name in a folder can be a note, or hold conversations.
    static func isReadable(name: String) -> Bool {
        ["md", "markdown", "json", "jsonl", "ndjson", "zip"].contains { name.lowercased().hasSuffix("." + $0) }
    }

    /// Whether a file or folder holds the data of a program, such as `.git`, `.obsidian` or macOS's `._` files.
    static func isHidden(_ name: some StringProtocol) -> Bool {
        (name.hasPrefix(".") && name != ".") || name == "__MACOSX" || name == "node_modules"
    }

    private struct FolderSearch {
        /// Nil if Git's rules do not matter.
        var ignored: IgnoredFiles?
        /// The folders read so far, so that a cycle of links ends.
        var visited = Set<String>()

        mutating func files(in folder: String, isIgnored: Bool = false) throws(ToolError) -> [ExportFile] {
            let location = Files.real(folder + "/") ?? folder
            guard visited.insert(location).inserted else { return [] }
            // Git's list for a folder covers neither the targets of links nor nested repositories.
            if !isIgnored, !visited.contains(Files.parent(location)) || Files.exists(location + "/.git") {
                try ignored?.add(below: location, isNamed: visited.count == 1)
            }
            let entries = try Files.names(in: folder + "/").filter { !isHidden($0) }.map { name throws(ToolError) in
                let isIgnored = isIgnored ? true : try ignored?.contains(name, in: location) == true
                return (path: folder + "/" + name, isIgnored: isIgnored)
            }
            var found = entries.compactMap { entry in
                var file = onDisk(entry.path)
                file?.isIgnored = entry.isIgnored
                return file
            }
            for entry in entries where Files.isDirectory(entry.path) {
                found += try files(in: entry.path, isIgnored: entry.isIgnored)
            }
            return found
        }
    }

    private static func all(inArchive file: OpenFile, path: String, location: String) throws(ToolError) -> [ExportFile]
    {
        let archive = ZipArchive(file, path: path)
        let entries = try archive.entries().filter { !$0.name.split(separator: "/").contains { isHidden($0) } }
        return entries.sorted { $0.name < $1.name }.map { entry in
            ExportFile(path: path + "/" + entry.name, location: location + "/" + entry.name) { () throws(ToolError) in
                try archive.open(entry)
            }
        }
    }
}

extension RecordReader {
    init(_ file: ExportFile) throws(ToolError) {
        try self.init(file.open(), path: file.path, isLines: file.hasExtension("jsonl", "ndjson"))
    }
}
