/// Converts text into token IDs, enclosed in the model's start and end tokens.
protocol Tokenizer: Sendable {
    /// The size of the vocabulary. Every token ID is less than this.
    var vocabularyCount: Int { get }
    /// Returns between two and `WordPiece.tokensMax` token IDs.
    func ids(of text: String) -> [Int32]
}

/// Turns texts into unit vectors with a small transformer.
///
/// A call computes on its caller's thread and starts no other, so the caller controls parallelism. Different models
/// must have different tags, because their vectors cannot be compared.
///
/// Matrix products use 8-bit integers if the processor has instructions for them. The tag is the same for all kernels,
/// because their vectors are all close to the floating-point ones (`IntegerParityTests`).
public final class TextEmbedder: Sendable {
    /// The number of floats per vector.
    public var dimension: Int { model.width }

    /// The name of the weights file in a model directory.
    public static let weightsName = "model.safetensors"
    static let vocabularyName = KnownModel.englishVocabulary.name

    /// Identifies the model by name and content. Vectors are comparable if their tags are equal.
    ///
    /// The hexadecimal suffix comes from the SHA-256 of the whole weights file, which takes 0.1 s once per process.
    /// File size and header would be cheaper, but a fine-tuned model has the same size and header and produces
    /// incompatible vectors. The vocabulary is not part of the tag, because the weights determine which vocabulary is
    /// accepted.
    public let modelTag: String

    /// The known model that these weights belong to. Nil for a custom-trained MiniLM, which is assumed to be English.
    public let known: KnownModel?

    /// The instruction set and number format, for the log, such as "AVX2, 8 bits" or "NEON, floats".
    public let kernelName: String

    private let tokenizer: any Tokenizer
    private let model: Encoder
    private let prefixes: (question: String, text: String)
    private let common: CommonDirection?
    private let scratches: ScratchPool

    /// Loads a model.
    /// - Parameter directory: Contains `model.safetensors` and the matching vocabulary.
    /// - Throws: An error that names the missing or invalid file.
    public convenience init(directory: String) throws(EmbeddingError) {
        let integers = try IntegerKernels.chosen()
        try self.init(directory: directory, kernels: integers?.floats ?? .fastest, integers: integers)
    }

    /// - Parameter integers: Nil computes in floats, which tests use as the reference for the integer kernels.
    convenience init(directory: String, kernels: Kernels, integers: IntegerKernels? = nil) throws(EmbeddingError) {
        let file = try ModelFile(path: "\(directory)/\(TextEmbedder.weightsName)")
        let hash = file.contentHash()
        let known = KnownModel.all.first { $0.weights.sha256 == hash }
        if let known, known.role != .embedder {
            throw EmbeddingError(file: file.path, message: "is the reranker \(known.name), not an embedding model")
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

    /// Returns a unit vector of `dimension` floats. Only the first 256 tokens of a longer text are embedded.
    public func embed(_ text: String) -> [Float] { embed([text])[0] }

    /// Embeds several texts, with results that are bit-identical to embedding them one by one. Short texts share a
    /// forward pass, which avoids reading the weights once per text.
    public func embed(_ texts: [String]) -> [[Float]] {
        plainVectors(of: texts.map { prefixes.text + $0 }).map { common?.removed(from: $0) ?? $0 }
    }

    /// Embeds a search query. For most models the result is the same as for any other text.
    public func embed(question: String) -> [Float] {
        let vector = plainVectors(of: [prefixes.question + question])[0]
        return common?.removed(from: vector) ?? vector
    }

    /// Embeds a text or a search query with the help of a second thread, with the same result as without it.
    public func embed(_ text: String, isQuestion: Bool, helper: HelperThread) -> [Float] {
        guard model.integers != nil else { return isQuestion ? embed(question: text) : embed(text) }
        let ids = tokenizer.ids(of: (isQuestion ? prefixes.question : prefixes.text) + text)
        let vector = scratches.with { first in
            scratches.with { second in model.embed(ids, scratches: [first, second], helper: helper) }
        }
        return common?.removed(from: vector) ?? vector
    }

    /// Returns the network's raw output, without adding a prefix or removing the common direction.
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
        }
        return vectors
    }
}

extension EncoderScratch {
    /// Groups texts into forward passes, preserving their order.
    static func forEachPass(of texts: some Sequence<[Int32]>, _ body: ([[Int32]]) -> Void) {
        var pass: [[Int32]] = []
        var tokenCount = 0
        for ids in texts {
            if tokenCount + ids.count > tokensMax {
                body(pass)
                pass.removeAll(keepingCapacity: true)
                tokenCount = 0
            }
            pass.append(ids)
            tokenCount += ids.count
        }
        if !pass.isEmpty { body(pass) }
    }
}
