/// The four kinds of change that the log replicates. Each is also the name of its checker's result.
public enum ChangeKind: String, CaseIterable, Sendable {
    case memories, links, policies, approvals

    /// The functions of the calls that make such a change.
    var functions: Set<String> {
        switch self {
        case .memories: MemoryChecker.creations.union(["update", "delete"])
        case .links: ["link", "unlink"]
        case .policies: ["set-policy", "clear-policy"]
        case .approvals: ["propose", "approve", "reject"]
        }
    }

    /// Returns the acknowledged changes of this kind.
    public func changes(in calls: [Call]) -> [Call] {
        let functions = functions
        return calls.filter { $0.outcome == .ok && functions.contains($0.function) }
    }
}
