// JSON for people to read.

extension JSONValue {
    /// The JSON text with sorted keys, one member per line and two-space indentation.
    package var pretty: String {
        var bytes: [UInt8] = []
        writePretty(to: &bytes, depth: 0)
        return String(decoding: bytes, as: UTF8.self)
    }

    private func writePretty(to bytes: inout [UInt8], depth: Int) {
        let members: [(key: String?, value: JSONValue)] =
            objectValue?.members.map { ($0.key, $0.value) } ?? arrayValue?.map { (nil, $0) } ?? []
        guard !members.isEmpty else {
            bytes += encoded()
            return
        }
        bytes += (objectValue == nil ? "[" : "{").utf8
        for (index, member) in members.enumerated() {
            bytes += (index == 0 ? "\n" : ",\n").utf8
            bytes += repeatElement(0x20, count: 2 * depth + 2)
            if let key = member.key { bytes += JSONValue.string(key).encoded() + ": ".utf8 }
            member.value.writePretty(to: &bytes, depth: depth + 1)
        }
        bytes.append(0x0a)
        bytes += repeatElement(0x20, count: 2 * depth)
        bytes += (objectValue == nil ? "]" : "}").utf8
    }
}
