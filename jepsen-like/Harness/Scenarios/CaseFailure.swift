/// Why a named case did not end as it should.
///
/// Either a promise was broken or the situation did not come about. The latter is no pass: what was not provoked was
/// not tested.
public enum CaseFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The cluster did what it must not do.
    case broken(String)
    /// The interleaving that the case is about did not happen, or the harness failed.
    case unprovoked(String)

    public var description: String {
        switch self {
        case .broken(let reason): reason
        case .unprovoked(let reason): "not provoked: \(reason)"
        }
    }

    /// Runs something of the harness. Its failure says nothing about the cluster, unless it is a finding.
    static func harness<Value>(
        _ body: () async throws(HarnessError) -> Value
    ) async throws(CaseFailure) -> Value {
        do throws(HarnessError) { return try await body() } catch {
            throw error.isFinding ? CaseFailure.broken("\(error)") : CaseFailure.unprovoked("\(error)")
        }
    }
}
