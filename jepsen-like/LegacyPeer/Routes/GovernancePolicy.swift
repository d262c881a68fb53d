import JSON

/// The governance policy of a namespace, read from the metadata of its standard.
///
/// A policy applies only to creates, deletes and promotions.
struct GovernancePolicy {
    enum Level: String {
        case any
        case registered
        case owner
        case approve
    }
    enum Approver {
        case human
        case agent(String)
        case consensus(Int)
    }

    var write = Level.any
    var promote = Level.any
    var delete = Level.owner
    var approver = Approver.human

    /// The policy that is reported for a namespace that has none.
    static let reportedDefault = GovernancePolicy()

    init() {}

    /// - Throws: an error whose text is sent to the client after `invalid governance: `.
    init(_ value: JSONValue) throws(ShapeError) {
        let fields = try Fields(value, at: "")
        write = try fields.required("write", GovernancePolicy.level)
        promote = try fields.defaulted("promote", .any, GovernancePolicy.level)
        delete = try fields.defaulted("delete", .owner, GovernancePolicy.level)
        approver = try fields.defaulted("approver", .human, GovernancePolicy.approver)
    }

    private static func level(_ value: JSONValue, _ path: String) throws(ShapeError) -> Level {
        guard let level = Level(rawValue: try Read.string(value, path)) else {
            throw ShapeError(
                path: path, reason: "unknown variant, expected one of `any`, `registered`, `owner`, `approve`")
        }
        return level
    }

    private static func approver(_ value: JSONValue, _ path: String) throws(ShapeError) -> Approver {
        if value == "human" { return .human }
        if let agent = value["agent"]?.stringValue { return .agent(agent) }
        if let votes = value["consensus"]?.integerValue {
            guard votes >= 1 else { throw ShapeError(path: path, reason: "consensus quorum must be >= 1") }
            return .consensus(votes)
        }
        throw ShapeError(path: path, reason: "expected `human`, an agent or a consensus")
    }

    var json: JSONValue {
        let approver: JSONValue =
            switch approver {
            case .human: "human"
            case .agent(let id): ["agent": .string(id)]
            case .consensus(let votes): ["consensus": .integer(Int64(votes))]
            }
        return [
            "write": .string(write.rawValue), "promote": .string(promote.rawValue), "delete": .string(delete.rawValue),
            "approver": approver,
        ]
    }
}

extension PeerStore {
    /// Returns the policy in the namespace's own standard. Policies are not inherited, and a malformed one is ignored.
    func policy(of namespace: String) -> (policy: GovernancePolicy, standard: PeerMemory)? {
        guard let standard = standards[RowKey(namespace)], let memory = memory(standard.standardID),
            let governance = memory.metadata["governance"]
        else { return nil }
        do throws(ShapeError) {
            return (try GovernancePolicy(governance), memory)
        } catch {
            return nil
        }
    }

    func isRegistered(_ agent: String) -> Bool { memory(title: "agent:\(agent)", namespace: "_agents") != nil }
}
