// The names of records, and the ranges of names that a request or a grant covers.
//
// Names are compared as bytes. UTF-8 never contains 0xFF, so appending that byte gives the end of a prefix's range.

/// A list of labels: the space of a record, or a prefix of spaces.
public struct RecordSpace: CommandBody, Codable {
    /// The labels, each followed by 0. The bytes 0 and 1 within a label are written as 1 1 and 1 2, so that paths sort
    /// label by label.
    package let path: [UInt8]

    /// - Parameter labels: texts that are not empty.
    public init(_ labels: some Sequence<String>) {
        var path: [UInt8] = []
        for label in labels {
            for byte in label.utf8 {
                if byte > 1 { path.append(byte) } else { path += [1, byte + 1] }
            }
            path.append(0)
        }
        self.path = path
    }

    package init(path: [UInt8]) { self.path = path }

    public var labels: [String] {
        path.split(separator: 0).map { escaped in
            guard escaped.contains(1) else { return String(decoding: escaped, as: UTF8.self) }
            var rest = escaped
            var label = [UInt8]()
            while let byte = rest.popFirst() { label.append(byte == 1 ? (rest.popFirst() ?? 1) &- 1 : byte) }
            return String(decoding: label, as: UTF8.self)
        }
    }

    /// The namespace that grants and watches are matched against. A slash within a label becomes a backslash, which no
    /// grant can contain, so that one label never counts as two.
    public var namespace: String {
        let slash = UInt8(ascii: "/")
        let backslash = UInt8(ascii: "\\")
        let parts = labels.map { label in label.utf8.map { $0 == slash ? backslash : $0 } }
        return String(decoding: Array(parts.joined(separator: [slash])), as: UTF8.self)
    }

    package func write(to writer: inout ByteWriter) { writer.blob(path) }

    package init(from reader: inout ByteReader) throws(CodecError) {
        path = try reader.blob("space", max: 3 * RecordLimits.nameBytesMax)
        guard Self(labels).path == path else { throw reader.failure("space: not a list of labels") }
    }
}

/// The records of one space, or of all spaces with a prefix, optionally narrowed to a range of keys.
public struct RecordSelection: CommandBody, Codable {
    public var space: RecordSpace
    /// Whether the spaces below `space` are selected too.
    public var isPrefix: Bool
    private var keyFrom: [UInt8] = []
    private var keyBefore: [UInt8] = [0xFF]

    /// Whether the record with this name is selected, regardless of grants.
    package func contains(_ other: RecordSpace, _ key: String) -> Bool {
        (isPrefix ? other.path.starts(with: space.path) : other == space)
            && !key.utf8.lexicographicallyPrecedes(keyFrom) && key.utf8.lexicographicallyPrecedes(keyBefore)
    }

    /// - Parameters:
    ///   - keyFrom: the lowest key that is selected.
    ///   - keyBefore: the lowest key above those that are selected.
    public init(
        _ space: RecordSpace, isPrefix: Bool = false, keyPrefix: String = "", keyFrom: String = "",
        keyBefore: String? = nil
    ) {
        self.space = space
        self.isPrefix = isPrefix
        let start = Array(keyPrefix.utf8)
        self.keyFrom = greater(start, Array(keyFrom.utf8))
        self.keyBefore = lesser(start + [0xFF], keyBefore.map { Array($0.utf8) } ?? [0xFF])
    }

    package var range: RecordRange {
        var range = RecordRange(space, isPrefix: isPrefix)
        range.keyFrom = keyFrom
        range.keyBefore = keyBefore
        return range
    }

    /// Returns the part of the selection that lies in the namespaces, as sorted ranges that do not overlap.
    package func ranges(within namespaces: NamespaceSet?) -> [RecordRange] {
        let whole = range
        guard let namespaces else { return [whole] }
        var ranges: [RecordRange] = []
        for granted in namespaces.recordRanges.sorted(by: { $0.lower.lexicographicallyPrecedes($1.lower) }) {
            var part = whole
            part.lower = greater(ranges.last?.upper ?? whole.lower, granted.lower)
            part.upper = lesser(whole.upper, granted.upper)
            if part.lower.lexicographicallyPrecedes(part.upper) { ranges.append(part) }
        }
        return ranges
    }

    package func write(to writer: inout ByteWriter) {
        space.write(to: &writer)
        writer.byte(isPrefix ? 1 : 0)
        writer.blob(keyFrom)
        writer.blob(keyBefore)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        space = try RecordSpace(from: &reader)
        isPrefix = try reader.bool("is prefix")
        keyFrom = try reader.blob("first key", max: RecordLimits.nameBytesMax)
        keyBefore = try reader.blob("end of keys", max: RecordLimits.nameBytesMax + 1)
    }
}

/// A range of keys in each space of a range of paths. Lower bounds are inclusive, and upper bounds are exclusive.
package struct RecordRange: Hashable {
    package var lower: [UInt8]
    package var upper: [UInt8]
    var keyFrom: [UInt8] = []
    var keyBefore: [UInt8] = [0xFF]

    /// The range as an SQL condition on `StoredRecord.tablesSQL`, with `values` as the parameters 2 to 5.
    package static let conditionSQL = "s.path >= ?2 AND s.path < ?3 AND r.key >= ?4 AND r.key < ?5"

    package var values: [Value] { [lower, upper, keyFrom, keyBefore].map { .blob($0) } }

    package func contains(_ record: StoredRecord) -> Bool { contains(record.space, record.key) }

    func contains(_ space: RecordSpace, _ key: String) -> Bool {
        let path = space.path
        let key = key.utf8
        return !path.lexicographicallyPrecedes(lower) && path.lexicographicallyPrecedes(upper)
            && !key.lexicographicallyPrecedes(keyFrom) && key.lexicographicallyPrecedes(keyBefore)
    }

    /// Returns what follows a record in key order: the rest of its space, and then the further spaces.
    package func parts(after space: RecordSpace, _ key: String, isDescending: Bool) -> [RecordRange] {
        var same = self
        var further = self
        same.lower = greater(lower, space.path)
        same.upper = lesser(upper, space.path + [0])
        if isDescending {
            same.keyBefore = lesser(keyBefore, Array(key.utf8))
            further.upper = lesser(upper, space.path)
        } else {
            same.keyFrom = greater(keyFrom, Array(key.utf8) + [0])
            further.lower = greater(lower, space.path + [0])
        }
        return [same, further]
    }
}

extension RecordRange {
    package init(_ space: RecordSpace, isPrefix: Bool) {
        self.init(lower: space.path, upper: space.path + [isPrefix ? 0xFF : 0])
    }
}

extension Permit {
    /// Returns the reason why the key lacks a role in some part of the selection, or nil if it has it in all.
    public func denialReason(for role: Access, inAllOf selection: RecordSelection) -> String? {
        let namespace = selection.space.namespace
        if let reason = denialReason(for: role, in: namespace) { return reason }
        guard selection.isPrefix, namespaces(for: role) != nil else { return nil }
        guard NamespaceSet(role, by: key.grants.filter(\.isSubtree))?.contains(namespace) == false else { return nil }
        return "\(Self.denialPrefix)it has no right '\(role.names.joined())' below '\(namespace)'"
    }

    /// Returns the reason why the key has a role in no part of the selection, or nil if it has the role in some part.
    public func denialReason(for role: Access, in selection: RecordSelection) -> String? {
        guard selection.ranges(within: namespaces(for: role)).isEmpty else { return nil }
        return denialReason(for: role, in: selection.space.namespace) ?? Self.denialPrefix + "it has no right there"
    }
}

private func lesser(_ left: [UInt8], _ right: [UInt8]) -> [UInt8] {
    left.lexicographicallyPrecedes(right) ? left : right
}

package func greater(_ left: [UInt8], _ right: [UInt8]) -> [UInt8] {
    left.lexicographicallyPrecedes(right) ? right : left
}
