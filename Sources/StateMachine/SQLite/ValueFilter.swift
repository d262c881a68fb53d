// Filters on JSON values: a record's value, or a memory's metadata. docs/reference/filters.md describes the language.

import JSON

/// A condition on a JSON value, which is evaluated on the value's bytes without building a tree.
public struct ValueFilter: Hashable, Sendable {
    /// The reason why a JSON value is not a filter.
    public struct Invalid: Error, Hashable, Sendable {
        public let message: String
    }

    /// A condition on one subject, which is the whole value or one of its members, and may be missing.
    indirect enum Condition: Sendable {
        case all([Condition])
        case any([Condition])
        case not(Condition)
        /// Applies a condition to a member of the subject.
        case member([PathStep], Condition)
        case exists
        case isObject
        case isIn(Set<FilterOperand>)
        /// The subject is an array with this element.
        case contains(FilterOperand)
        case isOrdered(FilterOperand, accepted: ClosedRange<Int>)
    }

    /// One step of a name with dots, as two numbers in `names`. At the first step of `a.b.c`, `rest` is the whole name
    /// and `first` is `a`.
    struct PathStep: Sendable {
        var rest: Int
        var first: Int
    }

    public static let bytesMax = 1 << 20
    public static let depthMax = 64
    public static let conditionsMax = 1_000

    /// The filter as it was written.
    public let json: [UInt8]
    let condition: Condition
    /// The number of each member name that the filter uses.
    let names: [[UInt8]: Int]
    /// One bit for the length of each name, modulo 64. It rules out most other members without hashing their names.
    fileprivate let nameLengths: UInt64

    public init(_ value: JSONValue) throws(Invalid) { try self.init(json: Array(value.text.utf8)) }

    /// Creates a filter from valid JSON text. Its numbers keep all their digits.
    public init(json: [UInt8]) throws(Invalid) {
        guard json.count <= Self.bytesMax else {
            throw Invalid(message: "filter has \(json.count) bytes, and at most \(Self.bytesMax) are allowed")
        }
        let parsed = json.withUnsafeBytes { bytes in
            Result { () throws(Invalid) in
                var parser = FilterParser(text: JSONText(bytes: bytes))
                let root = try parser.filter(at: parser.text.skippingSpace(0), named: "filter", depth: 0)
                return (root, parser.names)
            }
        }
        (condition, names) = try parsed.get()
        nameLengths = names.keys.reduce(0) { $0 | 1 &<< UInt64($1.count) }
        self.json = json
    }

    /// Whether the value with this JSON text passes. Empty text stands for a value that is not JSON.
    public func matches(_ value: UnsafeRawBufferPointer) -> Bool {
        var evaluation = FilterEvaluation(filter: self, text: JSONText(bytes: value))
        return evaluation.holds(condition, at: value.isEmpty ? nil : evaluation.text.skippingSpace(0))
    }

    public func matches(_ value: [UInt8]) -> Bool { value.withUnsafeBytes { matches($0) } }

    public static func == (left: Self, right: Self) -> Bool { left.json == right.json }
    public func hash(into hasher: inout Hasher) { hasher.combine(json) }
}

/// A filter travels to another shard as it was written.
extension ValueFilter: Codable {
    public init(from decoder: any Decoder) throws { try self.init(json: Array(String(from: decoder).utf8)) }
    public func encode(to encoder: any Encoder) throws { try String(decoding: json, as: UTF8.self).encode(to: encoder) }
}

/// Applies one filter to one value. However many conditions refer to a part of the value, it is read once.
private struct FilterEvaluation {
    let filter: ValueFilter
    let text: JSONText
    /// For each object read so far, the offsets of the members that the filter names.
    var objects: [Int: [Int: Int]] = [:]
    var operands: [Int: FilterOperand] = [:]
    var arrays: [Int: Set<FilterOperand>] = [:]

    /// - Parameter subject: The offset of a value, or nil for a missing member.
    mutating func holds(_ condition: ValueFilter.Condition, at subject: Int?) -> Bool {
        switch condition {
        case .all(let conditions): conditions.allSatisfy { holds($0, at: subject) }
        case .any(let conditions): conditions.contains { holds($0, at: subject) }
        case .not(let condition): !holds(condition, at: subject)
        case .member(let path, let condition): holds(condition, at: subject.flatMap { member(path, of: $0) })
        case .exists: subject != nil
        case .isObject: subject.map { text.kind(at: $0) } == .object
        case .isIn(let allowed): subject.map { allowed.contains(operand(at: $0)) } ?? false
        case .contains(let element): subject.map { elements(at: $0).contains(element) } ?? false
        case .isOrdered(let bound, let accepted):
            subject.flatMap { operand(at: $0).compared(to: bound) }.map(accepted.contains) ?? false
        }
    }

    private mutating func member(_ path: [ValueFilter.PathStep], of subject: Int) -> Int? {
        var object = subject
        for step in path {
            let members = members(at: object)
            if let found = members[step.rest] { return found }
            guard let next = members[step.first] else { break }
            object = next
        }
        return nil
    }

    private mutating func members(at object: Int) -> [Int: Int] {
        if let known = objects[object] { return known }
        var found: [Int: Int] = [:]
        var members = text.children(at: object)
        while let child = members.next(), let name = child.name {
            if let length = text.plainLength(of: name), filter.nameLengths &>> UInt64(length) & 1 == 0 { continue }
            let decoded = text.string(at: name.lowerBound, bytesMax: filter.json.count)
            if let number = filter.names[decoded] { found[number] = child.value }
        }
        objects[object] = found
        return found
    }

    private mutating func elements(at offset: Int) -> Set<FilterOperand> {
        if let known = arrays[offset] { return known }
        guard text.kind(at: offset) == .array else { return [] }
        let found = Set(text.children(at: offset).map { operand(at: $0.value) })
        arrays[offset] = found
        return found
    }

    /// No operand is larger than the filter, so the rest of a larger value need not be decoded.
    private mutating func operand(at offset: Int) -> FilterOperand {
        if let known = operands[offset] { return known }
        var budget = filter.json.count
        let operand = FilterOperand(text, at: offset, depth: 0, budget: &budget)
        operands[offset] = operand
        return operand
    }
}

/// Turns the text of a filter into conditions.
private struct FilterParser {
    typealias Condition = ValueFilter.Condition
    typealias Invalid = ValueFilter.Invalid

    let text: JSONText
    var names: [[UInt8]: Int] = [:]
    var conditionCount = 0
    /// Whether the part that is being read is a condition on a member, and not on the whole value.
    var isInMember = false

    private static let combinators: Set = ["and", "or", "not"]
    private static let comparisons: Set = ["eq", "ne", "gt", "gte", "lt", "lte", "in", "nin", "contains"]
    private static let tooDeep = Invalid(
        message: "filter is nested more than \(ValueFilter.depthMax) levels deep; each dot in a name is one level")

    /// - Parameter place: What an error message calls this part of the filter.
    mutating func filter(at offset: Int, named place: String, depth: Int) throws(Invalid) -> Condition {
        guard text.kind(at: offset) == .object else {
            throw Invalid(message: #"\#(place) must be a JSON object, such as {"user": "ann"}"#)
        }
        guard depth < ValueFilter.depthMax else { throw Self.tooDeep }
        var conditions: [Condition] = []
        var members = text.children(at: offset)
        while let child = members.next(), let quoted = child.name {
            try countCondition()
            let name = text.string(at: quoted.lowerBound, bytesMax: .max)
            if name.first == UInt8(ascii: "$") {
                let shown = String(decoding: name.prefix(40), as: UTF8.self)
                conditions.append(try operation(shown, at: child.value, depth: depth + 1))
            } else {
                if name.count <= 8 { try refuseOperator(name, at: child.value) }
                conditions.append(try member(name, at: child.value, depth: depth))
            }
        }
        return conditions.count == 1 ? conditions[0] : .all(conditions)
    }

    /// Other stores write operators without `$`. Taken for a member, such a name would silently select other values.
    private func refuseOperator(_ bytes: [UInt8], at offset: Int) throws(Invalid) {
        let name = String(decoding: bytes, as: UTF8.self)
        let start = "filter has \(name) without its $; write $\(name.lowercased()), or for a member of that name "
        if text.kind(at: offset) == .array, Self.combinators.contains(name.lowercased()) {
            throw Invalid(message: start + #"{"\#(name)": {"$eq": […]}}"#)
        }
        if isInMember, Self.comparisons.contains(name) { throw Invalid(message: start + "a path such as year.\(name)") }
    }

    private mutating func member(_ name: [UInt8], at offset: Int, depth: Int) throws(Invalid) -> Condition {
        let parts = name.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard depth + parts.count <= ValueFilter.depthMax else { throw Self.tooDeep }
        let path = parts.map { ValueFilter.PathStep(rest: number(of: name[$0.startIndex...]), first: number(of: $0)) }
        guard text.kind(at: offset) == .object else { return .member(path, .isIn([try operand(at: offset)])) }
        var members = text.children(at: offset)
        guard members.next() != nil else { return .member(path, .isObject) }
        let wasInMember = isInMember
        isInMember = true
        defer { isInMember = wasInMember }
        return .member(path, try filter(at: offset, named: "filter", depth: depth + parts.count))
    }

    private mutating func operation(_ name: String, at offset: Int, depth: Int) throws(Invalid) -> Condition {
        switch name {
        case "$eq": return .isIn([try operand(at: offset)])
        case "$ne": return .not(.isIn([try operand(at: offset)]))
        case "$gt": return try order(name, at: offset, accepting: 1...1)
        case "$gte": return try order(name, at: offset, accepting: 0...1)
        case "$lt": return try order(name, at: offset, accepting: -1 ... -1)
        case "$lte": return try order(name, at: offset, accepting: -1...0)
        case "$in", "$nin":
            var allowed = Set<FilterOperand>()
            for element in try elements(of: name, at: offset) { allowed.insert(try operand(at: element)) }
            return name == "$in" ? .isIn(allowed) : .not(.isIn(allowed))
        case "$contains": return .contains(try operand(at: offset))
        case "$exists":
            guard case .bool(let exists) = try operand(at: offset) else {
                throw Invalid(message: "$exists in a filter must be true or false")
            }
            return exists ? .exists : .not(.exists)
        case "$not": return .not(try filter(at: offset, named: "$not in a filter", depth: depth))
        case "$and", "$or":
            var conditions: [Condition] = []
            for element in try elements(of: name, at: offset) {
                conditions.append(try filter(at: element, named: "each element of \(name) in a filter", depth: depth))
                if case .all(let inner) = conditions.last, inner.isEmpty { try countCondition() }
            }
            return name == "$and" ? .all(conditions) : .any(conditions)
        default:
            throw Invalid(
                message: "filter has the unknown operator \(JSONValue.string(name).text); "
                    + "use $eq, $ne, $gt, $gte, $lt, $lte, $in, $nin, $contains, $exists, $and, $or or $not")
        }
    }

    private func order(_ name: String, at offset: Int, accepting: ClosedRange<Int>) throws(Invalid) -> Condition {
        let bound = try operand(at: offset)
        guard bound.compared(to: bound) != nil else {
            throw Invalid(message: "\(name) in a filter must be a number or a string")
        }
        return .isOrdered(bound, accepted: accepting)
    }

    private func elements(of name: String, at offset: Int) throws(Invalid) -> [Int] {
        guard text.kind(at: offset) == .array else { throw Invalid(message: "\(name) in a filter must be an array") }
        return text.children(at: offset).map(\.value)
    }

    private func operand(at offset: Int) throws(Invalid) -> FilterOperand {
        var budget = Int.max
        let operand = FilterOperand(text, at: offset, depth: 0, budget: &budget)
        guard operand != .tooLarge else { throw Self.tooDeep }
        return operand
    }

    private mutating func number(of name: ArraySlice<UInt8>) -> Int {
        let number = names[Array(name)] ?? names.count
        names[Array(name)] = number
        return number
    }

    private mutating func countCondition() throws(Invalid) {
        conditionCount += 1
        guard conditionCount > ValueFilter.conditionsMax else { return }
        throw Invalid(
            message: "filter has more than \(ValueFilter.conditionsMax) names and operators; "
                + "use $in to compare one member with many values")
    }
}
