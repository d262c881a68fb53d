import JSON

/// A subtree rule of an export.
public struct ImportedRule: Sendable {
    var pattern: String
    var governance: JSONValue?
    var regions: [String]

    public init(pattern: String, governance: JSONValue?, regions: [String]) {
        self.pattern = pattern
        self.governance = governance
        self.regions = regions
    }

    /// Gives each subtree the policy and the regions that it lacks. What the store has already stays.
    /// - Returns: An error for each policy and list of regions that could not be set.
    public static func set(
        _ rules: [ImportedRule], on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> [String] {
        guard !rules.isEmpty else { return [] }
        let present = try await operations.subtreeRules(.fleet).value
        var errors: [String] = []
        for rule in rules {
            func set(_ part: String, governance: JSONValue? = nil, regions: [String]? = nil) async {
                do throws(OperationError) {
                    _ = try await operations.setSubtreeRule(
                        for: rule.pattern, governance: governance, regions: regions, caller.withoutIdempotency)
                } catch {
                    errors.append(
                        "subtree rule \(Validation.shortened(rule.pattern)): \(part) not set: \(cause(of: error))")
                }
            }
            let own = present.first { $0.pattern == rule.pattern }
            // The two are set apart, so that writes are reviewed even in a cluster outside the regions.
            if let governance = rule.governance, own?.policy == nil {
                await set("its policy was", governance: governance)
            }
            if !rule.regions.isEmpty, own?.regions.isEmpty != false {
                await set("its regions were", regions: rule.regions)
            }
        }
        return errors
    }

    private static func cause(of error: OperationError) -> String {
        switch error.reason {
        case .denied(let text), .invalid(let text), .conflict(let text): text
        default: "the cluster did not confirm it; check with `mneme subtrees list`"
        }
    }
}
