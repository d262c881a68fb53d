import ArgumentParser
import Client
import ClusterTools
import Foundation
import JSON
import MnemeCrypto
import Posix
import TextFormats

/// `mneme signers`: manages the public keys with which agents sign memories.
struct SignersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "signers", abstract: "Manage the public keys that agents sign with.",
        discussion: """
            mneme signers add planner.pem --generate --agent ai:planner
            mneme store -T "Deploy day" -c Tuesday --sign planner.pem --agent-id ai:planner
            """, subcommands: [Add.self, List.self, Revoke.self])

    fileprivate static let path = "/api/v2/signers"

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Register a public key and print it.")

        @Argument(help: "PEM file of an Ed25519 key. Only its public part is sent.")
        var file: String
        @Flag(help: "Create the file with a new private key.")
        var generate = false
        @Option(help: "The agent that owns the key. (default: the agent of your API key)")
        var agent: String?
        @Option(help: "Label that distinguishes this key from the agent's other keys.")
        var label: String?
        @OptionGroup var client: ClientArguments

        func run() async throws {
            if generate { try SigningKey.generate(at: file) }
            var body = JSONObject([("public_key", .string(hexadecimal(try SigningKey.publicKey(file))))])
            body["agent_id"] = agent.map(JSONValue.string)
            body["label"] = label.map(JSONValue.string)
            let response: JSONValue
            do { response = try await client.memoryClient().document("POST", SignersCommand.path, body: body) } catch {
                // Keep the file, because the key may have been registered even though the response was lost.
                if generate {
                    Console.error("note: \(file) has already been created; repeat the command without --generate")
                }
                throw error
            }
            if !client.json { Console.error("registered: \(response.cell("name"))") }
            print(client.json ? response.text : response.cell("public_key"))
            response.warnOfPendingShards()
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List the registered public keys.")

        @OptionGroup var client: ClientArguments

        func run() async throws {
            let response = try await client.memoryClient().document("GET", SignersCommand.path)
            let columns = ["name", "revoked", "public_key"]
            var table = TextTable(columns.map { ($0.uppercased(), .left) })
            for signer in response["signers"]?.arrayValue ?? [] { table.add(columns.map(signer.cell)) }
            print(block: client.json ? response.text : table.text)
        }
    }

    struct Revoke: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Stop accepting signatures made with a key.")

        @Argument(help: "Name of the key.")
        var name: String
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let response = try await client.memoryClient().document(
                "DELETE", "\(SignersCommand.path)/\(QueryString.percentEncoded(name))")
            print(client.json ? response.text : "revoked: \(name)")
            response.warnOfPendingShards()
        }
    }
}

/// `mneme verify`: checks a memory's signature locally, without trusting the node.
struct VerifyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Verify the signature of a memory locally.",
        discussion: """
            mneme verify 3f2a91c0 --public-key planner.pub
            mneme verify 3f2a91c0 --public-key planner.pub --file export.json

            With both options, no node is contacted. The exit code is 1 unless the signature is valid.
            """)

    @Argument(help: "Id of the memory, or a unique prefix.")
    var id: String
    @Option(help: "64 hexadecimal digits, or a file with those digits or a PEM key. (default: the registered key)")
    var publicKey: String?
    @Option(help: "Read the memory from an export, or from the output of 'mneme get --json'.")
    var file: String?
    @OptionGroup var client: ClientArguments

    func run() async throws {
        let memory = try await memory()
        guard let signature = MemorySignature(memory["metadata"]?[MemorySignature.metadataKey]) else {
            throw ToolError("\(memory.cell("id")) has no signature")
        }
        let key = try await key(of: signature.signer)
        guard let title = memory["title"]?.stringValue, let namespace = memory["namespace"]?.stringValue,
            let content = memory["content"]?.stringValue, let tags = memory["tags"]?.arrayValue
        else { throw ToolError("\(memory.cell("id")) lacks title, namespace, content or tags") }
        let message = MemorySignature.message(
            title: title, namespace: namespace, content: content, tags: tags.map { $0.stringValue ?? $0.text })
        let isValid = try Ed25519.isValid(signature.bytes, of: message, by: key)
        let result: JSONValue = [
            "id": memory["id"] ?? .null, "public_key": .string(hexadecimal(key)), "valid": .bool(isValid),
        ]
        // The signer's name is not signed, so it is shown only if it was used to look up the key.
        let signer = publicKey == nil ? signature.signer : hexadecimal(key)
        let verb = isValid ? "matches" : "does NOT match"
        print(client.json ? result.text : "\(memory.cell("id")) \(verb) the signature of \(signer)")
        if !isValid { throw ExitCode(ExitStatus.failure) }
    }

    private func key(of name: String) async throws -> [UInt8] {
        if let publicKey { return try SigningKey.publicKey(publicKey) }
        let signer = try await client.memoryClient().document(
            "GET", "\(SignersCommand.path)/\(QueryString.percentEncoded(name))")
        guard signer["revoked"] == false else {
            throw ToolError("the key '\(name)' is revoked; use --public-key to verify against it anyway")
        }
        return [UInt8](hexadecimal: signer.cell("public_key"), count: Ed25519.keyBytes) ?? []
    }

    private func memory() async throws -> JSONValue {
        guard let file else {
            guard let found = try await client.memoryClient().memory(id: id) else {
                throw ToolError("not found: \(id)")
            }
            return .object(found.memory.fields)
        }
        let (text, document): (String, JSONValue)
        text = try KeyFile.text(file)
        do { document = try JSONValue.parse(text) } catch { throw ToolError("\(file) is not valid JSON: \(error)") }
        let rows: [JSONValue] = document["memories"]?.arrayValue ?? [document["memory"] ?? document]
        let exact = rows.filter { $0["id"]?.stringValue == id }
        let found = exact.isEmpty ? rows.filter { $0.cell("id").hasPrefix(id) } : exact
        guard found.count == 1 else {
            throw ToolError("\(file) has \(found.count) memories whose id begins with \(id)")
        }
        return found[0]
    }
}

/// Reads, creates and signs with Ed25519 key files in the format of `openssl genpkey`.
enum SigningKey {
    /// The DER encoding of an Ed25519 key is a fixed prefix followed by the key's 32 bytes.
    private static let privatePrefix: [UInt8] = [
        0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20,
    ]
    private static let publicPrefix: [UInt8] = [0x30, 0x2a, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 3, 0x21, 0]

    /// Signs the memory as the node will store it, with whitespace trimmed from the title, namespace and tags.
    static func signature(of request: StoreRequest, file: String, _ cluster: MemoryClient) async throws -> JSONValue {
        let key = try privateKey(file)
        let own = hexadecimal(try Ed25519.publicKey(of: key))
        let all: [JSONValue] = try await cluster.document("GET", SignersCommand.path)["signers"]?.arrayValue ?? []
        let names: [String] = all.filter { $0.cell("public_key") == own && $0["revoked"] == false }.map {
            $0.cell("name")
        }
        // Any agent can register another agent's public key under its own name, so choose the caller's registration.
        let agent = names.count > 1 ? try await cluster.document("GET", "/api/v2/whoami").cell("agent_id") : nil
        guard let name = names.first(where: { agent == nil || MemorySignature.agent(ofSigner: $0) == agent }) else {
            throw ToolError(
                """
                the key in \(file) is revoked, or not registered for your agent; to register it, run: mneme signers \
                add \(file)
                """
            )
        }
        let message = MemorySignature.message(
            title: WrittenText.trimmed(request.title), namespace: WrittenText.trimmed(request.namespace ?? "global"),
            content: request.content, tags: (request.tags ?? []).map(WrittenText.trimmed))
        return MemorySignature(signer: name, bytes: try Ed25519.sign(message, with: key)).json
    }

    static func privateKey(_ file: String) throws -> [UInt8] {
        guard let key = raw("PRIVATE KEY", privatePrefix, in: try KeyFile.text(file)) else {
            throw ToolError("\(file) holds no Ed25519 private key in PEM without a passphrase")
        }
        return key
    }

    static func publicKey(_ given: String) throws -> [UInt8] {
        if let key = [UInt8](hexadecimal: given, count: Ed25519.keyBytes) { return key }
        let text = try KeyFile.text(given)
        if let key = [UInt8](hexadecimal: text, count: Ed25519.keyBytes) ?? raw("PUBLIC KEY", publicPrefix, in: text) {
            return key
        }
        guard let key = raw("PRIVATE KEY", privatePrefix, in: text) else {
            throw ToolError("\(given) holds no Ed25519 key in PEM without a passphrase")
        }
        return try Ed25519.publicKey(of: key)
    }

    static func generate(at path: String) throws {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw ToolError("cannot create \(path): \(String(cString: strerror(errno)))") }
        GitExclusion.add(path: path)
        let key: [UInt8] = (0..<Ed25519.keyBytes).map { _ in UInt8.random(in: .min ... .max) }
        let file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        let label = "PRIVATE KEY-----\n"
        try file.write(
            contentsOf: Data(
                "-----BEGIN \(label)\(Data(privatePrefix + key).base64EncodedString())\n-----END \(label)".utf8))
        try file.synchronize()
    }

    private static func raw(_ label: String, _ prefix: [UInt8], in text: String) -> [UInt8]? {
        guard let bytes = KeyFile.block(label, in: text), bytes.dropLast(Ed25519.keyBytes).elementsEqual(prefix) else {
            return nil
        }
        return Array(bytes.suffix(Ed25519.keyBytes))
    }
}
