import CTensorKernels
import Glibc

/// Reads a question and a text together and says how well the text answers: a cross-encoder.
///
/// The network is the embedder's, with one output on top of the first token. It runs for every candidate of a recall,
/// and a logit is used once, so it takes the coarse integer kernels. A call computes on its caller's thread and starts
/// no other.
public final class TextReranker: Sendable {
    /// A longer question is cut, special tokens included, so that it leaves room for the text.
    static let questionTokensMax = 64
    /// A larger pass is no faster for each text, and all of it is lost if the caller's time ends in its middle.
    private static let passTokensEnough = 48

    /// The repository of a known model; for other weights `custom@` and the first digits of their SHA-256.
    public let name: String
    /// The instruction set and the kind of numbers, for the log.
    public let kernelName: String
    /// Whether it reads other languages than English.
    public let isMultilingual: Bool

    private let tokenizer: any Tokenizer
    private let model: Encoder
    /// The pooler, packed, and the classifier.
    private let head: (weights: [Float], bias: [Float], output: [Float], outputBias: Float)
    private let scratches: ScratchPool

    /// - Parameter directory: holds `model.safetensors` and the vocabulary that belongs to it.
    /// - Throws: names the file that is missing or wrong.
    public convenience init(directory: String) throws(EmbeddingError) {
        let file = try ModelFile(path: "\(directory)/\(TextEmbedder.weightsName)")
        // The head comes first, or an embedder's folder would be refused for its vocabulary.
        let tokenizer: any Tokenizer =
            try TextReranker.isRoberta(file)
            ? SentencePiece(file: KnownModel.multilingualVocabulary.mapped(in: directory))
            : WordPiece(directory: directory)
        try self.init(file: file, tokenizer: tokenizer, integers: IntegerKernels.chosen()?.coarse)
    }

    /// - Parameter integers: nil computes in floats, which tests hold the integers to.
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

    /// - Throws: if the file has the head of neither family.
    private static func isRoberta(_ file: ModelFile) throws(EmbeddingError) -> Bool {
        if file.shape(of: "classifier.out_proj.weight") != nil { return true }
        guard file.shape(of: "classifier.weight") != nil else {
            throw EmbeddingError(file: file.path, message: "is no reranker: it has no tensor `classifier.weight`")
        }
        return false
    }

    /// Scores the texts in their order, short ones several in a pass. A score does not depend on the other texts.
    /// - Parameter take: gets the logits of one pass, from about -11 for no answer to 11 for a sure one, and returns
    ///   whether to go on. Question and text together are read up to 256 tokens.
    public func score(_ texts: [String], for question: String, take: ([Float]) -> Bool) {
        let asked = TextReranker.cut(tokenizer.ids(of: question), to: TextReranker.questionTokensMax)
        // RoBERTa has two separators between the question and the text, where BERT has one.
        let first = isMultilingual ? asked + asked.suffix(1) : asked
        let pairs = texts.lazy.map { [tokenizer] text in
            TextReranker.cut(first + tokenizer.ids(of: text).dropFirst(), to: WordPiece.tokensMax)
        }
        scratches.with { scratch in
            EncoderScratch.forEachPass(of: pairs, tokensEnough: TextReranker.passTokensEnough) { pass in
                let states = model.firstStates(pass[...], secondSegmentStart: first.count, scratch: scratch)
                return take(logits(of: states, count: pass.count, scratch: scratch))
            }
        }
    }

    /// Keeps the beginning, and the separator at the end.
    private static func cut(_ ids: [Int32], to count: Int) -> [Int32] {
        ids.count <= count ? ids : Array(ids.prefix(count - 1) + ids.suffix(1))
    }

    private func logits(of states: UnsafePointer<Float>, count: Int, scratch: EncoderScratch) -> [Float] {
        let width = model.width
        model.kernels.linear(states, count, width, head.weights, head.bias, width, MNEME_ACTIVATION_NONE, scratch.wide)
        return (0..<count).map { row in
            var logit = head.outputBias
            for index in 0..<width { logit += tanhf(scratch.wide[row * width + index]) * head.output[index] }
            return logit
        }
    }
}
