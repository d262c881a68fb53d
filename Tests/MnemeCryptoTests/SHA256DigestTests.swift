import MnemeCrypto
import Testing
import TextFormats

/// The expected values are from FIPS 180-4 and RFC 4231.
@Suite struct SHA256DigestTests {
    @Test(arguments: [
        ("", "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"),
        ("abc", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"),
    ])
    func `whole and chunked messages have the standard digest`(message: String, expected: String) {
        #expect(hexadecimal(SHA256Digest.of(Array(message.utf8))) == expected)
        let hash = SHA256Digest()
        hash.add([1, 2, 3])
        for _ in 0..<2 {
            hash.reset()
            for byte in message.utf8 { hash.add([byte]) }
            #expect(hexadecimal(hash.finish()) == expected)
        }
    }

    @Test func `HMAC matches the standard for a short and a long key`() {
        let short = SHA256Digest.hmac(key: Array("Jefe".utf8), Array("what do ya want for nothing?".utf8))
        #expect(hexadecimal(short) == "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843")
        let message = Array("Test Using Larger Than Block-Size Key - Hash Key First".utf8)
        let long = SHA256Digest.hmac(key: [UInt8](repeating: 0xaa, count: 131), message)
        #expect(hexadecimal(long) == "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54")
    }
}
