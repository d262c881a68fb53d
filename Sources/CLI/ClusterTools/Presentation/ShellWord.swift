/// Paths and names inside the commands that people are told to type.
extension String {
    /// This text as one word of a shell, quoted only where that is needed.
    public var shellWord: String {
        let isPlain = !isEmpty && allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_-./:=,@+%".contains($0)) }
        return isPlain ? self : "'" + replacing("'", with: #"'\''"#) + "'"
    }
}
