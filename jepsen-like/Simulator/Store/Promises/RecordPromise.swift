import MnemeStore

/// Checks a write to records against the records before and after it.
///
/// A write that succeeds must have met its conditions, and must have the effects and results of all its steps in order.
/// Any other write must change nothing, and a conflict at its first step must be real.
struct RecordPromise {
    private struct Name: Hashable {
        var space: RecordSpace
        var key: String
    }
    private struct Row: Equatable {
        var version: Int64
        var value: [UInt8]?
    }

    /// All records, including expired ones that have not been collected.
    private var stored: [StoredRecord] = []

    init() {}

    init(_ reader: StoreReader) throws(StoreError) {
        var all = RecordQuery(RecordSelection(RecordSpace([String]()), isPrefix: true))
        all.limit = .max
        stored = try reader.records([all], at: .min).flatMap(\.items)
    }

    /// Returns what is wrong with the change from this state to `after`, or nil if nothing is.
    /// - Parameter outcome: Nil for a retry, which must have no effect.
    func violation(by steps: [RecordStep], _ outcome: Outcome?, at time: Int64, after: RecordPromise) -> String? {
        var rows = live(at: time)
        switch outcome {
        case .recordsWritten(let results):
            guard results.count == steps.count else { return "\(steps.count) steps have \(results.count) results" }
            var newest = stored.map(\.version).max() ?? 0
            for (step, result) in zip(steps, results) where !Self.run(step, result, on: &rows, newest: &newest) {
                return "\(step) cannot have the result \(result)"
            }
        case .recordConflict(0, let version):
            let current = Self.target(of: steps[0], in: rows).flatMap { rows[$0] }?.version
            guard let condition = steps[0].condition, condition.version != current, version == current else {
                return "\(steps[0]) was refused at version \(String(describing: current))"
            }
        default: break
        }
        return rows == after.live(at: time)
            ? nil : "the records do not match the outcome \(String(describing: outcome))"
    }

    private func live(at time: Int64) -> [Name: Row] {
        stored.filter { $0.expiresNanoseconds ?? .max > time }.reduce(into: [:]) {
            $0[Name(space: $1.space, key: $1.key)] = Row(version: $1.version, value: $1.value)
        }
    }

    /// Returns the record that a step's condition concerns.
    private static func target(of step: RecordStep, in rows: [Name: Row]) -> Name? {
        switch step.action {
        case .put(let space, let key, _), .delete(let space, let key), .check(let space, let key):
            Name(space: space, key: key)
        case .pop(let space, let oldest):
            rows.keys.filter { $0.space == space }.max { oldest ? $0.key > $1.key : $0.key < $1.key }
        case .append, .deleteAll: nil
        }
    }

    /// Applies a step to `rows`, and returns whether it can have this result.
    private static func run(
        _ step: RecordStep, _ result: RecordResult, on rows: inout [Name: Row], newest: inout Int64
    ) -> Bool {
        let name = target(of: step, in: rows)
        let current = name.flatMap { rows[$0] }
        if let condition = step.condition, condition.version != current?.version {
            return condition.skips && result == .skipped
        }
        switch (step.action, result) {
        case (.put(let space, let key, let content), .put(let version)),
            (.append(let space, let content), .appended(let key, let version)):
            let old = rows.updateValue(
                Row(version: version, value: content.value), forKey: Name(space: space, key: key))
            defer { newest = version }
            return version > newest && old == current
        case (.delete, .deleted(let count)):
            if let name { rows[name] = nil }
            return count == (current == nil ? 0 : 1)
        case (.pop, .popped(let record)):
            if let name { rows[name] = nil }
            return record.map { Row(version: $0.version, value: $0.value) } == current
        case (.deleteAll(let selection), .deleted(let count)):
            let selected = rows.keys.filter { selection.contains($0.space, $0.key) }
            for name in selected { rows[name] = nil }
            return count == selected.count
        case (.check, .checked): return true
        default: return false
        }
    }
}
