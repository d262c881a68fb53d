import Raft
import TextFormats

/// Stores the record in the text file `addresses`, with one fact on each line.
extension AddressRecord {
    static let fileName = "addresses"
    /// The file in which release 0.7.0 recorded a group move.
    static let movedFileName = "moved"

    /// Returns nil if the directory has no such file.
    init?(disk: PosixDisk) throws {
        guard let lines = try Self.lines(of: Self.fileName, disk: disk) else { return nil }
        self.init(seeds: [:])
        for line in lines {
            switch (line.keyword, line.node, line.addresses.count) {
            case ("flag", let node?, 1): lastFlags[node] = line.addresses[0]
            case ("fallback", let node?, 1): fallbacks[node] = line.addresses[0]
            case ("moved", nil, 1): movedTo = line.addresses[0]
            case ("former", nil, 1): formerAddresses.insert(line.addresses[0])
            default: throw line.damage
            }
        }
    }

    var encoded: [UInt8] {
        let flags = lastFlags.map { "\($0.key.rawValue) flag \($0.value)\n" }
        let others = fallbacks.map { "\($0.key.rawValue) fallback \($0.value)\n" }
        let moved = movedTo.map { ["moved \($0)\n"] } ?? []
        return Array((flags + others + moved + formerAddresses.map { "former \($0)\n" }).sorted().joined().utf8)
    }

    /// Takes in the file `moved`, which has a line such as `2 at NEW` or `4 left FORMER…` for each peer whose address in
    /// the configuration must not be dialled.
    mutating func migrateMovedFile(disk: PosixDisk, address: PeerAddress?, configuration: Configuration) throws {
        guard let lines = try Self.lines(of: Self.movedFileName, disk: disk), !lines.isEmpty else { return }
        movedTo = address
        fallbacks = [:]
        for line in lines {
            switch (line.keyword, line.node, line.addresses.count) {
            case ("left", _?, 1...): formerAddresses.formUnion(line.addresses)
            case ("at", let node?, 1):
                lastFlags[node] = line.addresses[0]
                fallbacks[node] = line.addresses[0]
                if let recorded = configuration.address(of: node), recorded != line.addresses[0] {
                    formerAddresses.insert(recorded)
                }
            default: throw line.damage
            }
        }
    }

    /// A line of the form `[ID] KEYWORD ADDRESS…`.
    private struct Line {
        var node: NodeID?
        var keyword: Substring?
        var addresses: [PeerAddress] = []
        var damage: DataDirectory.Problem
    }

    private static func lines(of name: String, disk: PosixDisk) throws -> [Line]? {
        guard try disk.exists(name) else { return nil }
        let file = try disk.open(name, mode: .readOnly)
        defer { file.close() }
        let text = String(decoding: try file.read(atBytes: 0, count: 1 << 20), as: UTF8.self)
        return try text.split(whereSeparator: \.isNewline).map { text in
            let message = "\(disk.path)/\(name) is damaged: correct or remove the line '\(text.prefix(80))'"
            var line = Line(damage: DataDirectory.Problem(description: message))
            var words = text.split(separator: " ")[...]
            line.node = words.first.flatMap { UInt64($0) }.map { NodeID($0) }
            if line.node != nil { words.removeFirst() }
            line.keyword = words.popFirst()
            do { line.addresses = try words.map { try PeerAddress(parsing: String($0)) } } catch { throw line.damage }
            return line
        }
    }
}
