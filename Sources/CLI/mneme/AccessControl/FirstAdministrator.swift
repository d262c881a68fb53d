import Client
import ClusterTools
import Foundation
import JSON
import Operations
import PersonalNode
import Posix

/// Creates an admin key when a cluster's first key lacks admin permission, so that the cluster can still be managed.
enum FirstAdministrator {
    /// Creates and saves the key, and returns the arguments with that key.
    static func make(isGradual: Bool, _ client: ClientArguments) async throws -> ClientArguments {
        let secret = PresentedCredentials.generateSecret()
        let hash = SHA256Digest.of(Array(secret.utf8))
        // Save the secret before the cluster starts to require keys. Standard output is reserved for the requested key.
        let path: String
        do { path = try save(secret, as: "admin-\(KeyID(hash: hash)).key") } catch {
            throw ToolError("\(error)\nNo key was made; \(KeyCommand.firstKeyText)")
        }
        let grant: JSONValue = ["may": .array([.string("admin")]), "in": .string(Grant.everywhere)]
        var body = JSONObject()
        body["agent_id"] = .string("admin")
        body["grants"] = .array([grant])
        body["gradually"] = .bool(isGradual)
        body["secret_sha256"] = .string(hexadecimal(hash))
        do { _ = try await client.client().document("POST", KeysCommand.path, body: body) } catch let error
            as ClientError
        {
            _ = try await CredentialArguments.recovered(secret, after: error, client)
        }
        let quoted = path.quotedShellWord
        Console.error(
            """
            this is the cluster's first key, so an admin key was also created to manage the cluster. To use the admin \
            key:
            """
        )
        Console.error("  export \(ClientOptions.keyVariable)=$(cat \(quoted))")
        let nodes = SavedConnection(try client.store.nodes(), apiKey: nil)
        let certificates = nodes.certificates.map { " --certs \($0.shellWord)" } ?? ""
        Console.error("or save it for `--connection admin`:")
        Console.error(
            "  mneme connection add admin --endpoints \(nodes.endpoints.shellWord)\(certificates) --api-key-file \(quoted)"
        )
        var administrator = client
        administrator.store = client.store.using(apiKey: secret)
        return administrator
    }

    private static func save(_ secret: String, as name: String) throws -> String {
        let directory = SavedConnections.directory(ProcessInfo.processInfo.environment)
        let path = "\(directory)/\(name)"
        try HomeOwnershipCheck.check(creating: directory)
        try GitExclusion.createDirectory(directory)
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw ToolError("create \(path)", errno: errno) }
        let file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        try file.write(contentsOf: Data("\(secret)\n".utf8))
        try file.synchronize()
        return path
    }
}
