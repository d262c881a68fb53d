/// An error from the vector index.
///
/// Callers are expected to handle these errors. None of them indicates a bug in the index itself.
public enum VectorIndexError: Error, Equatable, CustomStringConvertible {
    /// A parameter is out of range.
    case parameter(String)
    /// A vector or query that has the wrong length, is not finite, or is not of unit length.
    case vector(String)
    /// All slots are used. Rebuild the index, or create it with a larger `slotsMax`.
    case full(slots: Int)
    /// A system call failed.
    case system(String)
    /// The file is not an index file, or is corrupt, truncated or inconsistent.
    case damaged(String)
    /// The file has a different format version or different parameters. Rebuild the index from the source data.
    case incompatible(String)

    public var description: String {
        switch self {
        case .parameter(let text): "vector index parameter: \(text)"
        case .vector(let text): "vector: \(text)"
        case .full(let slots): "all \(slots) slots of the vector index are in use"
        case .system(let text): "vector index: \(text)"
        case .damaged(let text): "vector index file is corrupt: \(text)"
        case .incompatible(let text): "vector index file is incompatible: \(text)"
        }
    }
}
