/// The reason that a model cannot be loaded, with a message for the operator.
///
/// These messages are logged, so they never contain a text that was to be embedded.
public struct EmbeddingError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The path of the faulty file, or the name of the faulty environment variable.
    public var file: String
    /// A description of the fault.
    public var message: String

    public init(file: String, message: String) {
        self.file = file
        self.message = message
    }

    public var description: String { "\(file): \(message)" }
}
