import ArgumentParser
import Client
import ClusterTools
import JSON
import Operations
import PersonalNode
import Posix

/// `mneme keys`: manages API keys. Secrets are generated locally, and only their hashes are sent to the cluster.
struct KeysCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "keys", abstract: "Create, list, rotate and revoke API keys.",
        discussion: """
            export MNEME_API_KEY=$(mneme keys create --agent ada --may admin)
            mneme keys create --agent ai:planner --may write --in 'ops/**' --also 'read:shared/**'

            The first key must be created on a node's machine, and turns on authentication. Unless it is a secret (not \
            a certificate) with the admin role for all namespaces, such an admin key is created too and saved in \
            ~/.config/mneme.
            """,
        subcommands: [Create.self, List.self, Rotate.self, Revoke.self, Require.self, TokenCommand.self, WhoAmI.self])

    static let path = "/cluster/v1/keys"

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Create a key and print its secret once.")

        @Option(help: "The agent that the key acts as. For an issuer or provider, a prefix such as 'sso:*'.")
        var agent: String
        @OptionGroup var permissions: GrantArguments
        @Option(help: "Request rate limit, per node.")
        var requestsPerSecond: UInt32?
        @Option(help: "Bandwidth limit for requests and responses together, per node.")
        var bytesPerSecond: UInt32?
        @Option(help: "Limit on concurrent requests and streams, per node.")
        var waitingRequests: UInt32?
        @Flag(help: "With the first key: keep serving callers without a key until 'mneme keys require'.")
        var gradually = false
        @OptionGroup var proof: CredentialArguments
        @OptionGroup(title: "Identity provider") var signIn: ProviderArguments
        @OptionGroup var client: ClientArguments

        func validate() throws {
            guard signIn.provider != nil else { return }
            guard !signIn.rule.isEmpty, (permissions.may + permissions.also).isEmpty, permissions.patterns == ["**"]
            else {
                throw ValidationError("--provider needs --rule, which replaces --may, --in and --also")
            }
        }

        func run() async throws {
            var body = JSONObject()
            body["agent_id"] = .string(agent)
            body["provider"] = try signIn.json()
            if signIn.provider == nil { body["grants"] = .array(try permissions.grants()) }
            body["gradually"] = .bool(gradually)
            body["requests_per_second"] = requestsPerSecond.map { .integer(Int64($0)) }
            body["bytes_per_second"] = bytesPerSecond.map { .integer(Int64($0)) }
            body["waiting_requests"] = waitingRequests.map { .integer(Int64($0)) }
            try proof.generateIssuer()
            do { try await proof.make(at: KeysCommand.path, body, client) } catch let error as ClientError {
                guard case .refused(_, 409, let text) = error, text == KeyCommand.firstKeyText else { throw error }
                let administrator = try await FirstAdministrator.make(isGradual: gradually, client)
                try await proof.make(at: KeysCommand.path, body, administrator)
            }
        }
    }

    struct Rotate: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Replace a key with a new one that has the same permissions.")

        @Argument(help: "The id of the key.")
        var id: String
        @Option(
            help: "How long the old key stays valid, such as 10m. (default: revoke it immediately)",
            transform: TimeSpan.seconds)
        var grace: Int64?
        @OptionGroup var proof: CredentialArguments
        @OptionGroup var client: ClientArguments

        func run() async throws {
            try proof.generateIssuer()
            try await proof.make(
                at: KeysCommand.path(of: id) + "/rotate", JSONObject([("grace_secs", .integer(grace ?? 0))]), client)
        }
    }

    struct Revoke: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Revoke a key on all nodes.")

        @Argument(help: "The id of the key, or its secret.")
        var id: String
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let response = try await client.client().document("DELETE", KeysCommand.path(of: id))
            print(client.json ? response.text : "revoked: \(response.cell("id"))")
            response.warnOfPendingShards()
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List all keys, without their secrets.")

        @OptionGroup var client: ClientArguments

        func run() async throws {
            let response = try await client.client().document("GET", KeysCommand.path)
            print(
                block: client.json
                    ? response.text
                    : KeysCommand.table(response["keys"]?.arrayValue ?? [])
                        + "\nmode: \(response.cell("mode").escapedLine)"
            )
        }
    }

    struct Require: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Reject callers that have no key.")

        @Flag(help: "Accept callers without a key again.")
        var off = false
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let response = try await client.client().document(
                "PUT", "/cluster/v1/access", body: JSONObject([("required", .bool(!off))]))
            print(client.json ? response.text : "keys are \(off ? "optional" : "required")")
            response.warnOfPendingShards()
        }
    }

    struct WhoAmI: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "whoami", abstract: "Show the key that you are using.")

        @OptionGroup var client: ClientArguments

        func run() async throws {
            let response = try await client.client().document("GET", "/api/v2/whoami")
            print(
                block: client.json
                    ? response.text
                    : response["id"]?.stringValue == nil
                        ? "you are not using a personal API key" : KeysCommand.table([response]))
        }
    }

    /// Returns the route of a key. A secret is converted to its key id, so that it never appears in a URL.
    private static func path(of text: String) -> String {
        let text = WrittenText.trimmed(text)
        let id =
            text.hasPrefix(PresentedCredentials.secretPrefix)
            ? KeyID(hash: SHA256Digest.of(Array(text.utf8))).description : text
        return path + "/" + QueryString.percentEncoded(id)
    }

    fileprivate static func permissionsText(_ key: JSONValue) -> String {
        if let provider = key["provider"] {
            let rules = (provider["rules"]?.arrayValue ?? []).compactMap(\.stringValue).joined(separator: "; ")
            let note =
                key["displaced_by"] == nil ? "" : "; not used, because key \(key.cell("displaced_by")) displaces it"
            return "\(rules) (tokens of \(provider.cell("issuer")) for \(provider.cell("audience"))\(note))"
        }
        return (key["grants"]?.arrayValue ?? []).map { grant -> String in
            let roles: [String] = grant["may"]?.arrayValue?.compactMap(\.stringValue) ?? []
            return "\(roles.joined(separator: ",")) in \(grant.cell("in"))"
        }.joined(separator: "; ")
    }

    private static func table(_ keys: [JSONValue]) -> String {
        var table = TextTable(["ID", "AGENT", "PROOF", "STATE", "ENDS", "MAY"].map { ($0, .left) })
        for key in keys {
            table.add(["id", "agent_id", "proof", "state", "expires_at"].map(key.cell) + [permissionsText(key)])
        }
        return table.text
    }
}

/// The options that set the grants of a key or token.
struct GrantArguments: ParsableArguments {
    @Option(help: "Comma-separated roles: read, write, approve, admin, notify, sync, monitor, audit.")
    var may: [String] = []
    @Option(
        name: .customLong("in"), help: "NAME for one namespace, or 'NAME/**' to include those below it; repeatable."
    )
    var patterns = ["**"]
    @Option(help: ArgumentHelp("Additional roles in other namespaces; repeatable.", valueName: "roles:pattern"))
    var also: [String] = []

    func grants() throws -> [JSONValue] {
        func grant(_ roles: [String], _ pattern: String) -> JSONValue {
            ["may": .array(roles.map(JSONValue.string)), "in": .string(pattern)]
        }
        guard !may.isEmpty else { throw ValidationError("Missing expected argument '--may <may>'") }
        var grants = patterns.map { grant(may.flatMap(\.commaParts), $0) }
        // These are valid namespace names, so the key would be created but would not grant what the user meant.
        if let pattern = patterns.first(where: { $0 == "*" || $0.contains(",") }) {
            throw ValidationError(
                "--in '\(pattern)' means one namespace with exactly that name: write '**' for all, or repeat --in")
        }
        for text in also {
            let parts = text.split(separator: ":", maxSplits: 1).map(String.init)
            guard parts.count == 2 else {
                throw ValidationError("--also '\(text)' must have the form 'read:shared/**'")
            }
            grants.append(grant(parts[0].commaParts, parts[1]))
        }
        return grants
    }
}

/// The options that set a new key's credential and expiry.
struct CredentialArguments: ParsableArguments {
    @Option(help: "Lifetime of the key, such as 12h or 90d.", transform: TimeSpan.seconds)
    var expiresIn: Int64?
    @Option(help: "Authenticate with this client certificate (PEM file or SHA-256) instead of a secret.")
    var certificate: String?
    @Option(
        help:
            """
            Authenticate with any client certificate from the cluster's CA that has this common name, instead of a \
            secret.
            """
    )
    var certificateName: String?
    @Option(
        help: ArgumentHelp(
            "Accept tokens signed with this Ed25519 key (PEM), instead of a secret. Only its public part is sent.",
            valueName: "file"))
    var issuer: String?
    @Flag(help: "Create the file of --issuer with a new private key.")
    var generate = false

    func validate() throws {
        if generate, issuer == nil { throw ValidationError("--generate needs --issuer FILE") }
    }

    fileprivate func generateIssuer() throws {
        guard generate, let issuer else { return }
        try SigningKey.generate(at: issuer)
        Console.error("the issuer's private key is in \(issuer); to repeat this command, leave out --generate")
    }

    /// Creates the key. Only the secret goes to standard output, so that a shell can capture it.
    fileprivate func make(at target: String, _ fields: JSONObject, _ client: ClientArguments) async throws {
        var body = fields
        var secret = String?.none
        body["ttl_secs"] = expiresIn.map(JSONValue.integer)
        body["certificate_name"] = certificateName.map(JSONValue.string)
        body["issuer_public_key"] = try issuer.map { .string(hexadecimal(try SigningKey.publicKey($0))) }
        if let certificate {
            body["certificate_sha256"] = .string(hexadecimal(try Self.fingerprint(certificate)))
        } else if certificateName == nil, issuer == nil, fields["provider"] == nil {
            let made = PresentedCredentials.generateSecret()
            secret = made
            body["secret_sha256"] = .string(hexadecimal(SHA256Digest.of(Array(made.utf8))))
        }
        let key: JSONValue
        do { key = try await client.client().document("POST", target, body: body) } catch let error as ClientError {
            key = try await Self.recovered(secret, after: error, client)
        }
        key.warnOfPendingShards()
        // The key is already valid, and may be the only one that can create others, so its secret must not be lost.
        defer {
            if let secret, Console.outputFailure != nil {
                Console.error("the key was created; its secret is \(secret)")
            }
        }
        if client.json {
            var object = key.objectValue ?? JSONObject()
            object["secret"] = secret.map(JSONValue.string)
            return print(object.text)
        }
        Console.error("key \(key.cell("id")) of \(key.cell("agent_id")) may \(KeysCommand.permissionsText(key))")
        for id in key["displaces"]?.arrayValue?.compactMap(\.stringValue) ?? [] {
            Console.error(
                "warning: this key displaces key \(id), whose rules no longer apply; "
                    + "to keep them, create one key with the rules of both")
        }
        if let warning = key["warning"]?.stringValue { Console.error("warning: \(warning)") }
        if key["mode"] == "optional" {
            Console.error("callers without a key are still accepted until you run 'mneme keys require'")
        }
        if issuer != nil || fields["provider"] != nil { print(key.cell("id")) }
        guard let secret else { return }
        Console.error("its secret is shown only now; clients read it from MNEME_API_KEY")
        print(secret)
    }

    /// Checks whether a key was created although its request failed. If the response to creating the first key or
    /// rotating the caller's own key is lost, the retry is rejected as unauthenticated. Discarding the secret would
    /// then lock the administrator out.
    static func recovered(
        _ secret: String?, after error: ClientError, _ client: ClientArguments
    ) async throws -> JSONValue {
        guard let secret else { throw error }
        let inDoubt = ToolError("\(error)\nIf the key was made, its secret is \(secret)")
        if case .allEndpointsFailed(_, .some) = error { throw inDoubt }
        guard case .refused(_, 401, _) = error else { throw error }
        var options = client.options(agentID: nil)
        options.apiKey = secret
        let owner = MemoryClient(endpoints: try client.store.nodes(), options: options)
        do throws(ClientError) { return try await owner.document("GET", "/api/v2/whoami") } catch {
            guard case .refused(_, 401, _) = error else { throw inDoubt }
            throw error
        }
    }

    private static func fingerprint(_ text: String) throws -> [UInt8] {
        if let given = [UInt8](fingerprint: text) { return given }
        guard let bytes = KeyFile.block("CERTIFICATE", in: try KeyFile.text(text)) else {
            throw ToolError("--certificate \(text) holds no PEM certificate")
        }
        return SHA256Digest.of(bytes)
    }
}
