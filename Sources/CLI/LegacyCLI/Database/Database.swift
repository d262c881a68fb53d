import Client
import ClusterTools
import Foundation
import Import
import MCPRelay
import PersonalNode
import Posix

/// What `--db FILE` stands for: a store of its own in the directory `FILE.mneme`, with a node that starts and ends by
/// itself.
///
/// A file of v0.6.3 is imported once and never written. Where there is no file, a plate is put in its place: a few lines
/// of text, so that a copy of it cannot pass for an empty database. `FILE.mneme/source` is written last when a store is
/// set up, so a setup that was cut off is repeated. Setting up and restoring take turns by `FILE.mneme/setup.lock`.
struct Database: Sendable {
    static let suffix = ".mneme"
    static let syncStateName = "mneme-sync.state"
    static let sideSuffixes = ["-wal", "-shm"]
    private static let plateMark = "Mneme keeps the memories of this database"
    private static let plate = """
        \(plateMark) in the directory beside it, whose name ends in \(suffix).
        Move or copy the two together. `ai-memory backup` writes a file that holds everything.

        """

    /// As the user wrote it.
    let name: String
    /// Absolute and without links, so that all names of a file lead to one store.
    let path: String
    let settings: NodeSettings
    let personal: PersonalNode
    /// An agent asks, whose earlier sessions may have stored in the person's own node.
    var isForAgent = false

    init(_ name: String, settings: NodeSettings, personal: PersonalNode) throws(ToolError) {
        guard name != ":memory:" else {
            throw ToolError("there is no database in memory; use --db \"$(mktemp -d)/a.db\"")
        }
        guard let parent = Files.real(Files.parent(name)) else {
            throw ToolError(
                "failed to open database \(name): its directory is missing; make it with: mkdir -p "
                    + Files.quoted(Files.parent(name)))
        }
        guard Files.status(name).map({ $0.st_mode & S_IFMT == S_IFREG }) ?? !name.hasSuffix("/") else {
            throw ToolError("failed to open database \(name): it is no file; name one, as in --db ai-memory.db")
        }
        self.name = name
        self.settings = settings
        self.personal = personal
        path = Files.real(name) ?? parent + "/" + Files.name(name)
    }

    var directory: PersonalDirectory { PersonalDirectory(path: path + Self.suffix) }
    var sourcePath: String { directory.path + "/source" }
    /// Data that a restore has made ready, and has yet to put in place.
    var nextDataPath: String { directory.path + "/data.next" }
    /// The memories are in the person's own node, where `mneme mcp --db` or an earlier build has put them.
    var sharedMarkPath: String { directory.path + "/personal" }
    var ownNode: PersonalNode { personal.sibling(in: directory) }
    var node: PersonalNode { Files.exists(sharedMarkPath) ? personal : ownNode }

    /// Whether the memories are in a store of ours, and not in the file.
    var isStore: Bool { Files.exists(sourcePath) || isPlate }

    var isPlate: Bool { beginning.starts(with: Self.plateMark.utf8) }
    private var beginning: [UInt8] {
        let descriptor = Foundation.open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return [] }
        defer { close(descriptor) }
        // A file that cannot be read is no plate, and its import says why.
        return (try? Input.piece(of: descriptor, named: path)) ?? []
    }

    func open(_ options: ClientOptions) async throws -> StoreLink {
        try await prepare(options)
        return try await StoreLink(starting: node, options: options)
    }

    /// Sets the store up, unless it is ready. That is the usual case, and takes no lock.
    func prepare(_ options: ClientOptions) async throws {
        try checkOwner()
        let isReady = Source(at: sourcePath)?.stamp == stamp && NodeSettings(in: directory) == settings
        if isReady, !Files.exists(nextDataPath) { return }
        if !Files.exists(directory.path) { try await followRename() }
        if !Files.exists(directory.path), isPlate { throw lonePlate }
        let lock = try await lock()
        defer { close(lock) }
        try finishRestore()
        if let other = try renamedStore() { try await replace(by: other) }
        if NodeSettings(in: directory) != settings {
            try settings.write(into: directory)
            if try await !ownNode.isServer { try await ownNode.stop(until: .now + StoreLink.startTime) }
        }
        if let source = Source(at: sourcePath), !parts.isEmpty, Files.exists(path) { return try compare(with: source) }
        let wasSetUp = Files.exists(sourcePath)
        if wasSetUp {
            // Removing or truncating the file is how a script empties its database.
            let aside = try await setAside(as: "removed")
            Console.error(
                "note: \(name) was removed or emptied, so it begins anew; what it held is under --db \(Files.quoted(aside))"
            )
        }
        if !wasSetUp, parts.isEmpty, isForAgent, personal.directory.mayHoldDatabases {
            try Files.write("", to: sharedMarkPath)
            Console.error("note: the memories of \(name) are kept in \(personal.directory.path), as before")
        }
        try await setUp(options)
    }

    /// The caller closes the descriptor.
    func lock() async throws -> Int32 {
        do { try directory.prepare() } catch {
            throw ToolError(
                "failed to open database \(name): \(error); its directory must be one that you can write to")
        }
        let lock = try await Files.lock(directory.path + "/setup.lock")
        // The default database lies in the working directory, which is often a repository.
        if !Files.exists(directory.path + "/.gitignore") { try Files.write("*\n", to: directory.path + "/.gitignore") }
        return lock
    }

    func checkOwner() throws(ToolError) {
        guard let owner = Files.status(directory.path)?.st_uid, owner != geteuid() else { return }
        throw ToolError(
            "\(directory.path) belongs to user \(owner); run this as that user: sudo -u '#\(owner)' ai-memory …")
    }

    private var lonePlate: ToolError {
        ToolError(
            "\(name) was copied or moved without its memories, which are in a directory beside the original: bring that "
                + "to \(directory.path), or use `ai-memory backup` and `restore`. To begin empty: rm \(Files.quoted(name))"
        )
    }

    private func setUp(_ options: ClientOptions) async throws {
        if (Files.status(path)?.st_size ?? 0) == 0 {
            try writePlate()
        } else if isPlate {
            // A setup was cut off behind the plate.
        } else if !beginning.starts(with: "SQLite format 3\0".utf8) {
            if !Files.exists(directory.path + "/data") { try Files.remove(directory.path) }
            throw ToolError(
                "failed to open database \(name): file is not a database, or cannot be read. If it is encrypted, export "
                    + "it where its passphrase is known, and give the export to `ai-memory import`")
        } else if try await FormerImport.wasImported(path, into: personal) {
            try Files.write("", to: sharedMarkPath)
            Console.error("note: \(name) was imported into \(personal.directory.path) before, and goes on there")
        } else {
            let count = try await Self.load(path, into: ownNode, options)
            Console.error(
                "note: imported \(count) memories from \(name) into \(directory.path); the file is left as it was, and "
                    + "gets no new memories")
        }
        try noteSource()
    }

    /// An empty file that is there keeps its permissions.
    func writePlate() throws(ToolError) {
        guard Files.status(path)?.st_size == 0 else { return try Files.write(Self.plate, to: path) }
        try Files.append(Self.plate, to: path)
    }

    /// Imports a database file, and says what of it was not taken.
    /// - Returns: the number of memories.
    static func load(_ file: String, into node: PersonalNode, _ options: ClientOptions) async throws -> Int {
        let store = try await StoreLink(starting: node, options: options)
        let report = try await Importer(store.endpoints, options: store.options).run(path: file) { _, _, _ in }
        for line in report.errors + report.leftOut { Console.error("warning: not taken over: \(line)") }
        return report.memories
    }
}

// MARK: The file as it was when the store was made

extension Database {
    private struct Source {
        var stamp: String
        var digest: String

        init?(at path: String) {
            let text = String(decoding: FileManager.default.contents(atPath: path) ?? Data(), as: UTF8.self)
            let lines = text.split(separator: "\n").map(String.init)
            guard lines.count == 2 else { return nil }
            (stamp, digest) = (lines[0], lines[1])
        }
    }

    /// The newest rows of a file of v0.6.3 lie in its write-ahead file.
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

    func noteSource() throws(ToolError) {
        try Files.write("\(stamp)\n\(try Files.digest(of: parts))\n", to: sourcePath)
    }

    private func compare(with source: Source) throws(ToolError) {
        guard source.stamp != stamp else { return }
        // A copy of the whole directory has other times and the same bytes.
        let digest = try Files.digest(of: parts)
        if isPlate {
            // All plates are alike, so one that was put back cannot be told from one that came with its directory.
            Console.error(
                "note: \(name) was copied or overwritten, but holds no memories: they are those in \(directory.path). "
                    + "To go back to an earlier state, use `ai-memory backup` and `restore`")
        }
        if isPlate || digest == source.digest { return try noteSource() }
        let file = Files.quoted(name)
        let command = "ai-memory --db \(Files.quoted(name))"
        Console.error(
            """
            warning: another program has changed \(name), and its changes are not in the store.
              to add them:           \(command) sync \(file)
              to use the file alone: \(command) restore --from \(file) --skip-verify
            """)
    }

    /// The store of a file that has got this name in its directory, if the store has yet to follow.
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

    /// The file of this store, if it has got another name in its directory and has not been opened by that name.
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

    /// Takes along the store of a file that got another name in its directory.
    private func followRename() async throws {
        guard let other = try renamedStore() else { return }
        try await personal.sibling(in: other).stop(until: .now + StoreLink.startTime)
        // Another command may have done the same meanwhile.
        if rename(other.path, directory.path) != 0, !Files.exists(directory.path) {
            throw ToolError("move \(other.path) to \(directory.path)", errno: errno)
        }
    }
}
