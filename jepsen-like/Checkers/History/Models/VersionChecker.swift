import JSON

/// Checks the versions that Mneme lists for a memory against the writes to it. The key of a call names the memory.
///
/// | function | input | output |
/// |---|---|---|
/// | `write` | `{"agent", "text"}`. Every call has an agent of its own | |
/// | `revert` | `{"agent", "text"}`, with the text of the acknowledged version that it names | The new text |
/// | `delete` | `{"agent"}` | |
/// | `history` | | `{"state", "versions": [{"version", "agent", "text"}]}`, newest first |
///
/// The version of an acknowledged write is its log index.
public enum VersionChecker {
    /// Checks the calls, given in invocation order.
    public static func check(_ calls: [Call]) -> CheckResult {
        var result = CheckResult("versions")
        var (reads, revivals) = (0, 0)
        for (_, calls) in Dictionary(grouping: calls, by: { $0.key ?? "" }).sorted(by: { $0.key < $1.key }) {
            let changes = calls.filter { $0.function != "history" }
            let histories = calls.filter { $0.function == "history" && $0.outcome == .ok }
            for revert in changes where revert.function == "revert" { checkResponse(to: revert, &result) }
            for history in histories {
                checkVersions(history, changes, &result)
                checkState(history, changes, &result)
            }
            checkAgreement(histories, &result)
            reads += histories.count
            let applied = changes.filter { $0.outcome == .ok }.sorted { $0.index ?? 0 < $1.index ?? 0 }
            revivals += zip(applied, applied.dropFirst()).count { $0.function == "delete" && $1.function == "revert" }
        }
        result.requireAny(reads, "read of a memory's versions")
        result.requireAny(revivals, "revert of a deleted memory")
        result.addStatistic("reads", reads)
        result.addStatistic("reverts_of_deleted", revivals)
        return result
    }

    private static func checkResponse(to revert: Call, _ result: inout CheckResult) {
        if revert.outcome == .ok, revert.output != revert.input["text"] {
            result.addViolation("a revert did not bring back the text of its version", by: [revert])
        } else if revert.outcome == .fail, revert.error == "mismatch" || revert.isClientError {
            result.addViolation("a revert to an acknowledged version was refused", by: [revert])
        }
    }

    private static func checkVersions(_ history: Call, _ changes: [Call], _ result: inout CheckResult) {
        var unlisted = changes.filter {
            $0.function != "delete" && $0.outcome != .fail && $0.invoked < history.completed
        }
        var newer = Int.max
        for version in history.versions {
            let number = version["version"]?.integerValue ?? .max
            guard number < newer else {
                return result.addViolation("version \(number) is listed twice or out of order", by: [history])
            }
            newer = number
            guard let position = unlisted.firstIndex(where: { $0.input["agent"] == version["agent"] }) else {
                return result.addViolation("no write explains the version \(version.text)", by: [history])
            }
            let write = unlisted.remove(at: position)
            if version["text"] != write.input["text"] || write.index.map({ $0 != number }) == true {
                return result.addViolation("the version \(version.text) contradicts its write", by: [write, history])
            }
        }
        if let write = unlisted.first(where: { $0.completed < history.invoked }) {
            result.addViolation("an acknowledged version is not listed", by: [write, history])
        }
    }

    /// A memory is deleted exactly if a deletion follows its newest version.
    private static func checkState(_ history: Call, _ changes: [Call], _ result: inout CheckResult) {
        guard let newest = history.versions.first?["version"]?.integerValue else { return }
        let deletions = changes.filter { $0.function == "delete" && $0.outcome != .fail && $0.index ?? .max > newest }
        let isExplained =
            switch history.output["state"]?.stringValue {
            case "live": !deletions.contains { $0.completed < history.invoked }
            case "deleted": deletions.contains { $0.invoked < history.completed }
            default: false
            }
        if !isExplained { result.addViolation("the state of a memory contradicts its deletions", by: [history]) }
    }

    /// Checks that versions are only ever added, including those of writes with an unknown outcome.
    private static func checkAgreement(_ histories: [Call], _ result: inout CheckResult) {
        for later in histories {
            let earlier = histories.first {
                $0.completed < later.invoked && !later.versions.reversed().starts(with: $0.versions.reversed())
            }
            if let earlier { return result.addViolation("a version that was listed is gone", by: [earlier, later]) }
        }
    }
}

extension Call {
    fileprivate var versions: [JSONValue] { output["versions"]?.arrayValue ?? [] }
}
