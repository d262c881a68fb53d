import ArgumentParser
import Client
import ClusterTools
import JSON
import Operations
import Posix

/// `mneme keys`: who may do what. A secret is made here, and the cluster is sent only its hash.
struct KeysCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "keys", abstract: "Make, list, rotate and revoke the keys of agents.",
        discussion: """
            export MNEME_API_KEY=$(mneme keys create --agent ada --may admin)
            mneme keys create --agent ai:planner --may write --in 'ops/**' --also 'read:shared/**'

            The first key is made on a node's machine, and closes the cluster. Unless it is an administrator's
            secret, one is made with it and saved in ~/.config/mneme.
            """,
        subcommands: [Create.self, List.self, Rotate.self, Revoke.self, Require.self, WhoAmI.self])

    static let path = "/cluster/v1/keys"

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Make a key, and print its secret once.")

        @Option(help: "The agent in whose name the key acts.")
        var agent: String
        @Option(help: "Comma list of read, write, approve, admin, notify, sync, monitor, audit.")
        var may: [String]
        @Option(name: .customLong("in"), help: "NAME for one namespace, 'NAME/**' for all below it too; repeatable.")
        var patterns = ["**"]
        @Option(help: ArgumentHelp("Other roles in other namespaces; repeatable.", valueName: "roles:pattern"))
        var also: [String] = []
        @Option(help: "Limit on each node.")
        var requestsPerSecond: UInt32?
        @Option(help: "Limit on each node, for requests and answers together.")
        var bytesPerSecond: UInt32?
        @Option(help: "Limit on each node, for requests and streams at one time.")
        var waitingRequests: UInt32?
        @Flag(help: "With the first key: go on serving callers without one until 'mneme keys require'.")
        var gradually = false
        @OptionGroup var proof: ProofArguments
        @OptionGroup var client: ClientArguments

        func run() async throws {
            func grant(_ roles: [String], _ pattern: String) -> JSONValue {
                ["may": .array(roles.map(JSONValue.string)), "in": .string(pattern)]
            }
            var grants = patterns.map { grant(may.flatMap(\.commaParts), $0) }
            // These are valid names, so the key would be made and then fail in its agent's hands.
            if let pattern = patterns.first(where: { $0 == "*" || $0.contains(",") }) {
                throw ValidationError(
                    "--in '\(pattern)' is one namespace of that very name: write '**' for all, or repeat --in")
            }
            for text in also {
                let parts = text.split(separator: ":", maxSplits: 1).map(String.init)
                guard parts.count == 2 else { throw ValidationError("--also '\(text)' is not like 'read:shared/**'") }
                grants.append(grant(parts[0].commaParts, parts[1]))
            }
            var body = JSONObject()
            body["agent_id"] = .string(agent)
            body["grants"] = .array(grants)
            body["gradually"] = .bool(gradually)
            body["requests_per_second"] = requestsPerSecond.map { .integer(Int64($0)) }
            body["bytes_per_second"] = bytesPerSecond.map { .integer(Int64($0)) }
            body["waiting_requests"] = waitingRequests.map { .integer(Int64($0)) }
            do { try await proof.make(at: KeysCommand.path, body, client) } catch let error as ClientError {
                guard case .refused(_, 409, let text) = error, text == KeyCommand.firstKeyText else { throw error }
                try await FirstAdministrator.make(isGradual: gradually, client)
                try await proof.make(at: KeysCommand.path, body, client)
            }
        }
    }

    struct Rotate: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Replace a key by a new one with the same rights.")

        @Argument(help: "The id of the key.")
        var id: String
        @Option(
            help: "How long the old key stays valid, like 10m. (default: it is revoked at once)",
            transform: TimeSpan.seconds)
        var grace: Int64?
        @OptionGroup var proof: ProofArguments
        @OptionGroup var client: ClientArguments

        func run() async throws {
            try await proof.make(
                at: KeysCommand.path(of: id) + "/rotate", JSONObject([("grace_secs", .integer(grace ?? 0))]), client)
        }
    }

    struct Revoke: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "End a key on every node.")

        @Argument(help: "The id of the key, or its secret.")
        var id: String
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let answer = try await client.client().document("DELETE", KeysCommand.path(of: id))
            print(client.json ? answer.text : "revoked: \(answer.cell("id"))")
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Show all keys, without their secrets.")

        @OptionGroup var client: ClientArguments

        func run() async throws {
            let answer = try await client.client().document("GET", KeysCommand.path)
            print(
                block: client.json
                    ? answer.text
                    : KeysCommand.table(answer["keys"]?.arrayValue ?? []) + "\nmode: \(answer.cell("mode").escapedLine)"
            )
        }
    }

    struct Require: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Refuse callers without a key from now on.")

        @Flag(help: "Serve them again.")
        var off = false
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let answer = try await client.client().document(
                "PUT", "/cluster/v1/access", body: JSONObject([("required", .bool(!off))]))
            print(client.json ? answer.text : "keys are \(off ? "optional" : "required")")
        }
    }

    struct WhoAmI: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "whoami", abstract: "Show the key that you use.")

        @OptionGroup var client: ClientArguments

        func run() async throws {
            let answer = try await client.client().document("GET", "/api/v2/whoami")
            print(
                block: client.json
                    ? answer.text
                    : answer["id"]?.stringValue == nil
                        ? "you are served without a key of your own" : KeysCommand.table([answer]))
        }
    }

    /// A secret is turned into its id here, so that it never stands in an address.
    private static func path(of text: String) -> String {
        let text = WrittenText.trimmed(text)
        let id = text.hasPrefix(Proofs.secretPrefix) ? KeyID(hash: SHA256Digest.of(Array(text.utf8))).description : text
        return path + "/" + QueryString.percentEncoded(id)
    }

    fileprivate static func rights(_ key: JSONValue) -> String {
        (key["grants"]?.arrayValue ?? []).map { grant -> String in
            let roles: [String] = grant["may"]?.arrayValue?.compactMap(\.stringValue) ?? []
            return "\(roles.joined(separator: ",")) in \(grant.cell("in"))"
        }.joined(separator: "; ")
    }

    private static func table(_ keys: [JSONValue]) -> String {
        var table = TextTable(["ID", "AGENT", "PROOF", "STATE", "ENDS", "MAY"].map { ($0, .left) })
        for key in keys { table.add(["id", "agent_id", "proof", "state", "expires_at"].map(key.cell) + [rights(key)]) }
        return table.text
    }
}

struct ProofArguments: ParsableArguments {
    @Option(help: "Life of the key, like 12h or 90d.", transform: TimeSpan.seconds)
    var expiresIn: Int64?
    @Option(help: "In place of a secret: a client certificate, as its PEM file or its SHA-256.")
    var certificate: String?
    @Option(help: "In place of a secret: any client certificate of the cluster's authority with this common name.")
    var certificateName: String?

    /// Prints the secret alone on standard output, so that a shell can take it.
    fileprivate func make(at target: String, _ fields: JSONObject, _ client: ClientArguments) async throws {
        var body = fields
        var secret = String?.none
        body["ttl_secs"] = expiresIn.map(JSONValue.integer)
        body["certificate_name"] = certificateName.map(JSONValue.string)
        if let certificate {
            body["certificate_sha256"] = .string(hexadecimal(try Self.fingerprint(certificate)))
        } else if certificateName == nil {
            let made = Proofs.freshSecret()
            (secret, body["secret_sha256"]) = (made, .string(hexadecimal(SHA256Digest.of(Array(made.utf8)))))
        }
        let key: JSONValue
        do { key = try await client.client().document("POST", target, body: body) } catch let error as ClientError {
            key = try await Self.recovered(secret, after: error, client)
        }
        // The key holds already, and may be the only one that can make others.
        defer {
            if let secret, Console.outputFailure != nil { Console.error("the key was made; its secret is \(secret)") }
        }
        if client.json {
            var object = key.objectValue ?? JSONObject()
            object["secret"] = secret.map(JSONValue.string)
            return print(object.text)
        }
        Console.error("key \(key.cell("id")) of \(key.cell("agent_id")) may \(KeysCommand.rights(key))")
        if key["mode"] == "optional" { Console.error("callers without a key are served until 'mneme keys require'") }
        guard let secret else { return }
        Console.error("its secret is shown only now; clients take it from MNEME_API_KEY")
        print(secret)
    }

    /// The first key, and the rotation of one's own, shut out the retry of their own request when its answer was lost.
    /// Dropping the secret then would lock the administrator out.
    static func recovered(
        _ secret: String?, after error: ClientError, _ client: ClientArguments
    ) async throws -> JSONValue {
        guard let secret else { throw error }
        let inDoubt = ToolError("\(error)\nIf the key was made, its secret is \(secret)")
        if case .allEndpointsFailed(_, .some) = error { throw inDoubt }
        guard case .refused(_, 401, _) = error else { throw error }
        var options = client.options(agentID: nil)
        options.apiKey = secret
        let owner = MemoryClient(endpoints: try client.parsedEndpoints(), options: options)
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
