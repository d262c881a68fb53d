/// Shell quoting for paths and names in suggested commands.
extension String {
    /// This text as one shell word, quoted only if necessary.
    public var shellWord: String {
        let isPlain = !isEmpty && allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_-./:=,@+%".contains($0)) }
        return isPlain ? self : "'" + replacing("'", with: #"'\''"#) + "'"
    }
}
