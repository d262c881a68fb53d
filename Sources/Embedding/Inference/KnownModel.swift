import MnemeCrypto

/// A model that Mneme knows by name, with the location where it is published and the files that it consists of.
///
/// Every file is pinned by size and SHA-256, so it can safely come from any mirror or copy.
public struct KnownModel: Hashable, Sendable {
    /// The purpose of a model.
    public enum Role: String, Sendable {
        /// Turns a text into a vector.
        case embedder
        /// Scores how well a text matches a query, reading both together.
        case reranker
    }

    /// One file of a model, pinned by size and checksum.
    public struct File: Hashable, Sendable {
        public var name: String
        public var byteCount: Int
        /// The checksum as 64 lower-case hexadecimal digits.
        public var sha256: String

        /// Whether the file at `path` has the expected checksum. It reads the whole file.
        public func isAt(_ path: String) -> Bool {
            // An unreadable file does not match, whatever the reason.
            guard let file = try? MappedFile(path: path, byteCountMax: byteCount) else { return false }
            return withExtendedLifetime(file) { matches(file.bytes) }
        }

        /// Whether `content` has the expected size and checksum.
        public func matches(_ content: UnsafeRawBufferPointer) -> Bool {
            content.count == byteCount && SHA256Digest.hexadecimal(of: content) == sha256
        }

        /// Maps a tokeniser's vocabulary file and verifies its checksum.
        func mapped(in directory: String) throws(EmbeddingError) -> MappedFile {
            let file = try MappedFile(path: "\(directory)/\(name)", byteCountMax: 1 << 24)
            guard SHA256Digest.hexadecimal(of: file.bytes) == sha256 else {
                throw EmbeddingError(
                    file: file.path, message: "does not match the model's vocabulary (SHA-256 differs)")
            }
            return file
        }
    }

    /// The publisher's account on the Hugging Face hub.
    public var owner: String
    public var name: String
    /// The commit of its repository that has the pinned files.
    public var revision: String
    public var role: Role
    public var summary: String
    public var vocabulary = KnownModel.englishVocabulary
    public var weights: File
    /// The prefixes that the model was trained to expect before a query and before a document.
    var prefixes = (question: "", text: "")
    /// Whether the model's vectors all point in nearly the same direction. See `CommonDirection`.
    var hasCommonDirection = false
    /// The architecture of an embedder. A reranker's architecture is detected from its tensor names.
    var family = Encoder.Family.bert
    /// The number of components in an embedder's vectors, for estimates before its files are loaded.
    public var dimension = 384

    public var repository: String { "\(owner)/\(name)" }
    /// The model's files in download order. The weights are last, so their presence means that the download is
    /// complete.
    public var files: [File] { [vocabulary, weights] }
    public var isMultilingual: Bool { vocabulary != KnownModel.englishVocabulary }

    public static func == (left: KnownModel, right: KnownModel) -> Bool { left.repository == right.repository }
    public func hash(into hasher: inout Hasher) { hasher.combine(repository) }

    /// Finds a model by its name, its repository or the URL of its page, ignoring case.
    public static func named(_ text: String) -> KnownModel? {
        let wanted = text.lowercased().split { $0 == "/" || $0.isWhitespace }.joined(separator: "/")
        return all.first { model in
            [model.name, model.repository, "huggingface.co/\(model.repository)"]
                .contains { wanted == $0.lowercased() || wanted == "https:/" + $0.lowercased() }
        }
    }
}

extension KnownModel {
    public static let all = [
        defaultEmbedder, miniLML12, e5Small, multilingual, multilingualBase, defaultReranker, multilingualReranker,
    ]

    /// The models that `mneme model fetch` downloads if none is named.
    public static let defaults = [defaultEmbedder, defaultReranker]

    public static let defaultEmbedder = KnownModel(
        owner: "sentence-transformers", name: "all-MiniLM-L6-v2", revision: "1110a243fdf4706b3f48f1d95db1a4f5529b4d41",
        role: .embedder, summary: "English, 6 layers; the default",
        weights: weights(90_868_376, "53aa51172d142c89d9012cce15ae4d6cc0ca6895895114379cacb4fab128d9db"))

    static let miniLML12 = KnownModel(
        owner: "sentence-transformers", name: "all-MiniLM-L12-v2", revision: "a50ef00143b4d5391434df20ae11632588ac25be",
        role: .embedder, summary: "English, 12 layers",
        weights: weights(133_466_304, "d2d541e5f101695ae495eacd867a8d025ecfe8f9674fb23aa6cf93cdb60a5542"))

    static let e5Small = KnownModel(
        owner: "intfloat", name: "e5-small-v2", revision: "ffb93f3bd4047442299a41ebb6fa998a38507c52",
        role: .embedder, summary: "English, 12 layers, trained on questions",
        weights: weights(133_466_304, "45bfa60070649aae2244fbc9d508537779b93b6f353c17b0f95ceccb1c5116c1"),
        prefixes: (question: "query: ", text: "passage: "), hasCommonDirection: true)

    static let multilingual = KnownModel(
        owner: "sentence-transformers", name: "paraphrase-multilingual-MiniLM-L12-v2",
        revision: "e8f8c211226b894fcb81acc59f3b34ba3efd5f42", role: .embedder, summary: "50 languages, 12 layers",
        vocabulary: multilingualVocabulary,
        weights: weights(470_641_600, "eaa086f0ffee582aeb45b36e34cdd1fe2d6de2bef61f8a559a1bbc9bd955917b"))

    static let multilingualBase = KnownModel(
        owner: "sentence-transformers", name: "paraphrase-multilingual-mpnet-base-v2",
        revision: "4328cf26390c98c5e3c738b4460a05b95f4911f5", role: .embedder,
        summary: "50 languages, 12 layers of twice the width; more accurate", vocabulary: multilingualVocabulary,
        weights: weights(1_112_201_288, "b5722100700c48b74c9c199c5f39ff9493c94d1497f719e791d4bc3861d7714a"),
        family: .robertaBase, dimension: 768)

    public static let defaultReranker = KnownModel(
        owner: "cross-encoder", name: "ms-marco-MiniLM-L6-v2", revision: "233902d25c440f23af6f7d6e94d2946bac0bee0a",
        role: .reranker, summary: "English; reranks the top candidates of a recall",
        weights: weights(90_870_598, "821d1aa69520101d6e0737f78a042ae25b19e5cb9160701909d10434f4aeb0ae"))

    public static let multilingualReranker = KnownModel(
        owner: "cross-encoder", name: "mmarco-mMiniLMv2-L12-H384-v1",
        revision: "1427fd652930e4ba29e8149678df786c240d8825", role: .reranker,
        summary: "multilingual; reranks the top candidates of a recall", vocabulary: multilingualVocabulary,
        weights: weights(470_592_698, "5daeca2481a76b5976a2bdc32f0a78532b6716da4f8cd3ff59460ef8d2f359b4"))

    static let multilingualVocabulary = File(
        name: "sentencepiece.bpe.model", byteCount: 5_069_051,
        sha256: "cfc8146abe2a0488e9e2a0c56de7952f7c11ab059eca145a0a727afce0db2865")

    public static let englishVocabulary = File(
        name: "vocab.txt", byteCount: 231_508,
        sha256: "07eced375cec144d27c900241f3e339478dec958f92fddbc551f295c992038a3")

    private static func weights(_ byteCount: Int, _ sha256: String) -> File {
        File(name: TextEmbedder.weightsName, byteCount: byteCount, sha256: sha256)
    }
}
