/// Why there is no embedder, in words for the operator.
///
/// These messages are logged, so they never contain a text that was to be embedded.
public struct EmbeddingError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Path of the file that is at fault, or the name of the environment variable.
    public var file: String
    /// What is wrong with it.
    public var message: String

    public init(file: String, message: String) {
        self.file = file
        self.message = message
    }

    public var description: String { "\(file): \(message)" }
}
