import CTensorKernels
import Glibc

/// Which implementation of the kernels computes.
///
/// Only implementations that this processor can run are offered.
struct Kernels {
    let table: mneme_kernels

    var name: String { String(cString: table.name) }

    /// Fastest first; the last one is portable C and always there.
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

/// Which implementation of the product in 8-bit integers computes.
struct IntegerKernels {
    let table: mneme_integer_kernels

    var name: String { String(cString: table.name) }

    /// The float kernels of the same instruction set, for all but the products.
    var floats: Kernels { Kernels(table: table.floats.pointee) }

    /// The same instruction set with coarser weights, where that is faster.
    var coarse: IntegerKernels { table.coarser.map { IntegerKernels(table: $0.pointee) } ?? self }

    /// Fastest first. Empty if the processor has no instruction that multiplies bytes.
    static var available: [IntegerKernels] {
        var found: [IntegerKernels] = []
        while let table = mneme_integer_kernels_at(found.count) { found.append(IntegerKernels(table: table.pointee)) }
        return found
    }

    private static let variable = "MNEME_KERNELS"

    /// The fastest, unless `$MNEME_KERNELS` names others; nil stands for floats.
    static func chosen() throws(EmbeddingError) -> IntegerKernels? {
        try named(getenv(variable).map { String(cString: $0) } ?? "")
    }

    /// - Parameter text: a name, of which only letters and digits count, or `floats`. Without any it means the fastest.
    /// - Throws: lists the names that this processor offers.
    static func named(_ text: String) throws(EmbeddingError) -> IntegerKernels? {
        func key(_ name: String) -> String { name.lowercased().filter { $0.isLetter || $0.isNumber } }
        if key(text).isEmpty { return available.first }
        if key(text) == "floats" { return nil }
        if let found = available.first(where: { key($0.name) == key(text) }) { return found }
        let names = available.map { $0.name.lowercased().split(separator: " ").joined(separator: "-") } + ["floats"]
        throw EmbeddingError(
            file: variable, message: "is '\(text)'; unset it, or choose among \(names.joined(separator: ", "))")
    }
}
