import CTensorKernels

/// The weights of a BERT encoder with any number of layers and any vocabulary size, laid out for the kernels.
///
/// Matrices are copied into a packed layout, as floats or quantised to 8 bits. Word embeddings are read in place from
/// the mapped file. Nothing changes after `init`, so threads can share a model. A file whose tensors do not match the
/// architecture is rejected.
final class Encoder: @unchecked Sendable {
    // Sendable: every property is `let`. The memory behind the pointers is written only in `init`, before the object is
    // shared, and is kept alive by `file` and `arena`.

    static let headCount = 12
    /// The maximum number of tokens in a text. Only this many of the model's 512 position embeddings are used.
    static let positionCount = WordPiece.tokensMax

    /// The parameters that differ between the supported architectures. The defaults are those of MiniLM.
    struct Family {
        /// The prefix of every tensor name.
        var prefix = ""
        /// The row of the position embeddings that belongs to a text's first token.
        var firstPosition = 0
        var segmentCount = 2
        /// The value added to the variance in layer normalisation.
        var epsilon: Float = 1e-12
        /// The hidden size in floats per token: 384 or 768.
        var width = 384

        var innerWidth: Int { 4 * width }

        static let bert = Family()
        static let bertWithHead = Family(prefix: "bert.")
        /// RoBERTa's positions start after its padding token, and it does not use segment IDs.
        static let robertaWithHead = Family(prefix: "roberta.", firstPosition: 2, segmentCount: 1, epsilon: 1e-5)
        static let robertaBase = Family(firstPosition: 2, segmentCount: 1, epsilon: 1e-5, width: 768)
    }

    /// A fully connected layer.
    struct Linear {
        /// Packed floats, or the output of `mneme_round_weights` if the model uses integer kernels.
        var weights: UnsafePointer<Float>
        var bias: UnsafePointer<Float>
    }

    /// The parameters of a layer normalisation.
    struct Norm {
        var gain: UnsafePointer<Float>
        var shift: UnsafePointer<Float>
    }

    struct Layer {
        /// The query, key and value projections, fused into one matrix.
        var joined: Linear
        var attentionOutput: Linear
        var attentionNorm: Norm
        var up: Linear
        var down: Linear
        var outputNorm: Norm
    }

    let kernels: mneme_kernels
    /// The integer kernels for matrix products, or nil to compute them in floats with `kernels`.
    let integers: mneme_integer_kernels?
    let vocabularyCount: Int
    let family: Family
    let words: UnsafeRawBufferPointer
    /// The sums of the position and segment embeddings: all positions of segment 0, then all of segment 1.
    let positions: UnsafePointer<Float>
    let inputNorm: Norm
    let layers: [Layer]
    private let file: ModelFile
    private let arena: FloatArena

    /// - Parameters:
    ///   - adapter: Has two factors for each matrix of the layers, whose product is added to that matrix.
    ///   - tokenCount: The size of the tokeniser's vocabulary.
    init(
        file: ModelFile, adapter: ModelFile? = nil, family: Family = .bert, tokenCount: Int, kernels: mneme_kernels,
        integers: mneme_integer_kernels? = nil
    ) throws(EmbeddingError) {
        let wordsName = family.prefix + "embeddings.word_embeddings.weight"
        // Some models have more rows than their tokeniser has tokens. The cap exceeds the row count of any valid file.
        let rows = file.shape(of: wordsName)?.first ?? 0
        vocabularyCount = max(tokenCount, min(rows, ModelFile.byteCountMax))
        words = try file.data(of: wordsName, shape: [vocabularyCount, family.width])
        let loader = EncoderLoader(file: file, adapter: adapter, family: family, integers: integers)
        positions = try loader.positions()
        inputNorm = try loader.norm("embeddings.LayerNorm")
        var layers: [Layer] = []
        for index in 0..<loader.layerCount { layers.append(try loader.layer(index)) }
        self.layers = layers
        self.family = family
        self.kernels = kernels
        self.integers = integers
        self.file = file
        arena = loader.arena
    }

    /// The instruction set and number format, such as "AVX2, 8 bits".
    var kernelName: String {
        integers.map { String(cString: $0.name) + ", 8 bits" } ?? String(cString: kernels.name) + ", floats"
    }
}

/// Reads tensors by name and packs the matrices.
private struct EncoderLoader {
    private static let layerCountMax = 48

    let layerCount: Int
    let arena: FloatArena
    private let file: ModelFile
    private let adapter: ModelFile?
    private let family: Encoder.Family
    private let integers: mneme_integer_kernels?
    private let width: Int
    private let inner: Int

    init(file: ModelFile, adapter: ModelFile?, family: Encoder.Family, integers: mneme_integer_kernels?) {
        self.file = file
        self.adapter = adapter
        self.family = family
        width = family.width
        inner = family.innerWidth
        let prefix = family.prefix
        self.integers = integers
        // A file without any layer is rejected later, when the first layer is read.
        layerCount =
            (1..<Self.layerCountMax).first { file.shape(of: "\(prefix)encoder.layer.\($0).output.dense.bias") == nil }
            ?? Self.layerCountMax
        // Each layer needs four matrices with their biases, and the gains and shifts of two layer norms.
        var perLayer = [width, width, width, width]
        for (outputs, inputs) in [(3 * width, width), (width, width), (inner, width), (width, inner)] {
            perLayer += [Self.packedCount(outputs, inputs, isRounded: integers != nil), outputs]
        }
        let once = [2 * Encoder.positionCount * width, width, width]
        arena = FloatArena(counts: once + repeatElement(perLayer, count: layerCount).joined())
    }

    func layer(_ index: Int) throws(EmbeddingError) -> Encoder.Layer {
        let name = "encoder.layer.\(index)"
        let joined = ["query", "key", "value"].map { "\(name).attention.self.\($0)" }
        return Encoder.Layer(
            joined: try linear(joined, outputs: width, inputs: width),
            attentionOutput: try linear(["\(name).attention.output.dense"], outputs: width, inputs: width),
            attentionNorm: try norm("\(name).attention.output.LayerNorm"),
            up: try linear(["\(name).intermediate.dense"], outputs: inner, inputs: width),
            down: try linear(["\(name).output.dense"], outputs: width, inputs: inner),
            outputNorm: try norm("\(name).output.LayerNorm"))
    }

    func norm(_ name: String) throws(EmbeddingError) -> Encoder.Norm {
        Encoder.Norm(
            gain: arena.take(copying: try tensor("\(name).weight", [width])),
            shift: arena.take(copying: try tensor("\(name).bias", [width])))
    }

    func positions() throws(EmbeddingError) -> UnsafePointer<Float> {
        let positions = try tensor("embeddings.position_embeddings.weight", [family.firstPosition + 512, width])
        let segments = try tensor("embeddings.token_type_embeddings.weight", [family.segmentCount, width])
        let first = family.firstPosition * width
        let lastSegment = (family.segmentCount - 1) * width
        let count = Encoder.positionCount * width
        let sums = arena.take(2 * count)
        for index in 0..<count {
            sums[index] = positions[first + index] + segments[index % width]
            sums[count + index] = positions[first + index] + segments[lastSegment + index % width]
        }
        return UnsafePointer(sums)
    }

    /// Stacks the named matrices, each with `outputs` rows, into one packed layer.
    private func linear(_ names: [String], outputs: Int, inputs: Int) throws(EmbeddingError) -> Encoder.Linear {
        var weights = [Float]()
        var bias = [Float]()
        for name in names {
            weights += try matrix(name, outputs: outputs, inputs: inputs)
            bias += try tensor("\(name).bias", [outputs])
        }
        let packed = arena.take(Self.packedCount(bias.count, inputs, isRounded: integers != nil))
        if var integers {
            mneme_round_weights(&integers, weights, bias.count, inputs, packed)
        } else {
            mneme_pack_weights(weights, bias.count, inputs, packed)
        }
        return Encoder.Linear(weights: packed, bias: arena.take(copying: bias))
    }

    /// Returns the weights of a linear layer, plus the transposed product of the adapter's factors.
    private func matrix(_ name: String, outputs: Int, inputs: Int) throws(EmbeddingError) -> [Float] {
        let weights = try tensor("\(name).weight", [outputs, inputs])
        guard let adapter else { return weights }
        let rank = adapter.shape(of: "\(name).up")?.first ?? 0
        let down = try adapter.tensorOfHalves("\(name).down", shape: [inputs, rank])
        let up = try adapter.tensorOfHalves("\(name).up", shape: [rank, outputs])
        let upByOutput = up.indices.map { up[$0 % rank * outputs + $0 / rank] }
        var packedDown = down
        mneme_pack_weights(down, inputs, rank, &packedDown)
        let noBias = [Float](repeating: 0, count: inputs)
        var sum = weights
        Kernels.fastest.table.linear(upByOutput, outputs, rank, packedDown, noBias, inputs, MNEME_ACTIVATION_NONE, &sum)
        for index in sum.indices { sum[index] += weights[index] }
        return sum
    }

    private func tensor(_ name: String, _ shape: [Int]) throws(EmbeddingError) -> [Float] {
        try file.tensor(family.prefix + name, shape: shape)
    }

    /// The size of a packed matrix, in floats.
    private static func packedCount(_ outputs: Int, _ inputs: Int, isRounded: Bool) -> Int {
        isRounded ? mneme_rounded_byte_count(outputs, inputs) / MemoryLayout<Float>.stride : outputs * inputs
    }
}
