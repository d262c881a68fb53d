// Little-endian writer and bounds-checked reader for `Configuration+Coding`, the only binary formats in the core.
//
// The reader must never read past the end, and must check every count against its limit before allocating.

struct ConfigurationWriter {
    private(set) var bytes: [UInt8] = []

    mutating func uint8(_ value: UInt8) { bytes.append(value) }
    mutating func uint16(_ value: UInt16) {
        bytes.append(UInt8(truncatingIfNeeded: value))
        bytes.append(UInt8(truncatingIfNeeded: value >> 8))
    }
    mutating func uint64(_ value: UInt64) {
        for shift in stride(from: UInt64(0), to: 64, by: 8) { bytes.append(UInt8(truncatingIfNeeded: value >> shift)) }
    }
    mutating func node(_ node: NodeID) { uint64(node.rawValue) }
    mutating func nodes(_ nodes: [NodeID]) {
        uint16(UInt16(truncatingIfNeeded: nodes.count))
        for node in nodes { self.node(node) }
    }
    mutating func ranges(_ ranges: [ClosedRange<NodeID>]) {
        uint16(UInt16(truncatingIfNeeded: ranges.count))
        for range in ranges {
            node(range.lowerBound)
            node(range.upperBound)
        }
    }
    mutating func members(_ members: [Member]) {
        uint16(UInt16(truncatingIfNeeded: members.count))
        for member in members {
            node(member.id)
            uint64(member.incarnation)
            uint8(member.priority)
            uint8(member.isJoining ? 1 : 0)
            node(member.replaces ?? NodeID(0))
            let address = Array(member.address.utf8)
            uint16(UInt16(truncatingIfNeeded: address.count))
            bytes.append(contentsOf: address)
        }
    }
}

struct ConfigurationReader {
    private let bytes: [UInt8]
    private let subject: String
    private var offset = 0

    init(_ bytes: [UInt8], _ subject: String) {
        self.bytes = bytes
        self.subject = subject
    }

    func problem(_ text: String) -> ConfigurationDecodingError { ConfigurationDecodingError("\(subject): \(text)") }

    mutating func uint8(_ field: String) throws(ConfigurationDecodingError) -> UInt8 {
        UInt8(truncatingIfNeeded: try number(field, bytes: 1))
    }
    mutating func uint16(_ field: String) throws(ConfigurationDecodingError) -> UInt16 {
        UInt16(truncatingIfNeeded: try number(field, bytes: 2))
    }
    mutating func uint64(_ field: String) throws(ConfigurationDecodingError) -> UInt64 { try number(field, bytes: 8) }
    mutating func node(_ field: String) throws(ConfigurationDecodingError) -> NodeID { NodeID(try uint64(field)) }

    mutating func count(_ field: String) throws(ConfigurationDecodingError) -> Int {
        let count = Int(try uint16("\(field) count"))
        guard count <= Configuration.membersMax else {
            throw problem("\(count) \(field) exceed the limit of \(Configuration.membersMax)")
        }
        return count
    }

    mutating func nodes(_ field: String, isAscending: Bool) throws(ConfigurationDecodingError) -> [NodeID] {
        var nodes: [NodeID] = []
        for _ in 0..<(try count(field)) {
            let node = try node(field)
            if isAscending, let last = nodes.last, last >= node {
                throw problem("\(field) are not in ascending order at \(node)")
            }
            nodes.append(node)
        }
        return nodes
    }

    /// Reads one or more ranges, which must be ascending and separated by at least one id.
    mutating func ranges(_ field: String) throws(ConfigurationDecodingError) -> [ClosedRange<NodeID>] {
        var ranges: [ClosedRange<NodeID>] = []
        for _ in 0..<(try count(field)) {
            let first = try node(field)
            let last = try node(field)
            guard first.rawValue > 0, first <= last,
                ranges.last.map({ $0.upperBound.rawValue < first.rawValue - 1 }) ?? true
            else { throw problem("\(field) are not in ascending order at \(first)") }
            ranges.append(first...last)
        }
        guard !ranges.isEmpty else { throw problem("no \(field)") }
        return ranges
    }

    mutating func members(_ field: String) throws(ConfigurationDecodingError) -> [Member] {
        var members: [Member] = []
        for _ in 0..<(try count(field)) {
            let id = try node("member id")
            if let last = members.last, last.id >= id { throw problem("\(field) are not in ascending order at \(id)") }
            let incarnation = try uint64("incarnation")
            let priority = try uint8("priority")
            let flags = try uint8("flags")
            guard flags <= 1 else { throw problem("unknown flags \(flags) of member \(id)") }
            let replaces = try node("replaces")
            let length = Int(try uint16("address length"))
            guard length <= Member.addressBytesMax else {
                throw problem("an address of \(length) bytes exceeds the limit of \(Member.addressBytesMax)")
            }
            guard bytes.count - offset >= length else { throw problem("address is truncated") }
            let text = bytes[offset..<offset + length]
            offset += length
            guard let address = String(validating: text, as: UTF8.self) else {
                throw problem("the address of \(id) is not UTF-8")
            }
            members.append(
                Member(
                    id: id, address: address, incarnation: incarnation, priority: priority, isJoining: flags == 1,
                    replaces: replaces.rawValue == 0 ? nil : replaces))
        }
        return members
    }

    func finish() throws(ConfigurationDecodingError) {
        guard offset == bytes.count else { throw problem("\(bytes.count - offset) unexpected trailing bytes") }
    }

    private mutating func number(_ field: String, bytes count: Int) throws(ConfigurationDecodingError) -> UInt64 {
        guard bytes.count - offset >= count else { throw problem("\(field) is truncated") }
        var value: UInt64 = 0
        for byteIndex in 0..<count { value |= UInt64(bytes[offset + byteIndex]) << UInt64(8 * byteIndex) }
        offset += count
        return value
    }
}
