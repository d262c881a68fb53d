// The forward pass, which turns token ids into a vector for each text.
//
// It allocates nothing. Only attention mixes tokens, and it runs text by text, so a text's vector has the same bits
// whichever other texts share the pass.

import CTensorKernels

/// What one pass writes on the way, for up to `tokensMax` tokens. Belongs to one thread at a time.
final class EncoderScratch: @unchecked Sendable {
    // Sendable: handed from thread to thread by `ScratchPool` only, which lends it to one caller at a time.

    /// A pass holds as many tokens as the longest text. More would overflow the L2 cache, and measured no faster.
    static let tokensMax = WordPiece.tokensMax

    /// The tokens' state between two steps.
    let state: UnsafeMutablePointer<Float>
    /// The result of a step that is to be added to the state.
    let change: UnsafeMutablePointer<Float>
    /// The widest intermediate: queries, keys and values, later the inner layer.
    let wide: UnsafeMutablePointer<Float>
    let attention: UnsafeMutablePointer<Float>
    /// The input of a product in integers, rounded to 8 bits.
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

extension Encoder {
    /// Embeds several texts in one pass.
    /// - Parameters:
    ///   - texts: token ids, each below `vocabularyCount`; all together at most `EncoderScratch.tokensMax`.
    ///   - output: called once per text, in order, with a vector of `width` floats that is overwritten afterwards.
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

    /// Computes the last state of the first token of each text, which is what a classifier looks at.
    /// - Parameters:
    ///   - texts: as for `embed`, and none empty.
    ///   - secondSegmentStart: the position from which the tokens of every text belong to its second segment.
    /// - Returns: `width` floats for each text, one after the other, in `scratch`.
    func firstStates(
        _ texts: ArraySlice<[Int32]>, secondSegmentStart: Int, scratch: EncoderScratch
    ) -> UnsafePointer<Float> {
        let count = lookUp(texts, secondSegmentStart: secondSegmentStart, scratch: scratch)
        for (index, layer) in layers.enumerated() {
            // In the last layer the other tokens are only looked at, and then dropped: an eighth of the work.
            let isLast = index == layers.count - 1
            attend(texts, count, in: layer, firstTokensOnly: isLast, scratch: scratch)
            if isLast { keepFirstRows(of: texts, scratch: scratch) }
            finish(layer, rows: isLast ? texts.count : count, scratch: scratch)
        }
        return UnsafePointer(scratch.state)
    }

    var width: Int { family.width }
    private var innerWidth: Int { family.innerWidth }

    /// - Returns: the number of tokens.
    private func lookUp(_ texts: ArraySlice<[Int32]>, secondSegmentStart: Int, scratch: EncoderScratch) -> Int {
        let count = texts.reduce(0) { $0 + $1.count }
        precondition(count <= EncoderScratch.tokensMax, "more tokens in one pass than the scratch was made for")
        let rowBytes = width * MemoryLayout<Float>.stride
        var row = scratch.state
        for text in texts {
            for (position, token) in text.enumerated() {
                precondition((0..<vocabularyCount).contains(Int(token)), "a token the model does not know")
                let word = UnsafeRawBufferPointer(rebasing: words[(Int(token) * rowBytes)...].prefix(rowBytes))
                UnsafeMutableRawBufferPointer(start: row, count: rowBytes).copyMemory(from: word)
                let place = position < secondSegmentStart ? position : Encoder.positionCount + position
                normalize(row, plus: positions + place * width, 1, by: inputNorm)
                row += width
            }
        }
        return count
    }

    /// Leaves the attention's output in `change`.
    private func attend(
        _ texts: ArraySlice<[Int32]>, _ count: Int, in layer: Layer, firstTokensOnly: Bool = false,
        scratch: EncoderScratch
    ) {
        apply(layer.joined, to: scratch.state, count, width, 3 * width, into: scratch.wide, scratch)
        var offset = 0
        for text in texts {
            kernels.attention(
                scratch.wide + offset * 3 * width, text.count, firstTokensOnly ? 1 : text.count, Encoder.headCount,
                width / Encoder.headCount, scratch.attention, scratch.change + offset * width)
            offset += text.count
        }
    }

    /// The rest of a layer, in which every row is on its own.
    private func finish(_ layer: Layer, rows: Int, scratch: EncoderScratch) {
        // The projection of the attention's output goes where queries, keys and values were.
        apply(layer.attentionOutput, to: scratch.change, rows, width, width, into: scratch.wide, scratch)
        normalize(scratch.state, plus: scratch.wide, rows, by: layer.attentionNorm)
        apply(layer.up, to: scratch.state, rows, width, innerWidth, MNEME_ACTIVATION_GELU, into: scratch.wide, scratch)
        apply(layer.down, to: scratch.wide, rows, innerWidth, width, into: scratch.change, scratch)
        normalize(scratch.state, plus: scratch.change, rows, by: layer.outputNorm)
    }

    private func keepFirstRows(of texts: ArraySlice<[Int32]>, scratch: EncoderScratch) {
        var offset = 0
        for (row, text) in texts.enumerated() {
            (scratch.state + row * width).update(from: scratch.state + offset * width, count: width)
            (scratch.change + row * width).update(from: scratch.change + offset * width, count: width)
            offset += text.count
        }
    }

    private func apply(
        _ step: Linear, to input: UnsafePointer<Float>, _ rows: Int, _ inputs: Int, _ outputs: Int,
        _ activation: mneme_activation = MNEME_ACTIVATION_NONE, into output: UnsafeMutablePointer<Float>,
        _ scratch: EncoderScratch
    ) {
        if let integers {
            integers.linear(input, rows, inputs, step.weights, step.bias, outputs, activation, scratch.levels, output)
        } else {
            kernels.linear(input, rows, inputs, step.weights, step.bias, outputs, activation, output)
        }
    }

    private func normalize(
        _ state: UnsafeMutablePointer<Float>, plus change: UnsafePointer<Float>, _ rows: Int, by norm: Norm
    ) {
        kernels.add_normalize(state, change, rows, width, norm.gain, norm.shift, family.epsilon, state)
    }
}
