/// A part of a text that is too long for a model. The text's vector is the weighted mean of those of its pieces.
struct TextPiece: Sendable {
    /// A long memory's later passages have vectors of their own, but its beginning has only the vector of the whole
    /// text. In that vector, the text after this many bytes therefore weighs at most half as much as the beginning.
    private static let beginningBytes = 900

    var text: String
    var weight: Float

    /// Splits a text into pieces of at most `bytesMax` bytes, between words if possible. No byte is left out.
    /// - Parameter bytesMax: At least 16.
    static func split(_ text: String, bytesMax: Int, favorsBeginning: Bool = false) -> [TextPiece] {
        guard text.utf8.count > bytesMax else { return [TextPiece(text: text, weight: 1)] }
        let bytes = Array(text.utf8)
        var pieces = [TextPiece]()
        var start = 0
        var scale = Float(1)
        while start < bytes.count {
            let rest = bytes.count - start
            // Halving the remainder avoids a last piece of a few bytes.
            let target = start + min(bytesMax, rest * 5 / 8)
            let ends = (start + (target - start) / 2 + 1..<max(target, start + 1) + 1).reversed()
            let end =
                rest <= bytesMax
                ? bytes.count
                : ends.first { bytes[$0 - 1] <= 0x20 } ?? ends.first { bytes[$0] & 0xc0 != 0x80 } ?? target
            pieces.append(
                TextPiece(text: String(decoding: bytes[start..<end], as: UTF8.self), weight: Float(end - start) * scale)
            )
            if favorsBeginning, start < beginningBytes, end >= beginningBytes, end < bytes.count {
                scale = min(1, Float(end) / Float(2 * (bytes.count - end)))
            }
            start = end
        }
        return pieces
    }

    /// Returns the unit vector of the whole text, or nil if a piece has no vector.
    static func mean(of vectors: ArraySlice<[Float]?>, _ pieces: [TextPiece]) -> [Float]? {
        guard let first = vectors.first ?? nil else { return nil }
        guard vectors.count > 1 else { return first }
        var sum = [Float](repeating: 0, count: first.count)
        for (vector, piece) in zip(vectors, pieces) {
            guard let vector else { return nil }
            for index in sum.indices { sum[index] += piece.weight * vector[index] }
        }
        return sum.normalized
    }
}
