/// Searches by scalars. The methods of `String` miss a separator that a combining mark follows.
extension String {
    package func replacing(scalar: Unicode.Scalar, with replacement: String) -> String {
        unicodeScalars.split(separator: scalar, omittingEmptySubsequences: false).map(String.init)
            .joined(separator: replacement)
    }

    /// Whether this namespace is inside another, and is not that namespace itself. Spellings in Unicode may differ.
    package func isBelow(namespace: String) -> Bool {
        ComposedText.of(self).utf8.starts(with: ComposedText.of(namespace + "/").utf8)
    }
}
