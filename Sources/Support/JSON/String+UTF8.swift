/// Texts from bytes that have to be UTF-8.
extension String {
    /// As `init?(validating:as:)`, which looks up type metadata at every call. That costs more than the check of a short
    /// text, and ASCII needs no check.
    package init?(checkingUTF8 bytes: UnsafeBufferPointer<UInt8>) {
        if bytes.reduce(0, |) < 0x80 {
            self.init(decoding: bytes, as: UTF8.self)
        } else {
            self.init(validating: bytes, as: UTF8.self)
        }
    }
}
