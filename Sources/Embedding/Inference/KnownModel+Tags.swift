/// How a cluster names the known models: by the tags that stand with their vectors.
extension KnownModel {
    public static let embedders = all.filter { $0.role == .embedder }

    /// The models that a release has had as its default. A store that got its vectors from one of them keeps it, so
    /// this list only grows.
    public static let releasedDefaultTags = ["all-MiniLM-L6-v2@53aa5117"]

    /// What `TextEmbedder.modelTag` is for this model's files.
    public var tag: String { "\(name)@\(weights.sha256.prefix(8))" }

    public static func tagged(_ tag: String) -> KnownModel? { embedders.first { $0.tag == tag } }
}
