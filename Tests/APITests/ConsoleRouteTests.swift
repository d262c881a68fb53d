import Foundation
import HTTPServer
import Testing

@testable import TestSupport

/// The console's files are embedded in the executable and served without a key. `make console` tests them in a browser.
struct ConsoleRouteTests {
    private static let folder =
        URL(fileURLWithPath: #filePath).deletingLastPathComponent().path
        + "/../../Sources/Server/Console/CConsolePage/page"

    @Test func `every console file is served unchanged, without a key and with a strict CSP`() async throws {
        let node = try await KeyedNode.withRootKey()
        let names = try FileManager.default.contentsOfDirectory(atPath: Self.folder).filter { !$0.hasPrefix(".") }
        #expect(names.contains("index.html"))
        for name in names {
            let response = await node.call("GET /console/\(name)", by: nil)
            let isSame = Data(response.body) == FileManager.default.contents(atPath: "\(Self.folder)/\(name)")
            #expect(response.status == 200 && isSame, "is \(name) listed in console_page.c?")
            #expect(response.headers["content-type"] != "application/octet-stream")
            let policy = try #require(response.headers["content-security-policy"])
            #expect(policy.hasPrefix("default-src 'none'") && !policy.contains("unsafe") && !policy.contains("*"))
        }
    }

    @Test func `the console path does not bypass authentication for other paths`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.expect(200, "GET /console/", by: nil)
        await node.expect(404, "GET /console/../api/v1/memories", by: nil)
        await node.expect(405, "POST /console/", by: nil)
        await node.expect(401, "GET /consoles", by: nil)
        await node.expect(401, "GET memories", by: nil)
        await node.with("host", "other.example").with("user-agent", "Mozilla/5.0").expect(403, "GET /console/", by: nil)
    }

    @Test func `the root redirects a browser to the console and returns 404 to other clients`() async throws {
        let node = try KeyedNode()
        #expect(await node.call("GET /console", by: nil).headers["location"] == "console/")
        #expect(await node.with("accept", "text/html,*/*").call("GET /", by: nil).headers["location"] == "console/")
        await node.with("accept", "*/*").expect(404, "GET /", by: nil)
    }

    @Test func `a request with the page's ETag returns 304`() async throws {
        let node = try KeyedNode()
        let tag = try #require(await node.call("GET /console/", by: nil).headers["etag"])
        await node.with("if-none-match", tag).expect(304, "GET /console/", by: nil)
    }
}
