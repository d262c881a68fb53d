import CTensorKernels
import Testing

@testable import Embedding

/// Kernel helpers for `IntegerKernelTests`.
extension IntegerKernels {
    /// The available kernels and their coarse variants.
    static var all: [IntegerKernels] { available + available.filter { $0.table.coarser != nil }.map(\.coarse) }

    fileprivate func rotated(_ rows: [Float]) -> [Float] {
        var output = rows
        table.rotate(rows, rows.count, &output)
        return output
    }

    /// Inverts the rotation. Its matrix is a symmetric matrix times a vector of signs, and those signs form its first
    /// row.
    fileprivate func unrotated(_ rows: [Float]) -> [Float] {
        let width = Int(MNEME_ROTATION_WIDTH)
        let signs = (0..<width).map { index in rotated((0..<width).map { $0 == index ? 1 : 0 })[0] }
        func signed(_ values: [Float]) -> [Float] { values.indices.map { values[$0] * signs[$0 % width] } }
        return signed(rotated(signed(rows))).map { $0 / Float(width) }
    }

    fileprivate func product(
        _ input: [Float], _ weights: [Float], bias: [Float], _ activation: mneme_activation = MNEME_ACTIVATION_NONE
    ) -> [Float] {
        let (outputs, inputs) = (bias.count, weights.count / bias.count)
        let rows = input.count / inputs
        var table = table
        var packed = [Float](repeating: 0, count: mneme_rounded_byte_count(outputs, inputs) / 4)
        mneme_round_weights(&table, weights, outputs, inputs, &packed)
        var scratch = [Float](repeating: 0, count: mneme_levels_byte_count(rows, inputs) / 4)
        var output = [Float](repeating: 77, count: rows * outputs + 32)
        table.linear(input, rows, inputs, packed, bias, outputs, 0, outputs, activation, &scratch, &output)
        #expect(output.suffix(32).allSatisfy { $0 == 77 }, "\(name) wrote beyond its output")
        return output.dropLast(32)
    }
}

/// The 8-bit integer matrix product, in every kernel variant that this CPU can run.
@Suite struct IntegerKernelTests {
    private static let (inputs, outputs) = (256, 64)

    private static func exactProduct(_ input: [Float], _ weights: [Float]) -> [Double] {
        (0..<input.count / inputs * outputs).map { index in
            let (row, column) = index.quotientAndRemainder(dividingBy: outputs)
            var sum = 0.0
            for step in 0..<inputs { sum += Double(input[row * inputs + step] * weights[column * inputs + step]) }
            return sum
        }
    }

    /// Inputs that rotate onto the 256 levels and weights that rotate onto integers lose nothing by rounding, so any
    /// error is the kernel's.
    @Test func `the product is exact for every number of rows`() {
        let (inputs, outputs) = (Self.inputs, Self.outputs)
        let levels = KernelTests.numbers(17 * inputs, seed: 2).enumerated().map { index, value -> Float in
            index % inputs < 2 ? [-100, 155][index % inputs] : (value * 100).rounded()
        }
        for kernels in IntegerKernels.all {
            // One weight per column fills a 16-bit sum by itself, which makes the quantization step 1.
            let top = Float(128 - (kernels.table.narrow_count + 1) / 2)
            let integers = KernelTests.numbers(outputs * inputs, seed: 1).enumerated().map { index, value -> Float in
                index % inputs == 0 ? top : index % inputs < 16 ? 0 : (value * 15).rounded()
            }
            let expected = Self.exactProduct(levels, integers).enumerated().map {
                Float($1) / 128 + Float($0 % outputs)
            }
            let (input, weights) = (kernels.unrotated(levels), kernels.unrotated(integers))
            for rows in 1...17 {
                let output = kernels.product(
                    Array(input.prefix(rows * inputs)), weights, bias: (0..<outputs).map(Float.init))
                #expect(output == Array(expected.prefix(rows * outputs)), "\(kernels.name), \(rows) rows")
            }
        }
    }

    @Test func `variants that round the weights alike give the same bits`() {
        let input = KernelTests.numbers(17 * Self.inputs, seed: 3)
        let weights = KernelTests.numbers(Self.outputs * Self.inputs, seed: 4)
        let bias = KernelTests.numbers(Self.outputs, seed: 5)
        for alike in Dictionary(grouping: IntegerKernels.all, by: \.table.narrow_count).values {
            let products = alike.map { $0.product(input, weights, bias: bias, MNEME_ACTIVATION_GELU) }
            #expect(Set(products).count == 1, "\(alike.map(\.name))")
        }
    }

    @Test func `maximum input levels with equal weights do not overflow the sums`() {
        let levels = (0..<Self.inputs).map { $0 == 0 ? Float(0) : 255 }
        let integers = (0..<Self.outputs * Self.inputs).map { $0 / Self.inputs % 2 == 0 ? Float(1) : -1 }
        let expected = Self.exactProduct(levels, integers).map { $0 / 128 }
        for kernels in IntegerKernels.all {
            let output = kernels.product(
                kernels.unrotated(levels), kernels.unrotated(integers), bias: Array(repeating: 0, count: Self.outputs))
            #expect(zip(output, expected).allSatisfy { abs(Double($0) / $1 - 1) < 0.04 }, "\(kernels.name)")
        }
    }

    @Test func `GELU is accurate to 3e-5, including extreme inputs`() {
        let points = Array((0..<1_020).map { Float($0 - 510) / 64 }) + [-1e30, -100, 100, 1e30]
        for kernels in IntegerKernels.all {
            let zeros = [Float](repeating: 0, count: 128 * points.count)
            let values = kernels.product(Array(zeros.prefix(128)), zeros, bias: points, MNEME_ACTIVATION_GELU)
            for (x, y) in zip(points, values) {
                #expect(abs(Double(y) - KernelTests.gelu(Double(x))) <= 3e-5, "\(kernels.name) \(x)")
            }
        }
    }

    @Test func `kernel names are matched leniently, and an unknown name lists the valid ones`() throws {
        #expect(try IntegerKernels.named(" ")?.name == IntegerKernels.available.first?.name)
        #expect(try IntegerKernels.named("Floats\n") == nil)
        for kernels in IntegerKernels.available {
            let typed = String(kernels.name.lowercased().map { $0 == " " ? "_" : $0 })
            #expect(try IntegerKernels.named(typed)?.name == kernels.name)
        }
        let error = #expect(throws: EmbeddingError.self) { try IntegerKernels.named("mmx") }
        #expect(
            error?.description.hasPrefix("MNEME_KERNELS: has the unsupported value 'mmx'; unset it, or choose one of ")
                == true)
    }
}
