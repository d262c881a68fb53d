import ArgumentParser
import ClusterTools
import Foundation
import JSON
import MnemeCrypto
import Posix

/// The options of `mneme keys create` that describe an identity provider.
struct ProviderArguments: ParsableArguments {
    @Option(help: ArgumentHelp("Accept the tokens of the OpenID Connect provider with this iss.", valueName: "url"))
    var provider: String?
    @Option(help: "Instead of --may, such as 'write:people/{agent}/** if groups=staff'; repeatable.")
    var rule: [String] = []
    @Option(help: ArgumentHelp("The URL that MCP clients use. They are then sent to the provider.", valueName: "url"))
    var resource: String?
    @Option(help: "The value that a token must have in aud. (default: --resource)")
    var audience: String?
    @Option(
        help: ArgumentHelp("The claim that holds the audience, such as client_id. (default: aud)", valueName: "name"))
    var audienceClaim: String?
    @Option(help: "A scope that MCP clients should ask for; repeatable.")
    var scope: [String] = []
    @Option(help: ArgumentHelp("The claim that follows the prefix of --agent. (default: sub)", valueName: "name"))
    var agentClaim: String?
    @Option(help: ArgumentHelp("Store these public keys instead of fetching the provider's.", valueName: "file"))
    var jwks: String?

    func validate() throws {
        guard provider == nil,
            !(rule + scope).isEmpty
                || [resource, audience, audienceClaim, agentClaim, jwks].contains(where: { $0 != nil })
        else { return }
        throw ValidationError(
            "--rule, --resource, --audience, --audience-claim, --scope, --agent-claim and --jwks need --provider")
    }

    func json() throws -> JSONValue? {
        guard let provider else { return nil }
        var body = JSONObject([("issuer", .string(provider)), ("rules", .strings(rule))])
        body["scopes"] = .strings(scope.flatMap { $0.split(separator: " ").map(String.init) })
        body["resource"] = resource.map(JSONValue.string)
        body["audience"] = audience.map(JSONValue.string)
        body["audience_claim"] = audienceClaim.map(JSONValue.string)
        body["agent_claim"] = agentClaim.map(JSONValue.string)
        body["jwks"] = try jwks.map(Self.publicKeys)
        return .object(body)
    }

    /// Reads a key set without its private and symmetric keys, which must not leave this machine.
    private static func publicKeys(at path: String) throws -> JSONValue {
        guard let file = FileHandle(forReadingAtPath: path) else { throw ToolError("open \(path)", errno: errno) }
        let bytes = Array(try file.read(upToCount: 1 << 20) ?? Data())
        do { return JSONWebKey.set(of: JSONWebKey.keys(in: try JSONValue.parse(bytes)) ?? []) } catch {
            throw ToolError("--jwks \(path) is not a JSON Web Key Set: \(error)")
        }
    }
}
