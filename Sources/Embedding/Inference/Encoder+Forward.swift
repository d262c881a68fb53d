import CTensorKernels

/// The working memory of one forward pass of up to `tokensMax` tokens. Only one thread may use it at a time.
final class EncoderScratch: @unchecked Sendable {
    // Sendable: it moves between threads only through `ScratchPool`, which lends it to one caller at a time.

    /// A pass holds as many tokens as the longest text. Larger passes overflow the L2 cache and measured no faster.
    static let tokensMax = WordPiece.tokensMax

    /// The hidden state of each token.
    let state: UnsafeMutablePointer<Float>
    /// A sublayer's output, which is added to the hidden state through the residual connection.
    let change: UnsafeMutablePointer<Float>
    /// The widest intermediate result: first the queries, keys and values, then the feed-forward layer.
    let wide: UnsafeMutablePointer<Float>
    let attention: UnsafeMutablePointer<Float>
    /// The input of an integer matrix product, quantised to 8 bits.
    let levels: UnsafeMutablePointer<Float>
    private let arena: FloatArena

    init(for family: Encoder.Family) {
        let counts = [
            EncoderScratch.tokensMax * family.width, EncoderScratch.tokensMax * family.width,
            EncoderScratch.tokensMax * family.innerWidth,
            mneme_attention_scratch_count(EncoderScratch.tokensMax),
            mneme_levels_byte_count(EncoderScratch.tokensMax, family.innerWidth) / MemoryLayout<Float>.stride,
        ]
        arena = FloatArena(counts: counts)
        state = arena.take(counts[0])
        change = arena.take(counts[1])
        wide = arena.take(counts[2])
        attention = arena.take(counts[3])
        levels = arena.take(counts[4])
    }
}

/// The forward pass, which turns token IDs into one vector per text.
///
/// It allocates nothing. Only attention mixes tokens, and it runs per text, so a text's vector is bit-identical
/// regardless of which other texts share the pass.
extension Encoder {
    /// Embeds several texts in one pass. That helps only for texts of a few words: from 16 tokens on, a matrix product
    /// is limited by arithmetic, not by reading its weights.
    /// - Parameters:
    ///   - texts: Token IDs, each below `vocabularyCount`, and at most `EncoderScratch.tokensMax` in total.
    ///   - output: Called once per text, in order, with a vector of `width` floats that is overwritten afterwards.
    func embed(_ texts: ArraySlice<[Int32]>, scratch: EncoderScratch, output: (UnsafePointer<Float>) -> Void) {
        let count = lookUp(texts, secondSegmentStart: .max, scratch: scratch)
        for layer in layers {
            attend(texts, count, in: layer, scratch: scratch)
            finish(layer, rows: count, scratch: scratch)
        }
        var offset = 0
        for text in texts {
            kernels.mean_unit(scratch.state + offset * width, text.count, width, scratch.change)
            output(scratch.change)
            offset += text.count
        }
    }

    /// Computes the final hidden state of a text's first token, which is the classifier's input.
    /// - Parameters:
    ///   - text: Token IDs as for `embed`, at least one.
    ///   - secondSegmentStart: The token position at which the second segment starts.
    ///   - additions: For each token, nil or `width` floats that are added to its embedding.
    /// - Returns: `width` floats in `scratch`.
    func firstState(
        of text: [Int32], secondSegmentStart: Int, additions: [[Float]?] = [], scratch: EncoderScratch
    ) -> UnsafePointer<Float> {
        let texts: ArraySlice = [text]
        let count = lookUp(texts, secondSegmentStart: secondSegmentStart, additions: additions, scratch: scratch)
        for (index, layer) in layers.enumerated() {
            // In the last layer the other tokens serve only as keys and values. Dropping them saves an eighth of the
            // work.
            let isLast = index == layers.count - 1
            attend(texts, count, in: layer, firstTokensOnly: isLast, scratch: scratch)
            finish(layer, rows: isLast ? 1 : count, scratch: scratch)
        }
        return UnsafePointer(scratch.state)
    }

    var width: Int { family.width }
    var innerWidth: Int { family.innerWidth }

    /// Writes the input embeddings to `scratch.state`, and returns the number of tokens.
    func lookUp(
        _ texts: ArraySlice<[Int32]>, secondSegmentStart: Int, additions: [[Float]?] = [], scratch: EncoderScratch
    ) -> Int {
        let count = texts.reduce(0) { $0 + $1.count }
        precondition(count <= EncoderScratch.tokensMax, "the pass has more tokens than the scratch memory can hold")
        let rowBytes = width * MemoryLayout<Float>.stride
        var row = scratch.state
        for text in texts {
            for (position, token) in text.enumerated() {
                precondition((0..<vocabularyCount).contains(Int(token)), "token ID is outside the model's vocabulary")
                let word = UnsafeRawBufferPointer(rebasing: words[(Int(token) * rowBytes)...].prefix(rowBytes))
                UnsafeMutableRawBufferPointer(start: row, count: rowBytes).copyMemory(from: word)
                if position < additions.count, let addition = additions[position] {
                    for index in 0..<width { row[index] += addition[index] }
                }
                let positionRow = position < secondSegmentStart ? position : Encoder.positionCount + position
                normalize(row, plus: positions + positionRow * width, 1, by: inputNorm)
                row += width
            }
        }
        return count
    }

    /// Runs self-attention, leaving its output in `scratch.change`.
    private func attend(
        _ texts: ArraySlice<[Int32]>, _ count: Int, in layer: Layer, firstTokensOnly: Bool = false,
        scratch: EncoderScratch
    ) {
        apply(layer.joined, to: scratch.state, count, width, 3 * width, into: scratch.wide, scratch)
        var offset = 0
        for text in texts {
            kernels.attention(
                scratch.wide + offset * 3 * width, text.count, 0, firstTokensOnly ? 1 : text.count, Encoder.headCount,
                width / Encoder.headCount, scratch.attention, scratch.change + offset * width)
            offset += text.count
        }
    }

    /// Runs the rest of a layer after attention. It processes each row independently.
    private func finish(_ layer: Layer, rows: Int, scratch: EncoderScratch) {
        // The attention output's projection reuses the buffer of the queries, keys and values.
        apply(layer.attentionOutput, to: scratch.change, rows, width, width, into: scratch.wide, scratch)
        normalize(scratch.state, plus: scratch.wide, rows, by: layer.attentionNorm)
        apply(layer.up, to: scratch.state, rows, width, innerWidth, MNEME_ACTIVATION_GELU, into: scratch.wide, scratch)
        apply(layer.down, to: scratch.wide, rows, innerWidth, width, into: scratch.change, scratch)
        normalize(scratch.state, plus: scratch.change, rows, by: layer.outputNorm)
    }

    private func apply(
        _ step: Linear, to input: UnsafePointer<Float>, _ rows: Int, _ inputs: Int, _ outputs: Int,
        _ activation: mneme_activation = MNEME_ACTIVATION_NONE, into output: UnsafeMutablePointer<Float>,
        _ scratch: EncoderScratch
    ) {
        if let integers {
            integers.linear(
                input, rows, inputs, step.weights, step.bias, outputs, 0, outputs, activation, scratch.levels, output)
        } else {
            kernels.linear(input, rows, inputs, step.weights, step.bias, outputs, activation, output)
        }
    }

    func normalize(
        _ state: UnsafeMutablePointer<Float>, plus change: UnsafePointer<Float>, _ rows: Int, by norm: Norm
    ) {
        kernels.add_normalize(state, change, rows, width, norm.gain, norm.shift, family.epsilon, state)
    }
}
