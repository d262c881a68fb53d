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
    /// Resolves a project for a write, in a store whose disk is full and which answers reads of records with a status.
    private func resolveForWrite(records status: Int) async throws {
        let node = try ScriptedNode { request in
            switch request.target {
            case "/api/v2/read": .json(status, "{}")
            case "/api/v2/write": .json(503, #"{"error":"this node's disk is nearly full"}"#)
            default: .json(200, #"{"id":null,"standard_id":null}"#)
            }
        }
        defer { node.stop() }
        _ = try await ProjectResolver(.cluster([node.endpoint]), options: ClientOptions())
            .project(of: Checkout("/nonexistent/acme/shop"), to: .write)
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

    @Test func `a project is refused by a server without records`() async throws {
        let failure = await #expect(throws: CallFailure.self) { try await resolveForWrite(records: 404) }
        #expect(failure?.description.contains("has no records") == true)
    }

    @Test(arguments: [200, 404]) func `store uses the project, except on a server of v0.6.3`(status: Int) async throws {
        let node = try ScriptedNode { _ in .json(status, "{}") }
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
        #expect(await checkout.replaces("shop", in: client) == (status == 200))
    }

    @Test func `a project does not write under a name that it could not register`() async throws {
        await #expect(throws: CallFailure.self) { try await resolveForWrite(records: 200) }
    }
}
