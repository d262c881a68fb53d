/// A memory or record whose text an embedding endpoint refused. It is found by its words only.
///
/// The refusal is stored in place of the text's vectors. It is therefore replicated, and goes when the text changes or
/// the model is dropped.
public enum RefusedText: Hashable, Sendable {
    case memory(id: String)
    case record(space: RecordSpace, key: String)

    /// The vectors that stand for a refusal. No model's unit vector equals them.
    public static let marker: [[Float]] = [[0]]
    package static let conditionSQL = "vectors = x'0000'"
}
