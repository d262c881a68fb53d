import Foundation
import JSON

/// The readable places outside a subtree that may hold data of the same person.
///
/// A name is similar if some of its parts in a row spell the subtree's root, apart from case, Unicode form and percent
/// escapes. Each place is cut after those parts, so that erasing its subtree erases nobody else's data.
extension StoreReader {
    /// The adapters' default roots. Programs put a user's bare id somewhere below those.
    private static let adapterRoots = [
        ["anthropic", "memory"], ["crewai"], ["langgraph", "checkpoints"], ["langgraph", "store"], ["openai_agents"],
        ["pydantic_ai", "conversations"], ["pydantic_ai", "memory"],
    ]

    /// Returns the namespaces with a similar name that still have a text, in order.
    public func namespaces(resembling root: String) throws(StoreError) -> [String] {
        var found = Set<[UInt8]>()
        let wanted = Self.folded(root)
        let own = NamespaceSet(subtree: root)
        try database.scan(
            """
            SELECT namespace FROM memories UNION SELECT namespace FROM archive UNION SELECT namespace FROM pending
            UNION SELECT namespace FROM changes WHERE title IS NOT NULL AND namespace IS NOT NULL
            """, []
        ) { row in
            let namespace = row.text(0)
            let parts = namespace.unicodeScalars.split(separator: "/").map(String.init)
            if own?.contains(namespace) == false, canRead(namespace), let start = Self.start(of: parts, through: wanted)
            {
                found.insert(Array(start.joined(separator: "/").utf8))
            }
            return true
        }
        return found.sorted { $0.lexicographicallyPrecedes($1) }.map { String(decoding: $0, as: UTF8.self) }
    }

    /// Returns the spaces of records with a similar name, and the adapters' spaces that have the root's last part.
    public func spaces(resembling root: String) throws(StoreError) -> [RecordSpace] {
        let wanted = Self.folded(root)
        let own = NamespaceSet(subtree: root)
        let person = Self.person(of: root)
        var found: [RecordSpace] = []
        try database.scan("SELECT path FROM record_spaces ORDER BY path", []) { row in
            let space = RecordSpace(path: row.blob(0))
            let labels = space.labels.map { Self.comparable($0, with: wanted) }
            guard let first = labels.first, first != root, own?.contains(space.namespace) == false else { return true }
            guard canRead(space.namespace) else { return true }
            // A root is shared by all users, even if one of them has its name.
            let shared = Self.adapterRoots.filter { $0[0] == first }.map { labels.starts(with: $0) ? $0.count : 1 }
                .max()
            let rest = Array(labels.dropFirst(shared ?? 0))
            var match = Self.start(of: rest, through: wanted)
            if match == nil, shared != nil { match = Self.start(of: rest, through: person) }
            let start = match.map { space.labels.prefix((shared ?? 0) + $0.count) }
            if let similar = start.map({ RecordSpace($0) }), found.last != similar { found.append(similar) }
            return true
        }
        return found
    }

    /// Counts the spaces with a prefix and their records, including those that have expired but are still stored.
    public func size(ofSpacesBelow prefix: RecordSpace) throws(StoreError) -> (spaces: Int, records: Int) {
        let sql = "SELECT count(*), total(count) FROM record_spaces WHERE path >= ?1 AND path < ?2"
        let size = try database.row(sql, [.blob(prefix.path), .blob(prefix.path + [0xFF])]) {
            (Int($0.int64(0)), Int($0.int64(1)))
        }
        return size ?? (0, 0)
    }

    /// Returns the scopes of Pydantic AI's conversations that spell the root or its last part, with the adapter's root.
    /// All scopes share their spaces, so the scope is only in the keys of one space, which begin with it as JSON.
    public func conversationScopes(resembling root: String) throws(StoreError) -> [(root: RecordSpace, scope: String)] {
        let spellings = [Self.folded(root), Self.person(of: root)]
        let own = NamespaceSet(subtree: root)
        let suffix = [0] + RecordSpace(["scopes"]).path
        var found: [(root: RecordSpace, scope: String)] = []
        var previous: [[UInt8]] = []
        try database.scan(
            """
            SELECT s.path, r.key FROM record_spaces s CROSS JOIN records r ON r.space = s.id
            WHERE substr(s.path, -?2) = ?1 ORDER BY 1, 2
            """, [.blob(suffix), .count(suffix.count)]
        ) { row in
            let path = row.blob(0)
            let quoted = Self.quotedStart(of: row.blob(1))
            guard [path, quoted] != previous, canRead(RecordSpace(path: path).namespace) else { return true }
            previous = [path, quoted]
            let space = RecordSpace(RecordSpace(path: path).labels.dropLast())
            guard own?.contains(space.namespace) == false, let scope = Self.text(ofJSON: quoted) else { return true }
            let spelling = Self.folded(Self.comparable(scope, with: spellings[0]))
            if spellings.contains(spelling) { found.append((space, scope)) }
            return true
        }
        return found
    }

    /// Returns the spaces in which the adapters' default roots have exactly the user of `users/ID`.
    public func adapterSpaces(ofUserAt root: String) throws(StoreError) -> [RecordSpace] {
        guard let user = Self.userID(of: root) else { return [] }
        let label = user.hasPrefix("~") ? "~" + user : user
        var spaces = [
            RecordSpace(["anthropic", "memory", label]), RecordSpace(["langgraph", "store", "users", user]),
        ]
        // LangGraph's items without a root have the id unescaped. With a `%`, it is another user's escaped id.
        if !root.hasSameBytes(as: "users/" + user), !user.utf8.contains(UInt8(ascii: "%")) {
            spaces.append(RecordSpace(["users", user]))
        }
        var found: [RecordSpace] = []
        for space in spaces where canRead(space.namespace) {
            if try size(ofSpacesBelow: space).records > 0 { found.append(space) }
        }
        return found
    }

    /// Returns the adapters' roots that may have the user of `users/ID`, but that cannot be read.
    ///
    /// It includes the empty ones, because the reader must not learn which are in use.
    public func unreadableAdapterRoots(ofUserAt root: String) -> [String] {
        guard Self.userID(of: root) != nil else { return [] }
        let roots = [["anthropic", "memory"], Self.threadRoot, ["langgraph", "store"]]
        return roots.map { RecordSpace($0).namespace }.filter { !canRead($0) }
    }

    /// Returns LangGraph's threads with a checkpoint whose `user_id` spells the root or its last part.
    ///
    /// Only below the default root is a space known to be a thread. Elsewhere any writer could make its parent
    /// look like one.
    /// - Returns: also whether every checkpoint of the thread has exactly the user of `users/ID`.
    public func threads(resembling root: String) throws(StoreError) -> [(space: RecordSpace, isOnlyHers: Bool)] {
        let start = Array(#"{"user_id":"#.utf8)
        let own = NamespaceSet(subtree: root)
        var users: [RecordSpace: Set<[UInt8]>] = [:]
        var withoutUser = Set<RecordSpace>()
        try database.scan(
            """
            SELECT s.path, substr(v.value, 1, ?2) = ?1, substr(v.value, ?2 + 1, 4096) FROM record_spaces s
            CROSS JOIN records r ON r.space = s.id AND r.key >= CAST('c/' AS BLOB) AND r.key < CAST('c0' AS BLOB)
            CROSS JOIN record_values v ON v.version = r.version
            """, [.blob(start), .count(start.count)]
        ) { row in
            let space = RecordSpace(path: row.blob(0))
            guard canRead(space.namespace), own?.contains(space.namespace) == false else { return true }
            let isThread = space.labels.count == 4 && space.labels.starts(with: Self.threadRoot)
            let thread = isThread ? RecordSpace(space.labels.dropLast()) : space
            if row.int64(1) == 1 {
                users[thread, default: []].insert(Self.quotedStart(of: row.blob(2)))
            } else {
                withoutUser.insert(thread)
            }
            return true
        }
        let spellings = [Self.folded(root), Self.person(of: root)]
        let user = Self.userID(of: root)
        return users.sorted { $0.key.path.lexicographicallyPrecedes($1.key.path) }.compactMap { space, quoted in
            let ids = quoted.compactMap(Self.text(ofJSON:))
            let isHers = ids.map { $0.hasSameBytes(as: user ?? "") }
            guard
                isHers.contains(true)
                    || ids.contains(where: { spellings.contains(Self.folded(Self.comparable($0, with: spellings[0]))) })
            else { return nil }
            let isThread = space.labels.count == 3 && space.labels.starts(with: Self.threadRoot)
            let isOnlyHers = isThread && user != nil && quoted.count == 1 && isHers == [true]
            return (space, isOnlyHers && !withoutUser.contains(space))
        }
    }

    private static let threadRoot = ["langgraph", "checkpoints"]

    private static func userID(of root: String) -> String? {
        let parts = root.unicodeScalars.split(separator: "/").map(String.init)
        return parts.count == 2 && parts[0] == "users" ? parts[1].removingPercentEncoding : nil
    }

    /// Returns a key up to its second quotation mark that is not escaped.
    private static func quotedStart(of key: [UInt8]) -> [UInt8] {
        var end = 1
        while end < key.count, key[end] != UInt8(ascii: "\"") { end += key[end] == UInt8(ascii: "\\") ? 2 : 1 }
        return Array(key.prefix(end + 1))
    }

    private static func text(ofJSON bytes: [UInt8]) -> String? {
        // Another program may have a space of the same name.
        do { return try JSONValue.parse(bytes).stringValue } catch { return nil }
    }

    private static func person(of root: String) -> String {
        folded(root.unicodeScalars.split(separator: "/").last.map(String.init) ?? root)
    }

    /// Returns the shortest beginning of a name whose last parts spell `wanted`.
    private static func start(of parts: [String], through wanted: String) -> [String]? {
        var spelled = ""
        var boundaries = Set<Int>()
        for (index, part) in parts.enumerated() {
            boundaries.insert(spelled.utf8.count)
            spelled += folded(part)
            // An escaped slash within a part is no boundary.
            if spelled.hasSuffix(wanted), boundaries.contains(spelled.utf8.count - wanted.utf8.count) {
                return Array(parts[...index])
            }
            spelled += "/"
        }
        return nil
    }

    /// Replaces a name that is too long to spell any part of `wanted`. A stored one may have thousands of combining marks,
    /// and take seconds to normalise. Percent-decoding, lower case and composition together leave over 1/16 of the bytes.
    private static func comparable(_ name: String, with wanted: String) -> String {
        name.utf8.count > 16 * wanted.utf8.count ? "\u{FFFD}" : name
    }

    private static func folded(_ name: String) -> String {
        ComposedText.of(
            (name.utf8.contains(UInt8(ascii: "%")) ? name.removingPercentEncoding ?? name : name).lowercased())
    }
}
