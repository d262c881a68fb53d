import HTTPServer
import JSON
import MCP
import Operations

/// Tells OAuth clients where to sign in (RFC 9728). Clients compare URLs byte for byte, and anyone can set `Host`, so
/// all URLs come from the provider's key as they were written.
struct ProtectedResource {
    static let pathPrefix = "/.well-known/oauth-protected-resource"

    private let provider: IdentityProvider
    private let resource: String
    private let origin: String
    private let metadataPath: String

    /// Chooses the newest resource of the same kind as the request: for the agent tools, or for everything else.
    /// - Parameter providers: Newest first.
    init?(for request: APIRequest, _ providers: [IdentityProvider]) {
        func isForAgents(_ path: String) -> Bool { (path + "/").contains(MCPHandler.agentPath + "/") }
        let all =
            providers.compactMap { Self($0.resource, of: $0) } + providers.compactMap { Self($0.agentResource, of: $0) }
        let alike = all.first { isForAgents($0.metadataPath) == isForAgents(request.path) }
        guard let chosen = alike ?? all.first else { return nil }
        self = chosen
    }

    private init?(_ resource: String?, of provider: IdentityProvider) {
        guard let resource else { return nil }
        self.provider = provider
        self.resource = resource
        origin = resource.split(separator: "/", omittingEmptySubsequences: false).prefix(3).joined(separator: "/")
        let path = String(resource.dropFirst(origin.count))
        metadataPath = Self.pathPrefix + (path == "/" ? "" : path)
    }

    /// Responds to a request for a path that starts with `pathPrefix`.
    func respond(to request: APIRequest) -> APIResponse {
        // Clients differ in whether they keep a final slash.
        guard request.path.split(separator: "/") == metadataPath.split(separator: "/") else {
            return APIResponse(status: 404)
        }
        guard ["GET", "HEAD"].contains(request.method) else {
            return APIResponse(status: 405, headers: APIHeaders([("allow", "GET,HEAD")]))
        }
        let body: JSONValue = [
            "authorization_servers": .strings([provider.issuer]), "resource": .string(resource),
        ]
        return APIResponse(
            200, body.adding("scopes_supported", provider.scopes.isEmpty ? nil : .strings(provider.scopes)))
    }

    /// Adds the metadata's URL and the scopes to the challenge of a 401, unless another shard has done so.
    func extendChallenge(of response: inout APIResponse) {
        var challenge = response.headers["www-authenticate"] ?? "Bearer"
        guard !challenge.contains("resource_metadata=") else { return }
        challenge += "\(challenge == "Bearer" ? "" : ",") resource_metadata=\"\(origin)\(metadataPath)\""
        if !provider.scopes.isEmpty { challenge += ", scope=\"\(provider.scopes.joined(separator: " "))\"" }
        response.headers["www-authenticate"] = challenge
    }
}
