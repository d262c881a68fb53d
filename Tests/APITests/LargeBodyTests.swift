import Testing

@testable import API
@testable import HTTPServer
@testable import Operations
@testable import TestSupport

/// Which requests may make a node hold a body above the ordinary limit.
@Suite struct LargeBodyTests {
    private func head(_ path: String = "/api/v2/write", _ headers: [(String, String)] = []) -> APIRequest {
        APIRequest(method: "POST", path: path, headers: APIHeaders(headers))
    }

    @Test func `without keys, only the routes for records get a large body, and not from a web page`() throws {
        let api = try KeyedNode().api
        #expect(api.allowsLargeBody(head()) && api.allowsLargeBody(head("/api/v2/read")))
        #expect(!api.allowsLargeBody(head("/api/v1/memories")) && !api.allowsLargeBody(head("/nothing")))
        #expect(
            !api.allowsLargeBody(head("/api/v2/write", [("host", "localhost"), ("origin", "https://example.com")])))
    }

    @Test func `when keys are required, a large body needs one that is valid`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("ada", "write:team/**")
        let keyed = head("/api/v2/write", [("x-api-key", "mneme_ada")])
        #expect(node.api.allowsLargeBody(keyed))
        #expect(!node.api.allowsLargeBody(head()))
        #expect(!node.api.allowsLargeBody(head("/api/v2/write", [("x-api-key", "mneme_unknown")])))
        await node.expect(200, "DELETE \(KeyedNode.path("ada"))", by: "root")
        #expect(!node.api.allowsLargeBody(keyed))
    }

    @Test func `a body that was discarded before its key was known may be sent again`() async throws {
        let node = try await KeyedNode.withRootKey()
        var request = head("/api/v2/write", [("x-api-key", "mneme_root"), ("content-type", "application/json")])
        request.bodyExceedsLimit = true
        #expect(await node.api.respond(to: request).status == 503)
        request.bodyBytesMax = APIRequest.largeBodyBytesMax
        #expect(await node.api.respond(to: request).status == 413)
        request.headers["x-api-key"] = nil
        #expect(await node.api.respond(to: request).status == 401)
    }
}
