import JSON

/// Formats values for messages, which contain no JSON.
extension JSONValue {
    /// The value as a message shows it, such as `(title "a", tags ("x", "y"))`.
    public var words: String {
        switch self {
        case .array(let elements): "(\(elements.map(\.words).joined(separator: ", ")))"
        case .object(let object): "(\(object.members.map { "\($0.key) \($0.value.words)" }.joined(separator: ", ")))"
        default: text
        }
    }
}
