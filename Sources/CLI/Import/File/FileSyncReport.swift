import JSON

/// The result of `mneme sync` or of its dry run, formatted as in v0.6.3.
public struct FileSyncReport: Sendable {
    enum Outcome: Sendable {
        /// The counts include all rows that were processed, not only those that changed.
        case done(pulled: Int, pushed: Int)
        /// The result of a dry run. The counts are nil for a direction that was not requested.
        case wouldDo(pull: LegacyDatabase.Counts?, push: LegacyDatabase.Counts?)
    }
    let direction: FileSync.Direction
    let outcome: Outcome
    /// The rows of the file that the cluster rejected, each with its title and the reason.
    public var refused: [String] = []

    public var text: String {
        switch (outcome, direction) {
        case (.done(let pulled, _), .pull): return "pulled \(pulled) memories from remote"
        case (.done(_, let pushed), .push): return "pushed \(pushed) memories to remote"
        case (.done(let pulled, let pushed), .merge): return "merged: pulled \(pulled), pushed \(pushed)"
        case (.wouldDo(let pull, let push), _):
            var lines = ["DRY RUN — no changes written. Direction: \(direction.rawValue)"]
            for (name, counts) in [("pull", pull), ("push", push)] {
                guard let counts else { continue }
                lines.append(
                    "  \(name): \(counts.new) new, \(counts.update) update, \(counts.noop) noop, \(counts.links) links")
            }
            return lines.joined(separator: "\n")
        }
    }

    public var json: JSONValue {
        func number(_ count: Int) -> JSONValue { .integer(Int64(count)) }
        var object = JSONObject([("direction", .string(direction.rawValue))])
        switch (outcome, direction) {
        case (.done(let pulled, _), .pull): object["imported"] = number(pulled)
        case (.done(_, let pushed), .push): object["exported"] = number(pushed)
        case (.done(let pulled, let pushed), .merge):
            object["pulled"] = number(pulled)
            object["pushed"] = number(pushed)
        case (.wouldDo(let pull, let push), _):
            object["dry_run"] = true
            for (name, counts) in [("pull", pull), ("push", push)] {
                guard let counts else { continue }
                object[name] = [
                    "links": number(counts.links), "new": number(counts.new), "noop": number(counts.noop),
                    "update": number(counts.update),
                ]
            }
        }
        if !refused.isEmpty { object["refused"] = .array(refused.map { .string($0) }) }
        return .object(object)
    }
}
