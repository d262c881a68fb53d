/// A row number or a token's keyed hash as the key of a dictionary or set, hashed with two multiplications.
///
/// Clients cannot choose these values, so they do not need SipHash, which costs more than the rest of a lookup.
struct IntegerKey: Hashable {
    let value: UInt64

    init(_ value: some BinaryInteger) { self.value = UInt64(truncatingIfNeeded: value) }

    // swift-format-ignore: NoLeadingUnderscores
    /// The standard collections call this requirement of `Hashable`, whose default uses `Hasher`.
    func _rawHashValue(seed: Int) -> Int {
        var hash = (value ^ UInt64(truncatingIfNeeded: seed)) &* 0x9E37_79B9_7F4A_7C15
        hash = (hash ^ (hash >> 32)) &* 0x9E37_79B9_7F4A_7C15
        return Int(truncatingIfNeeded: hash ^ (hash >> 32))
    }
}
