import CTensorKernels
import Glibc

/// One implementation of the floating-point kernels, for one instruction set.
///
/// Only implementations that this processor can run are offered.
struct Kernels {
    let table: mneme_kernels

    var name: String { String(cString: table.name) }

    /// The supported implementations, fastest first. The last one is portable C and is always present.
    static var available: [Kernels] {
        var found: [Kernels] = []
        while let table = mneme_kernels_at(found.count) { found.append(Kernels(table: table.pointee)) }
        return found
    }

    static var fastest: Kernels {
        guard let first = mneme_kernels_at(0) else { preconditionFailure("CTensorKernels has no portable kernels") }
        return Kernels(table: first.pointee)
    }
}

/// One implementation of the 8-bit integer matrix product, for one instruction set.
///
/// Weights have a scale per output and inputs one per token, so texts in one pass do not affect each other. Attention
/// and normalization stay in floats. Scales from calibration texts would lower the error, but would need a float pass
/// at every start and tie the kernels to a language. `integer_body.h` has the arithmetic.
struct IntegerKernels {
    let table: mneme_integer_kernels

    var name: String { String(cString: table.name) }

    /// The floating-point kernels of the same instruction set, used for everything except matrix products.
    var floats: Kernels { Kernels(table: table.floats.pointee) }

    /// A faster variant for the same instruction set that rounds the weights more coarsely, or `self` if there is none.
    var coarse: IntegerKernels { table.coarser.map { IntegerKernels(table: $0.pointee) } ?? self }

    /// The supported implementations, fastest first. Empty if the processor has no byte multiplication instructions.
    static var available: [IntegerKernels] {
        var found: [IntegerKernels] = []
        while let table = mneme_integer_kernels_at(found.count) { found.append(IntegerKernels(table: table.pointee)) }
        return found
    }

    private static let variable = "MNEME_KERNELS"

    /// Returns the kernels that `$MNEME_KERNELS` selects, or the fastest by default. Nil means floating point.
    static func chosen() throws(EmbeddingError) -> IntegerKernels? {
        try named(getenv(variable).map { String(cString: $0) } ?? "")
    }

    /// - Parameter text: A kernel name or `floats`. Only letters and digits are compared, and an empty name selects the
    ///   fastest.
    /// - Throws: An error that lists the names that this processor supports.
    static func named(_ text: String) throws(EmbeddingError) -> IntegerKernels? {
        func key(_ name: String) -> String { name.lowercased().filter { $0.isLetter || $0.isNumber } }
        if key(text).isEmpty { return available.first }
        if key(text) == "floats" { return nil }
        if let found = available.first(where: { key($0.name) == key(text) }) { return found }
        let names = available.map { $0.name.lowercased().split(separator: " ").joined(separator: "-") } + ["floats"]
        throw EmbeddingError(
            file: variable,
            message: "has the unsupported value '\(text)'; unset it, or choose one of \(names.joined(separator: ", "))")
    }
}
