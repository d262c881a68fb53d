/// The log position of the snapshot from which a generation (a subdirectory with one set of database files) was
/// installed. It is stored in a small file next to the database.
///
/// Raft needs it after a crash. A state that is ahead of the log is valid if a snapshot was installed and the log had
/// not been reset yet; otherwise the log was lost. It is not stored in the database, because all replicas must have
/// identical rows.
struct InstalledPosition: Hashable, Sendable {
    var index: UInt64 = 0
    var term: UInt64 = 0

    private static let name = "installed"

    /// Reads the generation's position. Index and term are zero if the generation was not installed from a snapshot.
    static func read(generationPath: String, files: any StoreFiles) throws(StoreError) -> InstalledPosition {
        let path = generationPath + "/" + name
        guard try files.exists(path) else { return InstalledPosition() }
        let expected = "an index and a term"
        let text = try ChecksummedLine.decode(try files.read(path, bytesMax: 128), path: path, expected: expected)
        let numbers = text.split(separator: " ").map { UInt64($0) }
        guard numbers.count == 2, let index = numbers[0], let term = numbers[1] else {
            throw StoreError(doing: "read \(path)", message: "does not contain \(expected)")
        }
        return InstalledPosition(index: index, term: term)
    }

    func write(generationPath: String, files: any StoreFiles) throws(StoreError) {
        let path = generationPath + "/" + Self.name
        let line = ChecksummedLine.encode("\(index) \(term)")
        try files.replace(path, with: line, directory: generationPath)
    }
}
