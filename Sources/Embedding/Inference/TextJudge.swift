import CJudgeWeights

/// A classifier that reads two English facts and says whether the later one replaces the earlier one.
///
/// It is the default reranker with a low-rank adapter, one more embedding and a head of its own. `training/` makes those
/// weights, and they are part of the executable. A call computes on its caller's thread.
public final class TextJudge: Sendable {
    /// The number of tokens of a pair, with the three special ones.
    static let tokensMax = 128
    /// The IDs of the ten digits. The other IDs below `firstWord` are special tokens, punctuation and single letters.
    private static let digits: ClosedRange<Int32> = 1_014...1_023
    private static let firstWord: Int32 = 1_996

    private let tokenizer: WordPiece
    private let model: Encoder
    /// For each of the two texts, what is added to a token that the other text has too.
    private let sharedToken: [[Float]]
    private let headWeights: [Float]
    private let headBias: Float
    private let scratches = ScratchPool(idleMax: 4, for: .bertWithHead)

    /// - Parameter directory: The folder of the default reranker.
    /// - Throws: An error that names the missing or invalid file, also if it has other weights than that reranker.
    public convenience init(directory: String) throws(EmbeddingError) {
        let base = try ModelFile(path: "\(directory)/\(TextEmbedder.weightsName)")
        guard base.contentHash() == KnownModel.defaultReranker.weights.sha256 else {
            throw EmbeddingError(file: base.path, message: "does not have the weights of the default reranker")
        }
        let weights = UnsafeRawBufferPointer(start: mneme_judge_weights(), count: mneme_judge_weights_byte_count())
        try self.init(
            base: base, adapter: ModelFile(name: "judge.safetensors", staticBytes: weights),
            tokenizer: WordPiece(directory: directory), integers: IntegerKernels.chosen()?.coarse)
    }

    private init(
        base: ModelFile, adapter: ModelFile, tokenizer: WordPiece, integers: IntegerKernels?
    ) throws(EmbeddingError) {
        let width = Encoder.Family.bertWithHead.width
        let shared = try adapter.tensorOfHalves("shared", shape: [2, width])
        sharedToken = [Array(shared[..<width]), Array(shared[width...])]
        headWeights = try adapter.tensorOfHalves("head.weight", shape: [width])
        headBias = try adapter.tensorOfHalves("head.bias", shape: [1])[0]
        model = try Encoder(
            file: base, adapter: adapter, family: .bertWithHead, tokenCount: tokenizer.vocabularyCount,
            kernels: (integers?.floats ?? .fastest).table, integers: integers?.table)
        self.tokenizer = tokenizer
    }

    /// Returns a value above 0 if `later` probably replaces `earlier`, and down to about -6 if it certainly does not.
    public func logit(of later: String, replacing earlier: String) -> Float {
        let (first, second) = Self.segments(tokenizer.ids(of: earlier), tokenizer.ids(of: later))
        let additions =
            additions(to: first, ofSegment: 0, beside: second)
            + additions(to: second, ofSegment: 1, beside: first)
        return scratches.with { scratch in
            let state = model.firstState(
                of: first + second, secondSegmentStart: first.count, additions: additions, scratch: scratch)
            return headWeights.indices.reduce(headBias) { $0 + state[$1] * headWeights[$1] }
        }
    }

    /// Returns `[CLS] earlier [SEP]` and `later [SEP]`. If they are too long together, the longer text is cut first.
    static func segments(_ earlier: [Int32], _ later: [Int32]) -> (first: [Int32], second: [Int32]) {
        let room = tokensMax - 3
        let earlierWords = earlier.dropFirst().dropLast()
        let laterWords = later.dropFirst().dropLast()
        let first = earlierWords.prefix(max(room / 2, room - laterWords.count))
        let second = laterWords.prefix(room - first.count)
        return (Array(earlier.prefix(1) + first + earlier.suffix(1)), Array(second + later.suffix(1)))
    }

    private func additions(to tokens: [Int32], ofSegment segment: Int, beside other: [Int32]) -> [[Float]?] {
        tokens.map { token in
            let isWordOrDigit = token >= Self.firstWord || Self.digits.contains(token)
            return isWordOrDigit && other.contains(token) ? sharedToken[segment] : nil
        }
    }
}
