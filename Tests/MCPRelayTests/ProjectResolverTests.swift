import Client
import Foundation
import JSON
import MCP
import Testing

@testable import MCPRelay
@testable import Projects
@testable import TestSupport

/// Projects in stores that cannot register them.
struct ProjectResolverTests {
    /// Returns the namespace of the directory `OWNER/shop` in a store that answers reads of records with a status.
    private func namespace(
        of owner: String, to intent: ProjectResolver.Intent = .write, records status: Int, key: JSONValue = .null
    ) async throws -> String {
        let node = try ScriptedNode { request in
            switch request.target {
            case "/api/v2/read": .json(status, #"{"error":"it needs feature level 10"}"#)
            case "/api/v2/write": .json(503, #"{"error":"this node's disk is nearly full"}"#)
            default: .json(200, #"{"id":\#(key.text),"standard_id":null}"#)
            }
        }
        defer { node.stop() }
        return try await ProjectResolver(.cluster([node.endpoint]), options: ClientOptions())
            .project(of: Checkout("/nonexistent/\(owner)/shop"), to: intent).namespace
    }

    @Test func `a project that a full disk cannot register can be read`() async throws {
        let node = try ScriptedNode { request in
            request.target == "/api/v2/write"
                ? .json(503, #"{"error":"this node's disk is nearly full"}"#) : .json(200, #"{"memories":[{}]}"#)
        }
        defer { node.stop() }
        let project = try await ProjectResolver(.cluster([node.endpoint]), options: ClientOptions())
            .project(of: Checkout("/nonexistent/shop"), to: .read)
        #expect(project.namespace.hasPrefix("shop"))
    }

    @Test(arguments: [404, 503]) func `projects of one name are apart without records`(status: Int) async throws {
        #expect(try await namespace(of: "acme", records: status).hasPrefix("shop/@acme."))
        #expect(try await namespace(of: "globex", records: status).hasPrefix("shop/@globex."))
    }

    @Test(arguments: ["shop", "shop/@globex.5d01c7"])
    func `without records, store keeps its namespace until a project sees it`(existing: String) async throws {
        let node = try ScriptedNode { request in
            .json(
                request.target == "/api/v2/read" ? 404 : 200,
                #"{"error":"not found","namespaces":[{"namespace":"\#(existing)"}]}"#)
        }
        defer { node.stop() }
        let root = NSTemporaryDirectory() + UUID().uuidString
        for name in ["objects", "refs"] {
            try FileManager.default.createDirectory(atPath: "\(root)/.git/\(name)", withIntermediateDirectories: true)
        }
        for (name, text) in [
            "HEAD": "ref: refs/heads/main", "config": "[remote \"origin\"]\nurl=git@git.test:acme/shop",
        ] {
            try text.write(toFile: "\(root)/.git/\(name)", atomically: false, encoding: .utf8)
        }
        let (checkout, client) = (Checkout(root), MemoryClient(endpoints: [node.endpoint], options: ClientOptions()))
        try FileManager.default.removeItem(atPath: root)
        #expect(checkout.legacyName == "shop")
        #expect(await checkout.replaces("shop", in: client) == (existing != "shop"))
    }

    @Test func `with keys and without records, a project only reads`() async throws {
        #expect(try await namespace(of: "acme", to: .read, records: 503, key: "k") == "shop")
        await #expect(throws: ProjectConflict.self) { try await namespace(of: "acme", records: 503, key: "k") }
    }

    @Test func `a project does not write under a name that it could not register`() async throws {
        await #expect(throws: CallFailure.self) { try await namespace(of: "acme", records: 200) }
    }
}
