import JSON
import MnemeCrypto
import TextFormats

/// The holders of the API keys. `ann` and `lead` are in team `a`, `bob` is in team `b`, and `eve` is in both.
enum Agent: String, CaseIterable {
    case root, lead, ann, bob, eve, guest

    static let namespaces = ["a", "a/x", "b/y"]

    private var grants: [(roles: [String], pattern: String)] {
        switch self {
        case .root: [(["admin"], "**")]
        case .lead: [(["admin"], "a/**")]
        case .ann: [(["read", "write", "audit"], "a/**")]
        case .bob: [(["read", "write", "audit"], "b/**"), (["read"], "a"), (["notify"], "_messages/**")]
        case .eve: [(["read", "write"], "a/**"), (["read", "write"], "b/**"), (["notify"], "_messages/**")]
        case .guest: [(["read", "audit"], "a/x")]
        }
    }

    var secret: String { "mneme_\(rawValue)" }

    /// The body of the request that creates the key.
    var key: JSONValue {
        [
            "agent_id": .string(rawValue), "secret_sha256": .string(hexadecimal(SHA256Digest.of(Array(secret.utf8)))),
            "grants": .array(grants.map { ["may": .strings($0.roles), "in": .string($0.pattern)] }),
        ]
    }

    func may(_ role: String, in namespace: String) -> Bool {
        if namespace == "_messages/\(rawValue)", role == "read" || role == "write" { return true }
        return grants.contains { $0.pattern.covers(namespace) && ($0.roles == ["admin"] || $0.roles.contains(role)) }
    }
}

extension String {
    /// Whether this namespace or subtree pattern includes `namespace`.
    func covers(_ namespace: String) -> Bool {
        hasSuffix("**") ? (namespace + "/").hasPrefix(String(dropLast(2))) : self == namespace
    }
}
