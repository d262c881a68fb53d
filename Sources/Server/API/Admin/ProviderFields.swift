import APICodec
import JSON
import Operations

/// The `provider` object of a key.
extension IdentityProvider {
    static let shape = Shape.object([
        "issuer": .text.described("The exact value of `iss`."),
        "rules": .list(.text.described("Such as `write:people/{agent}/** if groups=staff`.")),
        "audience?": .text.described("Must be in `aud`. Defaults to `resource`."),
        "audience_claim?": .text.described("The claim that is used in place of `aud`."),
        "resource?": .text.described("The URL that MCP clients use, advertised as RFC 9728 describes."),
        "scopes?": .list(.text), "agent_claim?": .text.described("Defaults to `sub`."),
        "jwks?": .anyObject.described("Public signing keys. Without them, nodes fetch the provider's."),
    ]).named("IdentityProvider")

    init(json: JSONValue) throws(APIFailure) {
        let fields = try BodyFields(json, location: "provider")
        let known = ["issuer", "rules", "audience", "audience_claim", "resource", "scopes", "agent_claim", "jwks"]
        for member in json.objectValue?.members ?? [] where !known.contains(member.key) || member.value.isNull {
            throw .badRequest(
                "provider.\(Validation.shortened(member.key)) is unknown or null; "
                    + "valid fields: \(known.joined(separator: ", "))")
        }
        let resource = try fields.optionalText("resource")
        guard let audience = try fields.optionalText("audience") ?? resource else {
            throw .badRequest("a provider needs an audience or a resource, or tokens for other services would pass")
        }
        try self.init(issuer: fields.requiredText("issuer"), audience: audience, rules: fields.requiredTexts("rules"))
        self.resource = resource
        audienceClaim = try fields.optionalText("audience_claim").flatMap { $0 == "aud" ? nil : $0 }
        scopes = try fields.texts("scopes")
        agentClaim = try fields.text("agent_claim", default: agentClaim)
        keySet = fields.value("jwks").map { JSONWebKey.set(of: JSONWebKey.keys(in: $0) ?? []).text }
    }

    var json: JSONValue {
        let body: JSONValue = [
            "agent_claim": .string(agentClaim), "audience": .string(audience), "issuer": .string(issuer),
            "rules": .strings(rules), "scopes": .strings(scopes),
        ]
        return body.adding("resource", resource.map(JSONValue.string)).adding("jwks", storedKeys.map(JSONWebKey.set))
            .adding("audience_claim", audienceClaim.map(JSONValue.string))
    }
}
