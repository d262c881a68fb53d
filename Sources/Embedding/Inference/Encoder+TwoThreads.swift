import CTensorKernels

/// The forward pass of one text on two threads, whose result has the same bits as that of one thread.
///
/// A matrix product is divided by its outputs, so that each core reads half of the weights. With the few tokens of a
/// query, reading them takes most of the time. Attention and normalisation are divided by tokens.
extension Encoder {
    private enum Step: CaseIterable {
        case joined, attention, attentionOutput, attentionNorm, up, down, outputNorm
    }
    private static let steps = Step.allCases

    /// It needs the integer kernels.
    /// - Parameters:
    ///   - text: At least two token IDs.
    ///   - scratches: The first has the results of all steps. Each half uses its own for what one kernel needs.
    func embed(_ text: [Int32], scratches: [EncoderScratch], helper: HelperThread) -> [Float] {
        precondition(integers != nil, "only the integer kernels can divide a product")
        let shared = scratches[0]
        let count = lookUp([text], secondSegmentStart: .max, scratch: shared)
        DividedWork(stepCount: layers.count * Self.steps.count) { [self] number, half in
            let layer = layers[number / Self.steps.count]
            let rows = half == 0 ? 0..<count / 2 : count / 2..<count
            let start = rows.lowerBound * width
            func apply(
                _ step: Linear, to input: UnsafePointer<Float>, _ inputs: Int, _ outputs: Int,
                _ activation: mneme_activation = MNEME_ACTIVATION_NONE, into output: UnsafeMutablePointer<Float>
            ) {
                integers?.linear(
                    input, count, inputs, step.weights, step.bias, outputs, half * outputs / 2,
                    (half + 1) * outputs / 2,
                    activation, scratches[half].levels, output)
            }
            switch Self.steps[number % Self.steps.count] {
            case .joined: apply(layer.joined, to: shared.state, width, 3 * width, into: shared.wide)
            case .attention:
                kernels.attention(
                    shared.wide, count, rows.lowerBound, rows.count, Encoder.headCount, width / Encoder.headCount,
                    scratches[half].attention, shared.change + start)
            case .attentionOutput: apply(layer.attentionOutput, to: shared.change, width, width, into: shared.wide)
            case .attentionNorm:
                normalize(shared.state + start, plus: shared.wide + start, rows.count, by: layer.attentionNorm)
            case .up: apply(layer.up, to: shared.state, width, innerWidth, MNEME_ACTIVATION_GELU, into: shared.wide)
            case .down: apply(layer.down, to: shared.wide, innerWidth, width, into: shared.change)
            case .outputNorm:
                normalize(shared.state + start, plus: shared.change + start, rows.count, by: layer.outputNorm)
            }
        }.run(with: helper)
        kernels.mean_unit(shared.state, count, width, shared.change)
        return Array(UnsafeBufferPointer(start: shared.change, count: width))
    }
}
