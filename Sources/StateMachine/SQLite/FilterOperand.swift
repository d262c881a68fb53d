/// A JSON value as a filter compares it: numbers by their exact value, strings by bytes, and objects in any order.
enum FilterOperand: Hashable, Sendable {
    case null
    case bool(Bool)
    case number(Number)
    case string([UInt8])
    case array([FilterOperand])
    case object([[UInt8]: FilterOperand])
    /// An array or object that is too large or too deep to equal any operand of the filter.
    case tooLarge

    /// A decimal number of any length, with the value `sign · 0.digits · 10^exponent`.
    struct Number: Hashable, Sendable {
        private var sign = 0
        private var exponent = 0
        /// ASCII digits without leading or trailing zeros.
        private var digits: [UInt8] = []
        /// Larger written exponents count as this one, which keeps the arithmetic from overflowing.
        private static let exponentMax = Int.max / 16

        init(_ text: Slice<UnsafeRawBufferPointer>) {
            let zero = UInt8(ascii: "0")
            let mantissa = text.prefix { $0 | 0x20 != UInt8(ascii: "e") }
            var isFraction = false
            for byte in mantissa where byte != UInt8(ascii: "-") {
                if byte == UInt8(ascii: ".") {
                    isFraction = true
                } else if byte != zero || !digits.isEmpty {
                    digits.append(byte)
                    if !isFraction { exponent += 1 }
                } else if isFraction {
                    exponent -= 1
                }
            }
            while digits.last == zero { digits.removeLast() }
            guard !digits.isEmpty else {
                exponent = 0
                return
            }
            sign = text.first == UInt8(ascii: "-") ? -1 : 1
            let suffix = text[mantissa.endIndex...]
            let written = suffix.reduce(0) { $1 &- zero < 10 ? min($0 * 10 + Int($1 - zero), Self.exponentMax) : $0 }
            exponent += suffix.contains(UInt8(ascii: "-")) ? -written : written
        }

        func compared(to other: Number) -> Int {
            guard sign == other.sign else { return (sign - other.sign).signum() }
            return sign
                * (exponent == other.exponent ? order(digits, other.digits) : exponent - other.exponent).signum()
        }
    }

    /// Decodes the value at `offset`.
    /// - Parameter budget: How many more values and bytes of strings may be decoded. A longer string is cut one byte
    ///   past the budget, which changes neither its equality nor its order with any string within the budget.
    init(_ text: JSONText, at offset: Int, depth: Int, budget: inout Int) {
        budget -= 1
        switch text.kind(at: offset) {
        case .null: self = .null
        case .bool(let value): self = .bool(value)
        case .number: self = .number(Number(text.bytes[offset..<text.end(ofValueAt: offset)]))
        case .string:
            let bytes = text.string(at: offset, bytesMax: budget)
            budget -= bytes.count
            self = .string(bytes)
        case .array, .object:
            self = depth < ValueFilter.depthMax ? Self.container(text, offset, depth + 1, &budget) : .tooLarge
        }
    }

    private static func container(_ text: JSONText, _ offset: Int, _ depth: Int, _ budget: inout Int) -> Self {
        var elements: [Self] = []
        // Members are decoded afterwards, because only the last of several with one name counts.
        var offsets: [[UInt8]: Int] = [:]
        for child in text.children(at: offset) {
            if let quoted = child.name {
                let name = text.string(at: quoted.lowerBound, bytesMax: ValueFilter.bytesMax)
                if offsets.updateValue(child.value, forKey: name) == nil { budget -= name.count + 1 }
            } else {
                elements.append(Self(text, at: child.value, depth: depth, budget: &budget))
            }
            if budget < 0 || elements.last == .tooLarge { return .tooLarge }
        }
        guard text.kind(at: offset) == .object else { return .array(elements) }
        var members: [[UInt8]: Self] = [:]
        for (name, value) in offsets {
            let member = Self(text, at: value, depth: depth, budget: &budget)
            if budget < 0 || member == .tooLarge { return .tooLarge }
            members[name] = member
        }
        return .object(members)
    }

    /// Returns -1, 0 or 1 for two numbers or two strings, and nil for values that have no order.
    func compared(to other: Self) -> Int? {
        switch (self, other) {
        case (.number(let left), .number(let right)): left.compared(to: right)
        case (.string(let left), .string(let right)): order(left, right)
        default: nil
        }
    }
}

private func order(_ left: [UInt8], _ right: [UInt8]) -> Int {
    left == right ? 0 : left.lexicographicallyPrecedes(right) ? -1 : 1
}
