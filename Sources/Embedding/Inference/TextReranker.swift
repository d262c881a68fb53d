import CTensorKernels
import Glibc

/// A cross-encoder, which reads a query and a text together and scores how well the text matches.
///
/// It uses the same network as the embedder, with a one-output classifier on the first token. It runs for every
/// candidate of a recall and its scores are never stored, so it uses the faster, less precise integer kernels. A call
/// computes on its caller's thread and starts no other.
///
/// An exit after an early layer would need a trained classifier for each model.
public final class TextReranker: Sendable {
    /// A query is truncated to this many tokens, including special tokens, to leave space for the text.
    static let questionTokensMax = 64

    /// The repository of a known model. For other weights it is `custom@` followed by the start of their SHA-256.
    public let name: String
    /// The instruction set and number format, for the log.
    public let kernelName: String
    /// Whether the model supports languages other than English.
    public let isMultilingual: Bool

    private let tokenizer: any Tokenizer
    private let model: Encoder
    /// The packed pooler layer and the classifier.
    private let head: (weights: [Float], bias: [Float], output: [Float], outputBias: Float)
    private let scratches: ScratchPool

    /// Loads a reranker.
    /// - Parameter directory: Contains `model.safetensors` and the matching vocabulary.
    /// - Throws: An error that names the missing or invalid file.
    public convenience init(directory: String) throws(EmbeddingError) {
        let file = try ModelFile(path: "\(directory)/\(TextEmbedder.weightsName)")
        // Check the classifier head first, so that an embedder's folder is not rejected with a vocabulary error.
        let tokenizer: any Tokenizer =
            try TextReranker.isRoberta(file)
            ? SentencePiece(file: KnownModel.multilingualVocabulary.mapped(in: directory))
            : WordPiece(directory: directory)
        try self.init(file: file, tokenizer: tokenizer, integers: IntegerKernels.chosen()?.coarse)
    }

    /// - Parameter integers: Nil computes in floats, which tests use as the reference for the integer kernels.
    init(file: ModelFile, tokenizer: any Tokenizer, integers: IntegerKernels?) throws(EmbeddingError) {
        isMultilingual = try TextReranker.isRoberta(file)
        let family: Encoder.Family = isMultilingual ? .robertaWithHead : .bertWithHead
        let width = family.width
        scratches = ScratchPool(idleMax: 4, for: family)
        let (dense, output) =
            isMultilingual ? ("classifier.dense", "classifier.out_proj") : ("bert.pooler.dense", "classifier")
        let pooler = try file.tensor("\(dense).weight", shape: [width, width])
        var packed = pooler
        mneme_pack_weights(pooler, width, width, &packed)
        head = (
            weights: packed, bias: try file.tensor("\(dense).bias", shape: [width]),
            output: try file.tensor("\(output).weight", shape: [1, width]),
            outputBias: try file.tensor("\(output).bias", shape: [1])[0]
        )
        model = try Encoder(
            file: file, family: family,
            tokenCount: tokenizer.vocabularyCount, kernels: (integers?.floats ?? .fastest).table,
            integers: integers?.table)
        let hash = file.contentHash()
        name = KnownModel.all.first { $0.weights.sha256 == hash }?.repository ?? "custom@\(hash.prefix(8))"
        kernelName = model.kernelName
        self.tokenizer = tokenizer
    }

    /// - Throws: If the file has neither a BERT nor a RoBERTa classifier head.
    private static func isRoberta(_ file: ModelFile) throws(EmbeddingError) -> Bool {
        if file.shape(of: "classifier.out_proj.weight") != nil { return true }
        guard file.shape(of: "classifier.weight") != nil else {
            throw EmbeddingError(file: file.path, message: "is not a reranker: it has no tensor `classifier.weight`")
        }
        return false
    }

    /// Scores a text, from about -11 (irrelevant) to 11 (certainly relevant). Query and text together are truncated to
    /// 256 tokens.
    public func logit(of text: String, for question: String) -> Float {
        let queryIDs = TextReranker.cut(tokenizer.ids(of: question), to: TextReranker.questionTokensMax)
        // RoBERTa has two separators between the query and the text, where BERT has one.
        let first = isMultilingual ? queryIDs + queryIDs.suffix(1) : queryIDs
        let pair = TextReranker.cut(first + tokenizer.ids(of: text).dropFirst(), to: WordPiece.tokensMax)
        return scratches.with { scratch in
            logit(of: model.firstState(of: pair, secondSegmentStart: first.count, scratch: scratch), scratch: scratch)
        }
    }

    /// Truncates token IDs to `count`, keeping the final separator.
    private static func cut(_ ids: [Int32], to count: Int) -> [Int32] {
        ids.count <= count ? ids : Array(ids.prefix(count - 1) + ids.suffix(1))
    }

    private func logit(of state: UnsafePointer<Float>, scratch: EncoderScratch) -> Float {
        let width = model.width
        model.kernels.linear(state, 1, width, head.weights, head.bias, width, MNEME_ACTIVATION_NONE, scratch.wide)
        return (0..<width).reduce(head.outputBias) { $0 + tanhf(scratch.wide[$1]) * head.output[$1] }
    }
}
