// Cutting a text to a size in bytes.

extension String {
    /// Truncates to at most `bytesMax` bytes, at a character boundary.
    package func cut(toBytes bytesMax: Int) -> String {
        var bytes = 0
        return String(
            prefix { character in
                bytes += character.utf8.count
                return bytes <= bytesMax
            })
    }
}
