/// The directory layout of a store. The file `CURRENT` names the active generation, which is a subdirectory that holds
/// the database files. A generation is only replaced as a whole, by renaming a new `CURRENT` into place.
///
/// Cleanup after a crash never removes the generation that `CURRENT` names. If `CURRENT` is missing, the store does not
/// guess a generation.
struct StoreDirectory: Sendable {
    let path: String
    let files: any StoreFiles
    let growth: DatabaseGrowth

    private static let currentName = "CURRENT"
    private static let generationPrefix = "generation-"
    private static let incomingPrefix = "incoming-"
    private static let outgoingPrefix = "outgoing-"
    static let databaseName = "state.db"

    init(path: String, files: any StoreFiles) throws(StoreError) {
        self.path = path
        self.files = files
        self.growth = DatabaseGrowth(files: files)
        try files.makeDirectory(path)
        // Sync the parent. Otherwise a power loss could drop the new directory, including all synced files in it.
        try files.syncDirectory(StoreDirectory.parent(of: path))
        // The previous process may have renamed `CURRENT` without a sync. A power loss would then undo the rename,
        // after this process has removed the generation that it replaced.
        try files.syncDirectory(path)
    }

    /// Returns the parent directory of `path`, or an empty string if that is the working directory.
    static func parent(of path: String) -> String {
        var bytes = Array(path.utf8)
        while bytes.count > 1, bytes.last == UInt8(ascii: "/") { bytes.removeLast() }
        guard let slash = bytes.lastIndex(of: UInt8(ascii: "/")) else { return "" }
        return slash == 0 ? "/" : String(decoding: bytes[..<slash], as: UTF8.self)
    }

    private var currentPath: String { path + "/" + StoreDirectory.currentName }

    func generationPath(_ number: UInt64) -> String { path + "/" + StoreDirectory.generationPrefix + String(number) }

    func databasePath(_ number: UInt64) -> String { generationPath(number) + "/" + StoreDirectory.databaseName }

    func incomingName(_ identifier: UInt64) -> String { StoreDirectory.incomingPrefix + String(identifier) }
    func incomingPath(_ identifier: UInt64) -> String { path + "/" + incomingName(identifier) }
    func isIncomingName(_ name: String) -> Bool { name.hasPrefix(StoreDirectory.incomingPrefix) }
    var incomingStateSuffix: String { ".state" }

    /// Returns the snapshot identifier in the name of a state file, or nil if `name` is not a state file.
    func incomingIdentifier(ofStateFile name: String) -> UInt64? {
        guard isIncomingName(name), name.hasSuffix(incomingStateSuffix) else { return nil }
        return UInt64(name.dropFirst(StoreDirectory.incomingPrefix.count).dropLast(incomingStateSuffix.count))
    }

    func outgoingPath(index: UInt64, attempt: UInt64) -> String {
        path + "/" + StoreDirectory.outgoingPrefix + "\(index)-\(attempt)"
    }

    /// Returns the log index in the name of an outgoing snapshot, or nil for any other name.
    func outgoingIndex(of name: String) -> UInt64? {
        guard name.hasPrefix(StoreDirectory.outgoingPrefix) else { return nil }
        return UInt64(name.dropFirst(StoreDirectory.outgoingPrefix.count).prefix { $0 != "-" })
    }

    /// Returns the number of the active generation, or nil if there is no `CURRENT` file.
    func current() throws(StoreError) -> UInt64? {
        guard try files.exists(currentPath) else { return nil }
        let expected = "a generation number"
        let text = try ChecksummedLine.decode(
            try files.read(currentPath, bytesMax: 64), path: currentPath, expected: expected)
        guard let number = UInt64(text) else {
            throw StoreError(doing: "read \(currentPath)", message: "does not contain \(expected)")
        }
        guard try files.exists(databasePath(number)) else {
            throw StoreError(
                doing: "read \(currentPath)", message: "it refers to \(databasePath(number)), which does not exist")
        }
        return number
    }

    /// Atomically makes a generation the active one. This is the commit point of a snapshot install.
    func setCurrent(_ number: UInt64) throws(StoreError) {
        try files.replace(currentPath, with: ChecksummedLine.encode("\(number)"), directory: path)
    }

    func generations() throws(StoreError) -> [UInt64] {
        try files.names(in: path).compactMap { name in
            guard name.hasPrefix(StoreDirectory.generationPrefix) else { return nil }
            return UInt64(name.dropFirst(StoreDirectory.generationPrefix.count))
        }
    }

    /// Creates an empty directory for a generation, removing anything that a crashed attempt left under the same
    /// number.
    func makeGeneration(_ number: UInt64) throws(StoreError) {
        try files.removeDirectory(generationPath(number))
        try files.makeDirectory(generationPath(number))
        try files.syncDirectory(path)
    }

    /// Removes the leftovers of a crash: inactive generations and unfinished outgoing snapshots. Incoming snapshots are
    /// handled by `removeStaleIncoming`.
    func removeLeftovers(keeping current: UInt64) throws(StoreError) {
        for number in try generations() where number != current {
            try files.removeDirectory(generationPath(number))
        }
        for name in try files.names(in: path)
        where name.hasPrefix(StoreDirectory.outgoingPrefix) || name == StoreDirectory.currentName + ".tmp" {
            try files.remove(path + "/" + name)
        }
    }

    /// Whether `candidate` is the path of an incoming or outgoing snapshot in this directory.
    func isSnapshotPath(_ candidate: String) -> Bool {
        candidate.hasPrefix(path + "/" + StoreDirectory.incomingPrefix)
            || candidate.hasPrefix(path + "/" + StoreDirectory.outgoingPrefix)
    }
}

/// An open generation. Its files are deleted once it has been replaced and its last connection has closed.
final class Generation: @unchecked Sendable {
    // Sendable: `number` and `directory` are immutable. `isReplaced` is written once, by the apply queue before it
    // drops its reference, and is read only in deinit, after every reference has been dropped.
    let number: UInt64
    let directory: StoreDirectory
    private var isReplaced = false

    init(number: UInt64, directory: StoreDirectory) {
        self.number = number
        self.directory = directory
    }

    var databasePath: String { directory.databasePath(number) }

    func markReplaced() { isReplaced = true }

    deinit {
        guard isReplaced else { return }
        do {
            try directory.removeGeneration(number)
        } catch {
            // A failure only wastes disk space. The next open removes the directory.
        }
    }
}

extension StoreDirectory {
    fileprivate func removeGeneration(_ number: UInt64) throws(StoreError) {
        // The first attempt fails if a vector index file that was being saved appears meanwhile.
        do { try files.removeDirectory(generationPath(number)) } catch {
            try files.removeDirectory(generationPath(number))
        }
    }
}
