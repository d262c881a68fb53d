import Foundation

/// Unicode's canonical decomposition of one character (the character-wise part of NFD).
///
/// The table is built once per process. It is applied to single characters, never to a whole text, because the
/// tokeniser stops early and a huge text should cost no more than the part that is read.
struct CanonicalDecomposition: Sendable {
    static let shared = CanonicalDecomposition()

    private var parts: [UInt32: [Unicode.Scalar]] = [:]

    /// The Unicode blocks that contain decomposable characters. Hangul is decomposed algorithmically instead.
    private static let blocks: [ClosedRange<UInt32>] = [
        0xc0...0x33ff, 0xf900...0xffff, 0x10500...0x11fff, 0x16100...0x16fff, 0x1d100...0x1d2ff, 0x2f800...0x2fa1f,
    ]

    /// Builds the table. Foundation decomposes only whole strings, so all characters are passed in one string, one per
    /// line.
    private init() {
        let scalars = CanonicalDecomposition.blocks.joined().compactMap(Unicode.Scalar.init)
        var lines = String.UnicodeScalarView()
        for scalar in scalars {
            lines.append(scalar)
            lines.append("\n")
        }
        let decomposed = String(lines).decomposedStringWithCanonicalMapping.unicodeScalars.split(separator: "\n")
        for (scalar, line) in zip(scalars, decomposed) where line.count != 1 || line.first != scalar {
            parts[scalar.value] = Array(line)
        }
    }

    /// Calls `body` with each scalar of the decomposition, or with `scalar` itself if it has none.
    @inline(__always)
    func forEachPart(of scalar: Unicode.Scalar, _ body: (Unicode.Scalar) -> Void) {
        let value = scalar.value
        if value < 0xc0 { return body(scalar) }
        if (0xac00...0xd7a3).contains(value) { return hangul(value - 0xac00, body) }
        guard let parts = parts[value] else { return body(scalar) }
        for part in parts { body(part) }
    }

    /// Decomposes a Hangul syllable into a leading consonant, a vowel and an optional trailing consonant (Unicode
    /// section 3.12).
    private func hangul(_ syllable: UInt32, _ body: (Unicode.Scalar) -> Void) {
        let tail = syllable % 28
        let jamo = [0x1100 + syllable / 588, 0x1161 + syllable % 588 / 28] + (tail == 0 ? [] : [0x11a7 + tail])
        for value in jamo {
            if let scalar = Unicode.Scalar(value) { body(scalar) }
        }
    }
}
