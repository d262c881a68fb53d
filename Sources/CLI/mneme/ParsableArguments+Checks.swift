// Checks of options that several commands share.

import ArgumentParser

extension ParsableArguments {
    /// Refuses the value of an option if it is given and outside a range.
    func require<Value>(_ option: String, _ value: Value?, in range: ClosedRange<Value>, _ unit: String? = nil) throws {
        guard let value, !range.contains(value) else { return }
        let limits = "\(range.lowerBound) to \(range.upperBound)" + (unit.map { " " + $0 } ?? "")
        throw ValidationError("\(option) must be \(limits) (got \(value))")
    }

    func end(with code: Int32) throws { if code != ExitStatus.success { throw ExitCode(code) } }
}
