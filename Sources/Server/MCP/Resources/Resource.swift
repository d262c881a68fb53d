import APICodec
import JSON
import Operations

/// An MCP resource, identified by a `memory://` URI. A standard is the memory that holds a namespace's rules and
/// policy.
enum Resource: Hashable {
    case memory(id: String)
    case namespaces
    case namespace(String)
    case standard(namespace: String)

    private static let scheme = "memory://"
    /// Large enough for the longest namespace with every byte percent-encoded.
    private static let uriBytesMax = 8_192

    /// Parses a URI. Slashes in a namespace may be escaped or not, because clients expand templates both ways.
    /// - Parameter isCursor: Accepts any name, because an imported namespace may be one that validation refuses.
    init?(uri: String, isCursor: Bool = false) {
        guard uri.hasPrefix(Self.scheme), uri.utf8.count <= Self.uriBytesMax else { return nil }
        let parts = Array(uri.utf8.dropFirst(Self.scheme.count)).split(separator: UInt8(ascii: "/"), maxSplits: 1)
        guard let kind = parts.first, let name = parts.count == 2 ? PercentEncoding.decoded(parts[1]) : "" else {
            return nil
        }
        switch String(decoding: kind, as: UTF8.self) {
        case "memories" where Validation.id(name) == nil: self = .memory(id: name)
        case "namespaces" where name.isEmpty: self = .namespaces
        case "namespaces" where isCursor || Validation.namespace(name) == nil: self = .namespace(name)
        case "standards" where isCursor || Validation.namespace(name) == nil: self = .standard(namespace: name)
        default: return nil
        }
    }

    var uri: String {
        switch self {
        case .memory(let id): "\(Self.scheme)memories/\(Self.escaped(id))"
        case .namespaces: "\(Self.scheme)namespaces"
        case .namespace(let name): "\(Self.scheme)namespaces/\(Self.escaped(name))"
        case .standard(let name): "\(Self.scheme)standards/\(Self.escaped(name))"
        }
    }

    static var templates: JSONValue {
        func template(_ name: String, _ path: String, _ summary: String) -> JSONValue {
            [
                "description": .string(summary), "mimeType": "application/json", "name": .string(name),
                "uriTemplate": .string(scheme + path),
            ]
        }
        return [
            "resourceTemplates": [
                template("memory", "memories/{id}", "One memory with its links and version."),
                template("namespace", "namespaces/{namespace}", "The most important memories of a namespace."),
                template("standard", "standards/{namespace}", "The rules and the policy of a namespace."),
            ]
        ]
    }

    private static func escaped(_ name: String) -> String {
        name.utf8.map { byte in
            let character = Character(Unicode.Scalar(byte))
            let isPlain = byte < 0x80 && (character.isLetter || character.isNumber || "-._~/".contains(character))
            return isPlain ? String(character) : (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
        }.joined()
    }
}
