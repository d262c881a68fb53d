import JSON

/// A Bloom filter of the members of a JSON object that have a short, plain value. It is valid only in this process.
package struct MemberBits: Sendable {
    private static let bitsPerMember = 4
    /// A longer name or string is cut, on both sides of a comparison.
    private static let textBytesMax = 256

    private var bits: UInt64 = 0

    package init() {}

    package init(json: UnsafeRawBufferPointer) {
        let text = JSONText(bytes: json)
        guard !json.isEmpty, text.kind(at: text.skippingSpace(0)) == .object else { return }
        for child in text.children(at: text.skippingSpace(0)) {
            guard let name = child.name, ![.array, .object].contains(text.kind(at: child.value)) else { continue }
            var budget = Self.textBytesMax + 1
            let value = FilterOperand(text, at: child.value, depth: 0, budget: &budget)
            bits |= Self(text.string(at: name.lowerBound, bytesMax: Self.textBytesMax), value)?.bits ?? 0
        }
    }

    /// Returns nil for an array or an object.
    fileprivate init?(_ name: [UInt8], _ value: FilterOperand) {
        var hasher = Hasher()
        hasher.combine(Array(name.prefix(Self.textBytesMax)))
        switch value {
        case .string(let bytes): hasher.combine(Array(bytes.prefix(Self.textBytesMax)))
        case .null, .bool, .number: hasher.combine(value)
        case .array, .object, .tooLarge: return nil
        }
        let hash = hasher.finalize()
        for position in 0..<Self.bitsPerMember { bits |= 1 &<< UInt64(truncatingIfNeeded: hash >> (6 * position)) }
    }

    package func includes(_ other: MemberBits) -> Bool { bits & other.bits == other.bits }
}

extension ValueFilter {
    /// Testing more alternatives for each row would cost as much as the filter, and rule out few rows.
    private static let alternativesMax = 16

    /// An object passes only if its bits include one of each of these lists.
    package var requiredMembers: [[MemberBits]] { requiredMembers(of: condition) }

    private func requiredMembers(of condition: Condition) -> [[MemberBits]] {
        if case .all(let conditions) = condition { return conditions.flatMap(requiredMembers) }
        guard case .member(let path, .isIn(let values)) = condition, path.count == 1,
            values.count <= Self.alternativesMax, let name = names.first(where: { $0.value == path[0].rest })?.key
        else { return [] }
        let alternatives = values.compactMap { MemberBits(name, $0) }
        return alternatives.count == values.count ? [alternatives] : []
    }
}
