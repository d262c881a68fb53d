/// The members of a JSON object, stored in the order of the canonical encoding.
///
/// Keys are unique and sorted by their UTF-8 bytes. Swift's string comparison is avoided, because Unicode equivalence
/// would make two different byte strings one key.
public struct JSONObject: Hashable, Sendable {
    /// One key and its value.
    public struct Member: Hashable, Sendable {
        public var key: String
        public var value: JSONValue
        public init(key: String, value: JSONValue) {
            self.key = key
            self.value = value
        }
    }

    /// The members, sorted bytewise by key and without duplicates.
    public private(set) var members: [Member]

    public init() { members = [] }

    /// Sorts the members and keeps the last of several with equal keys.
    public init(_ unsorted: [(String, JSONValue)]) {
        members = []
        members.reserveCapacity(unsorted.count)
        for (key, value) in unsorted { self[key] = value }
    }

    /// Creates an object from the parser's members, checking for duplicate keys.
    /// - Returns: The object, or nil and the duplicate key.
    static func checked(_ unsorted: [Member]) -> (object: JSONObject?, duplicateKey: String?) {
        var members = unsorted
        var sorted = true
        for index in members.indices.dropFirst()
        where !JSONObject.precedes(members[index - 1].key, members[index].key) {
            sorted = false
            break
        }
        if !sorted {
            members.sort { JSONObject.precedes($0.key, $1.key) }
            for index in members.indices.dropFirst()
            where !JSONObject.precedes(members[index - 1].key, members[index].key) {
                return (nil, members[index].key)
            }
        }
        var object = JSONObject()
        object.members = members
        return (object, nil)
    }

    public var count: Int { members.count }
    public var isEmpty: Bool { members.isEmpty }

    /// Accesses the value for a key. Setting nil removes the member; JSON null is `.some(.null)`.
    public subscript(key: String) -> JSONValue? {
        get {
            let (index, found) = position(of: key)
            return found ? members[index].value : nil
        }
        set {
            let (index, found) = position(of: key)
            switch (found, newValue) {
            case (true, .some(let value)): members[index].value = value
            case (true, .none): members.remove(at: index)
            case (false, .some(let value)): members.insert(Member(key: key, value: value), at: index)
            case (false, .none): break
            }
        }
    }

    /// Finds the key's index by binary search, or the index at which to insert it.
    private func position(of key: String) -> (index: Int, found: Bool) {
        var low = 0
        var high = members.count
        while low < high {
            let middle = low + (high - low) / 2
            if JSONObject.precedes(members[middle].key, key) {
                low = middle + 1
            } else {
                high = middle
            }
        }
        let found = low < members.count && members[low].key.utf8.elementsEqual(key.utf8)
        return (low, found)
    }

    /// Compares keys bytewise. Swift's `<` on strings treats canonically equivalent strings as equal.
    static func precedes(_ left: String, _ right: String) -> Bool {
        left.utf8.lexicographicallyPrecedes(right.utf8)
    }
}
