import JSON

/// Checks that erased text can no longer be found. The key of a call names the memory.
///
/// | function | input | output |
/// |---|---|---|
/// | `erase`, `progress` | | `{"complete"}` |
/// | `look` | A way of reading the memory, such as `"watch"` | The parts of its text that the response contained |
/// | `scan` | | `[{"member", "file"}]`, the files that contain a part of its text |
/// | `final` | | The names of the cluster's members at the end |
///
/// The files of a member that was later replaced are exempt. Faults remove such a member from the cluster, or put an
/// older copy of its directory in place, and an erasure covers neither.
public enum ErasureChecker {
    /// Checks the calls, given in invocation order.
    public static func check(_ calls: [Call]) -> CheckResult {
        var result = CheckResult("erasure")
        let succeeded = calls.filter { $0.outcome == .ok }
        guard let members = succeeded.last(where: { $0.function == "final" })?.output.arrayValue else {
            result.markUnknown("the final members of the cluster are not known")
            return result
        }
        var (erasures, scans) = (0, 0)
        for (_, calls) in Dictionary(grouping: succeeded, by: { $0.key ?? "" }).sorted(by: { $0.key < $1.key }) {
            guard let erase = calls.first(where: { $0.function == "erase" }) else { continue }
            erasures += 1
            for look in calls where look.function == "look" && look.invoked > erase.completed && look.findsText {
                result.addViolation("\(look.input.stringValue ?? "a read") showed erased text", by: [erase, look])
            }
            guard let report = calls.first(where: { $0.output["complete"] == true }) else {
                result.addViolation("an erasure did not complete after all faults were healed", by: calls.suffix(1))
                continue
            }
            for scan in calls where scan.function == "scan" && scan.invoked > report.completed {
                scans += 1
                guard let file = scan.output.arrayValue?.first(where: { members.contains($0["member"] ?? .null) })
                else { continue }
                result.addViolation("a file has the text of a complete erasure: \(file.text)", by: [report, scan])
            }
        }
        // A search that cannot find the text before the erasure proves nothing afterwards.
        let searches = Dictionary(grouping: succeeded.filter { ["look", "scan"].contains($0.function) }) {
            $0.input.stringValue ?? $0.function
        }
        for (way, calls) in searches.sorted(by: { $0.key < $1.key }) {
            result.requireAny(calls.count(where: \.findsText), "\(way) that found the text before its erasure")
        }
        result.requireAny(scans, "search of the files after a complete erasure")
        result.addStatistic("erasures", erasures)
        result.addStatistic("file_searches", scans)
        return result
    }
}

extension Call {
    fileprivate var findsText: Bool { output != [] }
}
