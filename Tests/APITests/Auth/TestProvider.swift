import JSON
import Synchronization

@testable import MnemeCrypto
@testable import TestSupport

/// An identity provider on loopback. Its issuer ends in a slash, and its keys are named by their seeds.
final class TestProvider: Sendable {
    struct State {
        var seeds: [UInt8] = [1]
        /// Replaces the discovery document.
        var discovery: ScriptedNode.Reply?
    }

    private final class Shared: Sendable { let state = Mutex(State()) }

    static let resource = "https://mneme.example/mcp"
    static let rules: JSONValue = [
        "write:people/{agent}/** if groups=staff", "write:ops/** if groups=ops and scope=mneme",
    ]

    let server: ScriptedNode
    private let shared: Shared

    init() throws {
        let (shared, keys) = (Shared(), try [1, 2, 3].map(Self.key))
        self.shared = shared
        server = try ScriptedNode { request in
            let (state, origin) = (shared.state.withLock { $0 }, "http://\(request.headers["host"] ?? "")")
            switch request.target {
            case "/realm/.well-known/openid-configuration":
                return state.discovery ?? .json(200, #"{"issuer":"\#(origin)/realm/","jwks_uri":"\#(origin)/keys"}"#)
            case "/.well-known/oauth-authorization-server/realm/oauth":
                return .json(200, #"{"issuer":"\#(origin)/realm/oauth","jwks_uri":"\#(origin)/keys"}"#)
            case "/keys":
                return .json(200, #"{"keys":\#(JSONValue.array(state.seeds.map { keys[Int($0) - 1] }).text)}"#)
            default: return .json(404, "{}")
            }
        }
    }

    deinit { server.stop() }

    var issuer: String { server.endpoint.url + "/realm/" }

    func change(_ body: (inout State) -> Void) { shared.state.withLock { body(&$0) } }

    static func key(_ seed: UInt8) throws -> JSONValue {
        let point = String(decoding: Base64URL.encode(try TestIssuer(seed: seed).publicKey), as: UTF8.self)
        return ["kty": "OKP", "crv": "Ed25519", "kid": .string("\(seed)"), "x": .string(point)]
    }

    /// Returns the body that creates this provider's key.
    func body(_ changes: JSONValue = [:], agents: String = "sso:*") -> String {
        let settings: JSONValue = [
            "issuer": .string(issuer), "resource": .string(Self.resource), "scopes": ["mneme"], "rules": Self.rules,
        ]
        return "{'agent_id':'\(agents)','provider':\(Self.text(settings, changes))}"
    }

    /// Returns a token of `ada`, who is in `staff`. It lasts two days.
    func token(_ changes: JSONValue = [:], seed: UInt8 = 1, header: JSONValue = [:]) throws -> String {
        let claims: JSONValue = [
            "iss": .string(issuer), "aud": .string(Self.resource), "sub": "ada", "groups": ["staff"],
            "exp": .integer(TestClock.start / 1_000_000_000 + 172_800),
        ]
        return try TestIssuer(seed: seed).sign(
            Self.text(claims, changes), header: Self.text(["alg": "EdDSA", "kid": .string("\(seed)")], header))
    }

    private static func text(_ base: JSONValue, _ changes: JSONValue) -> String {
        (changes.objectValue?.members ?? []).reduce(base) { $0.adding($1.key, $1.value) }.text
    }
}
