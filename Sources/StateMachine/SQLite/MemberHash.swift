import JSON

/// A short hash of a member of a JSON object with its plain value. It is valid only in this process.
package struct MemberHash: Sendable {
    /// A longer name or string is cut, on both sides of a comparison.
    private static let textBytesMax = 256

    package let value: UInt16

    /// Returns nil for an array or an object.
    fileprivate init?(_ name: [UInt8], _ operand: FilterOperand) {
        var hasher = Hasher()
        hasher.combine(Array(name.prefix(Self.textBytesMax)))
        switch operand {
        case .string(let bytes): hasher.combine(Array(bytes.prefix(Self.textBytesMax)))
        case .null, .bool, .number: hasher.combine(operand)
        case .array, .object, .tooLarge: return nil
        }
        value = UInt16(truncatingIfNeeded: hasher.finalize())
    }

    package static func all(in json: UnsafeRawBufferPointer) -> [MemberHash] {
        let text = JSONText(bytes: json)
        guard !json.isEmpty, text.kind(at: text.skippingSpace(0)) == .object else { return [] }
        return text.children(at: text.skippingSpace(0)).compactMap { child in
            guard let name = child.name else { return nil }
            var budget = textBytesMax + 1
            let operand = FilterOperand(text, at: child.value, depth: 0, budget: &budget)
            return MemberHash(text.string(at: name.lowerBound, bytesMax: textBytesMax), operand)
        }
    }
}

extension ValueFilter {
    /// An object passes only if it has one member of each of these lists.
    package var requiredMembers: [[MemberHash]] { requiredMembers(of: condition) }

    private func requiredMembers(of condition: Condition) -> [[MemberHash]] {
        if case .all(let conditions) = condition { return conditions.flatMap(requiredMembers) }
        guard case .member(let path, .isIn(let values)) = condition, path.count == 1,
            let name = names.first(where: { $0.value == path[0].rest })?.key
        else { return [] }
        let alternatives = values.compactMap { MemberHash(name, $0) }
        return alternatives.count == values.count ? [alternatives] : []
    }
}
