// Turns texts into unit vectors with a small transformer.
//
// A call computes on its caller's thread and starts no other, so the caller controls parallelism. Different models
// must have different tags, because their vectors cannot be compared.
//
// The products are in 8-bit integers where the processor has instructions for that. The tag is the same with all
// kernels, because their vectors are all close to those of floats (`IntegerParityTests`).

/// Text in, token ids out, between the model's first and last token.
protocol Tokenizer: Sendable {
    /// Every id is below it.
    var vocabularyCount: Int { get }
    /// Two to `WordPiece.tokensMax` ids.
    func ids(of text: String) -> [Int32]
}

public final class TextEmbedder: Sendable {
    /// Floats per vector.
    public var dimension: Int { model.width }

    /// Names inside the model directory.
    public static let weightsName = "model.safetensors"
    static let vocabularyName = KnownModel.englishVocabulary.name

    /// Name and content of the model: vectors may be compared when their tags are equal.
    ///
    /// The digits come from the SHA-256 of the whole file, computed at every start. Size and header would be cheaper,
    /// but a model trained further has the same size and the same header, and its vectors mean something else. Hashing
    /// costs 0.1 s, once per process. The vocabulary needs no digits of its own because the weights decide which one is
    /// accepted.
    public let modelTag: String

    /// Which model the weights are; nil for any other training of a MiniLM, which is taken for English.
    public let known: KnownModel?

    /// The instruction set and the kind of numbers, for the log: "AVX2, 8 bits" or "NEON, floats", for example.
    public let kernelName: String

    private let tokenizer: any Tokenizer
    private let model: Encoder
    private let prefixes: (question: String, text: String)
    private let common: CommonDirection?
    private let scratches: ScratchPool

    /// - Parameter directory: holds `model.safetensors` and the vocabulary that belongs to it.
    /// - Throws: names the file that is missing or wrong.
    public convenience init(directory: String) throws(EmbeddingError) {
        let integers = try IntegerKernels.chosen()
        try self.init(directory: directory, kernels: integers?.floats ?? .fastest, integers: integers)
    }

    /// - Parameter integers: nil computes in floats, which tests hold the integers to.
    convenience init(directory: String, kernels: Kernels, integers: IntegerKernels? = nil) throws(EmbeddingError) {
        let file = try ModelFile(path: "\(directory)/\(TextEmbedder.weightsName)")
        let hash = file.contentHash()
        let known = KnownModel.all.first { $0.weights.sha256 == hash }
        if let known, known.role != .embedder {
            throw EmbeddingError(file: file.path, message: "is the reranker \(known.name), which makes no vectors")
        }
        let tokenizer: any Tokenizer
        if let known, known.isMultilingual {
            tokenizer = try SentencePiece(file: known.vocabulary.mapped(in: directory))
        } else {
            tokenizer = try WordPiece(directory: directory)
        }
        try self.init(file: file, hash: hash, known: known, tokenizer: tokenizer, kernels: kernels, integers: integers)
    }

    init(
        file: ModelFile, hash: String, known: KnownModel?, tokenizer: any Tokenizer, kernels: Kernels,
        integers: IntegerKernels? = nil
    ) throws(EmbeddingError) {
        let model = try Encoder(
            file: file, family: known?.family ?? .bert, tokenCount: tokenizer.vocabularyCount, kernels: kernels.table,
            integers: integers?.table)
        scratches = ScratchPool(idleMax: 4, for: model.family)
        let prefixes = known?.prefixes ?? (question: "", text: "")
        if known?.hasCommonDirection == true {
            let texts = CommonDirection.texts.flatMap { [prefixes.question + $0, prefixes.text + $0] }
            common = CommonDirection(
                of: TextEmbedder.vectors(of: texts, tokenizer, model, EncoderScratch(for: model.family)))
        } else {
            common = nil
        }
        modelTag = "\(known?.name ?? "all-MiniLM-L\(model.layers.count)-v2")@\(hash.prefix(8))"
        kernelName = model.kernelName
        self.model = model
        self.prefixes = prefixes
        self.known = known
        self.tokenizer = tokenizer
    }

    /// - Returns: `dimension` floats of length 1. Texts longer than 256 tokens are embedded by their beginning.
    public func embed(_ text: String) -> [Float] { embed([text])[0] }

    /// The same vectors as one by one, bit for bit, in the same order. Short texts share passes, which spares reading
    /// the weights once per text.
    public func embed(_ texts: [String]) -> [[Float]] {
        plainVectors(of: texts.map { prefixes.text + $0 }).map { common?.removed(from: $0) ?? $0 }
    }

    /// The vector to look for answers with. Most models make the same of a question as of any text.
    public func embed(question: String) -> [Float] {
        let vector = plainVectors(of: [prefixes.question + question])[0]
        return common?.removed(from: vector) ?? vector
    }

    /// What the network makes of exactly these texts.
    func plainVectors(of texts: [String]) -> [[Float]] {
        scratches.with { TextEmbedder.vectors(of: texts, tokenizer, model, $0) }
    }

    /// Exposes the token ids to tests.
    func ids(of text: String) -> [Int32] { tokenizer.ids(of: text) }

    private static func vectors(
        of texts: [String], _ tokenizer: any Tokenizer, _ model: Encoder, _ scratch: EncoderScratch
    ) -> [[Float]] {
        var vectors: [[Float]] = []
        vectors.reserveCapacity(texts.count)
        EncoderScratch.forEachPass(of: texts.lazy.map { tokenizer.ids(of: $0) }) { pass in
            model.embed(pass[...], scratch: scratch) {
                vectors.append(Array(UnsafeBufferPointer(start: $0, count: model.width)))
            }
            return true
        }
        return vectors
    }
}

extension EncoderScratch {
    /// Groups texts, in their order, into passes.
    /// - Parameters:
    ///   - tokensEnough: a pass with so many tokens takes no further text.
    ///   - body: returns whether to go on.
    static func forEachPass(
        of texts: some Sequence<[Int32]>, tokensEnough: Int = tokensMax, _ body: ([[Int32]]) -> Bool
    ) {
        var pass: [[Int32]] = []
        var tokenCount = 0
        for ids in texts {
            if tokenCount >= tokensEnough || tokenCount + ids.count > tokensMax {
                guard body(pass) else { return }
                pass.removeAll(keepingCapacity: true)
                tokenCount = 0
            }
            pass.append(ids)
            tokenCount += ids.count
        }
        if !pass.isEmpty { _ = body(pass) }
    }
}
