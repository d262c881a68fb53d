import Client
import ClusterTools
import Foundation
import Import
import MCPRelay
import PersonalNode
import Posix
import StoreAccess

/// The database that `--db FILE` names: a store in the directory `FILE.mneme`, with a node that starts and stops on
/// demand.
///
/// A v0.6.3 file is imported once and never written. If there is no file, a short text placeholder is created, so that
/// a copy of it cannot be mistaken for an empty database. `FILE.mneme/source` is written last during setup, so an
/// interrupted setup is repeated. `FILE.mneme/setup.lock` serializes setup and restore.
struct Database: Sendable {
    static let suffix = ".mneme"
    static let syncStateName = "mneme-sync.state"
    static let sideSuffixes = ["-wal", "-shm"]
    private static let placeholderMark = "Mneme keeps the memories of this database"
    private static let placeholder = """
        \(placeholderMark) in the directory beside it, whose name ends in \(suffix).
        Move or copy the two together. `ai-memory backup` writes a file that holds everything.

        """

    /// The path as the user gave it.
    let name: String
    /// The absolute path with symbolic links resolved, so that all names of a file lead to the same store.
    let path: String
    let settings: NodeSettings
    let personal: PersonalNode
    /// Whether the caller is an MCP session. Earlier sessions may have stored this database's memories in the personal
    /// node, the node that all of a user's agents share by default.
    var isForAgent = false

    init(_ name: String, settings: NodeSettings, personal: PersonalNode) throws(ToolError) {
        guard name != ":memory:" else {
            throw ToolError("in-memory databases are not supported; use --db \"$(mktemp -d)/a.db\"")
        }
        guard let parent = Files.real(Files.parent(name)) else {
            throw ToolError(
                "failed to open database \(name): its directory is missing; create it with: mkdir -p "
                    + Files.parent(name).shellWord)
        }
        guard Files.status(name).map({ $0.st_mode & S_IFMT == S_IFREG }) ?? !name.hasSuffix("/") else {
            throw ToolError(
                "failed to open database \(name): it is not a file; give a file name, such as --db ai-memory.db")
        }
        self.name = name
        self.settings = settings
        self.personal = personal
        path = Files.real(name) ?? parent + "/" + Files.name(name)
    }

    var directory: PersonalDirectory { PersonalDirectory(path: path + Self.suffix) }
    var sourcePath: String { directory.path + "/source" }
    /// Restored data that has not been moved into place yet.
    var nextDataPath: String { directory.path + "/data.next" }
    /// A marker file meaning that the memories are in the personal node, where `mneme mcp --db` or an earlier release
    /// put them.
    var sharedMarkPath: String { directory.path + "/personal" }
    var ownNode: PersonalNode { personal.sibling(in: directory) }
    var node: PersonalNode { Files.exists(sharedMarkPath) ? personal : ownNode }

    /// Whether the memories are in a Mneme store rather than in the file itself.
    var isStore: Bool { Files.exists(sourcePath) || isPlaceholder }

    var isPlaceholder: Bool { beginning.starts(with: Self.placeholderMark.utf8) }
    private var beginning: [UInt8] {
        let descriptor = Foundation.open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return [] }
        defer { close(descriptor) }
        // An unreadable file is not a placeholder, and the import reports the error.
        return (try? Input.chunk(of: descriptor, named: path)) ?? []
    }

    func open(_ options: ClientOptions) async throws -> StoreClient {
        try await prepare(options)
        return try await StoreClient(starting: node, options: options)
    }

    /// Sets up the store if necessary. The common case, a store that is ready, takes no lock.
    func prepare(_ options: ClientOptions) async throws {
        try checkOwner()
        let isReady = Source(at: sourcePath)?.stamp == stamp && NodeSettings(in: directory) == settings
        if isReady, !Files.exists(nextDataPath) { return }
        if !Files.exists(directory.path) { try await followRename() }
        if !Files.exists(directory.path), isPlaceholder { throw orphanedPlaceholder }
        let lock = try await lock()
        defer { close(lock) }
        try finishRestore()
        if let other = try renamedStore() { try await replace(by: other) }
        if NodeSettings(in: directory) != settings {
            try settings.write(into: directory)
            if try await !ownNode.isServer { try await ownNode.stop(until: .now + StoreClient.startTimeout) }
        }
        if let source = Source(at: sourcePath), !parts.isEmpty, Files.exists(path) { return try compare(with: source) }
        let wasSetUp = Files.exists(sourcePath)
        if wasSetUp {
            // Scripts reset their database by removing or truncating the file.
            let aside = try await setAside(as: "removed")
            Console.error(
                """
                note: \(name) was removed or emptied, so it starts empty; the previous memories are in --db \
                \(aside.shellWord)
                """
            )
        }
        if !wasSetUp, parts.isEmpty, isForAgent, personal.directory.mayHoldDatabases {
            try Files.write("", to: sharedMarkPath)
            Console.error("note: the memories of \(name) are kept in \(personal.directory.path), as before")
        }
        try await setUp(options)
    }

    /// Takes the setup lock. The caller closes the returned descriptor.
    func lock() async throws -> Int32 {
        do { try directory.prepare() } catch {
            throw ToolError(
                "failed to open database \(name): \(error); its directory must be writable")
        }
        let lock = try await Files.lock(directory.path + "/setup.lock")
        // The default database is in the working directory, which is often a git repository.
        if !Files.exists(directory.path + "/.gitignore") { try Files.write("*\n", to: directory.path + "/.gitignore") }
        return lock
    }

    func checkOwner() throws(ToolError) {
        guard let owner = Files.status(directory.path)?.st_uid, owner != geteuid() else { return }
        throw ToolError(
            "\(directory.path) belongs to user \(owner); run this as that user: sudo -u '#\(owner)' ai-memory …")
    }

    private var orphanedPlaceholder: ToolError {
        ToolError(
            """
            \(name) was copied or moved without its memories, which are in a directory beside the original: move that \
            directory to \(directory.path), or use `ai-memory backup` and `restore`. To start empty: rm \
            \(name.shellWord)
            """
        )
    }

    private func setUp(_ options: ClientOptions) async throws {
        if (Files.status(path)?.st_size ?? 0) == 0 {
            try writePlaceholder()
        } else if isPlaceholder {
            // An earlier setup was interrupted after it wrote the placeholder.
        } else if !beginning.starts(with: "SQLite format 3\0".utf8) {
            if !Files.exists(directory.path + "/data") { try Files.remove(directory.path) }
            throw ToolError(
                """
                failed to open database \(name): file is not a database, or cannot be read. If it is encrypted, export \
                it with a program that has the passphrase, and pass the export to `ai-memory import`
                """
            )
        } else if try await LegacyImport.wasImported(path, into: personal) {
            try Files.write("", to: sharedMarkPath)
            Console.error(
                "note: \(name) was imported into \(personal.directory.path) before, and is still served from there")
        } else {
            let count = try await Self.load(path, into: ownNode, options)
            Console.error(
                """
                note: imported \(count) memories from \(name) into \(directory.path); the file is unchanged and will \
                not receive new memories
                """
            )
        }
        try recordSource()
    }

    /// Writes the placeholder. An existing empty file keeps its permissions.
    func writePlaceholder() throws(ToolError) {
        guard Files.status(path)?.st_size == 0 else { return try Files.write(Self.placeholder, to: path) }
        try Files.append(Self.placeholder, to: path)
    }

    /// Imports a database file and warns about rows that were not imported.
    /// - Returns: the number of memories.
    static func load(_ file: String, into node: PersonalNode, _ options: ClientOptions) async throws -> Int {
        let store = try await StoreClient(starting: node, options: options)
        var importer = Importer(store.endpoints, options: store.options)
        importer.restores = true
        let report = try await importer.run(path: file) { _, _, _ in }
        for line in report.notes { Console.error("note: \(line)") }
        for line in report.errors + report.leftOut { Console.error("warning: not imported: \(line)") }
        return report.memories
    }
}

// MARK: Detecting changes to the source file

extension Database {
    /// The record in `FILE.mneme/source` of the database file as it was last seen. The stamp holds the inode, size and
    /// modification time, and the digest is a hash of the content.
    private struct Source {
        var stamp: String
        var digest: String

        init?(at path: String) {
            let text = String(decoding: FileManager.default.contents(atPath: path) ?? Data(), as: UTF8.self)
            let lines = text.split(separator: "\n").map(String.init)
            guard lines.count == 2 else { return nil }
            stamp = lines[0]
            digest = lines[1]
        }
    }

    /// The non-empty files of a database. The newest rows of a v0.6.3 database are in its write-ahead log.
    private static func partsOf(_ file: String) -> [String] {
        [file, file + "-wal"].filter { (Files.status($0)?.st_size ?? 0) > 0 }
    }

    private var parts: [String] { Self.partsOf(path) }
    private var stamp: String { Self.stampOf(path) }

    private static func stampOf(_ file: String) -> String {
        partsOf(file).compactMap(Files.status).map {
            "\($0.st_ino) \($0.st_size) \($0.st_mtim.tv_sec).\($0.st_mtim.tv_nsec)"
        }
        .joined(separator: " ")
    }

    func recordSource() throws(ToolError) {
        try Files.write("\(stamp)\n\(try Files.digest(of: parts))\n", to: sourcePath)
    }

    private func compare(with source: Source) throws(ToolError) {
        guard source.stamp != stamp else { return }
        // A copy of the whole directory has different timestamps but the same content.
        let digest = try Files.digest(of: parts)
        if isPlaceholder {
            // All placeholders are identical, so a restored one cannot be distinguished from one copied with its
            // directory.
            Console.error(
                "note: \(name) was copied or overwritten, but holds no memories: they are those in \(directory.path). "
                    + "To go back to an earlier state, use `ai-memory backup` and `restore`")
        }
        if isPlaceholder || digest == source.digest { return try recordSource() }
        let file = name.shellWord
        let command = "ai-memory --db \(name.shellWord)"
        Console.error(
            """
            warning: another program has changed \(name), and its changes are not in the store.
              to add them:           \(command) sync \(file)
              to use the file alone: \(command) restore --from \(file) --skip-verify
            """)
    }

    /// Finds the store of a file that was renamed to this name within its directory, if the store still has the old
    /// name.
    private func renamedStore() throws(ToolError) -> PersonalDirectory? {
        let parent = Files.parent(path)
        let stamp = self.stamp
        guard !stamp.isEmpty, Source(at: sourcePath)?.stamp != stamp, access(parent, R_OK) == 0 else { return nil }
        for entry in try Files.names(in: parent) where entry.hasSuffix(Self.suffix) {
            let other = parent + "/" + entry
            guard !Files.exists(String(other.dropLast(Self.suffix.count))),
                Source(at: other + "/source")?.stamp == stamp
            else { continue }
            return PersonalDirectory(path: other)
        }
        return nil
    }

    /// Finds this store's file if it was renamed within its directory and has not been opened under the new name.
    func renamedFile() throws(ToolError) -> String? {
        let parent = Files.parent(path)
        guard let source = Source(at: sourcePath), access(parent, R_OK) == 0 else { return nil }
        for entry in try Files.names(in: parent) {
            let file = parent + "/" + entry
            guard Self.stampOf(file) == source.stamp, Files.real(file) == file else { continue }
            if !Files.exists(file + Self.suffix) { return file }
        }
        return nil
    }

    /// Renames the store to match a file that was renamed within its directory.
    private func followRename() async throws {
        guard let other = try renamedStore() else { return }
        try await personal.sibling(in: other).stop(until: .now + StoreClient.startTimeout)
        // A concurrent command may already have done this.
        if rename(other.path, directory.path) != 0, !Files.exists(directory.path) {
            throw ToolError("move \(other.path) to \(directory.path)", errno: errno)
        }
    }
}
