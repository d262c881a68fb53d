import JSON

/// Checks leases and the writes that they guard. The key of a call is the name of its lease.
///
/// | function | input | output |
/// |---|---|---|
/// | `acquire` | `{"ttl_secs"}` | `{"token"}` |
/// | `renew`, `release` | `{"token"}` | |
/// | `write` | `{"token", "title"}`, with a unique title | |
/// | `final` | | The log index of every write that took effect, by title |
///
/// A lease lasts at least its TTL from the moment at which its holder sent the request. It may last longer.
public enum LeaseChecker {
    /// Checks the calls, given in invocation order.
    public static func check(_ calls: [Call]) -> CheckResult {
        var result = CheckResult("leases")
        let finals = calls.filter { $0.function == "final" && $0.outcome == .ok }
        var (grants, expiries, fenced) = (0, 0, 0)
        for lease in Set(calls.compactMap(\.key)).sorted() {
            let tenures = Tenure.all(in: calls.filter { $0.key == lease })
            for (number, tenure) in tenures.enumerated() {
                let later = tenures[(number + 1)...].map(\.grant)
                checkSuccession(tenure, later, &result)
                checkRefusals(tenure, &result)
                for write in tenure.uses where write.function == "write" {
                    checkEffect(of: write, tenure, later, finals, &result)
                    if write.isRefused, later.contains(where: { $0.completed < write.invoked }) { fenced += 1 }
                }
                if let next = later.first, !tenure.mayBeReleased(before: next) { expiries += 1 }
            }
            grants += tenures.count
        }
        result.requireAny(finals.count, "final read")
        result.requireAny(expiries, "lease that passed on without a release")
        result.requireAny(fenced, "write that was refused after a later grant")
        result.addStatistic("grants", grants)
        result.addStatistic("expiries", expiries)
        result.addStatistic("fenced_writes", fenced)
        return result
    }

    /// Checks that tokens grow, and that no greater token was granted while this one was guaranteed to be valid.
    private static func checkSuccession(_ tenure: Tenure, _ later: [Call], _ result: inout CheckResult) {
        if let other = later.first(where: { $0.token == tenure.grant.token || $0.completed < tenure.grant.invoked }) {
            return result.addViolation(
                "token \(tenure.grant.token) was granted although \(other.token) had been", by: [other, tenure.grant])
        }
        // A renewal that succeeded must precede every later grant, whenever its response arrived.
        let renewal = tenure.uses.last { $0.function == "renew" && $0.outcome == .ok } ?? tenure.grant
        if let other = later.first(where: { tenure.isGuaranteed(by: renewal, throughout: $0) }) {
            result.addViolation("a lease had two holders at once", by: [renewal, other])
        }
    }

    /// Checks that the holder was not turned away while its lease was guaranteed to be valid.
    private static func checkRefusals(_ tenure: Tenure, _ result: inout CheckResult) {
        var renewal = tenure.grant
        for use in tenure.uses {
            if use.function == "renew", use.outcome == .ok { renewal = use }
            if use.isRefused, tenure.isGuaranteed(by: renewal, throughout: use) {
                result.addViolation("a lease ended before its TTL had passed", by: [renewal, use])
            }
        }
    }

    private static func checkEffect(
        of write: Call, _ tenure: Tenure, _ later: [Call], _ finals: [Call], _ result: inout CheckResult
    ) {
        let title = write.input["title"]?.stringValue ?? ""
        if write.outcome == .ok, let final = finals.first(where: { $0.output[title] == nil }) {
            return result.addViolation("an acknowledged write is missing", by: [write, final])
        }
        guard let version = finals.lazy.compactMap({ $0.output[title]?.integerValue }).first else { return }
        guard write.outcome != .fail else { return result.addViolation("a refused write took effect", by: [write]) }
        let precedes = { (call: Call) in call.completed < write.invoked || call.index ?? .max < version }
        if let grant = later.first(where: precedes) {
            result.addViolation("a guarded write took effect after a later token was granted", by: [grant, write])
        } else if let release = tenure.uses.first(where: { $0.function == "release" && $0.outcome == .ok }),
            precedes(release)
        {
            result.addViolation("a guarded write took effect after its lease was released", by: [release, write])
        }
    }
}

/// One grant of a lease, and the calls that used its token.
private struct Tenure {
    var grant: Call
    var uses: [Call]

    /// Returns the tenures of one lease, ordered by token.
    static func all(in calls: [Call]) -> [Tenure] {
        let uses = Dictionary(grouping: calls.filter { $0.function != "acquire" }, by: \.token)
        return calls.filter { $0.function == "acquire" && $0.outcome == .ok }
            .map { Tenure(grant: $0, uses: uses[$0.token] ?? []) }.sorted { $0.grant.token < $1.grant.token }
    }

    func mayBeReleased(before call: Call) -> Bool {
        uses.contains { $0.function == "release" && $0.outcome != .fail && $0.invoked < call.completed }
    }

    /// Whether the lease must have been valid until `call` completed, given the grant or a renewal that succeeded.
    func isGuaranteed(by renewal: Call, throughout call: Call) -> Bool {
        let ttlNanoseconds = Int64(grant.input["ttl_secs"]?.integerValue ?? 0) * 1_000_000_000
        return call.endedNanoseconds ?? .max < renewal.invokedNanoseconds + ttlNanoseconds
            && !mayBeReleased(before: call)
    }
}

extension Call {
    fileprivate var token: Int { (input["token"] ?? output["token"])?.integerValue ?? 0 }
    /// Whether the response was 409.
    fileprivate var isRefused: Bool { outcome == .fail && error == "mismatch" }
}
