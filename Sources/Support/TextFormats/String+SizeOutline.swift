/// Recognizes an erased text without a hash of it.
extension String {
    /// The size of a text and four bits of it. That tells most edits from a copy, and cannot confirm a guess.
    package var sizeOutline: String { "\(utf8.count) \(utf8.reduce(0, &+) % 16)" }
}
