/// Fast UTF-8 validation.
extension String {
    /// Like `init?(validating:as:)`, with a fast path for ASCII. The standard initializer looks up type metadata on
    /// every call, which costs more than validating a short string.
    package init?(checkingUTF8 bytes: UnsafeBufferPointer<UInt8>) {
        if bytes.reduce(0, |) < 0x80 {
            self.init(decoding: bytes, as: UTF8.self)
        } else {
            self.init(validating: bytes, as: UTF8.self)
        }
    }
}
