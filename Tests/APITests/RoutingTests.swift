import JSON
import Testing

@testable import API
@testable import TestSupport

/// Known and unknown paths and methods, and the headers that every response carries.
@Suite("Routing")
struct RoutingTests {
    private static func target(_ route: Route) -> String {
        route.pattern.replacing("{id}", with: "abc").replacing("{ns}", with: "n")
    }

    @Test("the v0.6.3 API has exactly 55 routes on 41 paths")
    func tableSize() {
        #expect(Route.compatible.count == 55)
        #expect(Set(Route.compatible.map(\.pattern)).count == 41)
        #expect(Set(Route.compatible.map(\.label)).count == 55)
    }

    @Test("every v0.6.3 route is implemented", arguments: Route.compatible)
    func isBuilt(_ route: Route) async throws {
        let fixture = try APIFixture()
        let response = await fixture.send(route.method, RoutingTests.target(route))
        #expect(response.status != 501 && response.status != 405, "\(route.method) \(route.pattern)")
    }

    @Test(
        "unknown paths return 404 with an empty body",
        arguments: [
            "/", "/api/v1", "/api/v1/", "/api/v1/nothing", "/api/v1/memories/", "/api/v1/memories/a/b",
            "/api/v1/memories//promote", "/api/v1/health/", "/API/v1/health", "/api/v1/%68ealth", "/api/v2/health",
            "/cluster/v1/registers/", "/metrics/",
        ])
    func unknown(_ path: String) async throws {
        let fixture = try APIFixture()
        let response = await fixture.send("GET", path)
        #expect(response.status == 404)
        #expect(response.body.isEmpty)
    }

    @Test(
        "a known path with another method returns 405 with Allow and an empty body",
        arguments: [
            ("PATCH", "/api/v1/memories", "GET,HEAD,POST"), ("POST", "/api/v1/memories/abc", "GET,HEAD,PUT,DELETE"),
            ("GET", "/api/v1/memories/bulk", "POST"), ("DELETE", "/api/v1/memories/bulk", "POST"),
            ("HEAD", "/api/v1/memories/bulk", "POST"), ("POST", "/api/v1/health", "GET,HEAD"),
            ("PUT", "/api/v1/recall", "GET,HEAD,POST"), ("GET", "/api/v1/gc", "POST"),
            ("POST", "/api/v1/archive/stats", "GET,HEAD"), ("POST", "/cluster/v1/registers/k", "GET,HEAD,PUT"),
            ("BREW", "/metrics", "GET,HEAD"), ("get", "/metrics", "GET,HEAD"),
        ])
    func methodNotAllowed(_ method: String, _ path: String, _ allow: String) async throws {
        let fixture = try APIFixture()
        let response = await fixture.send(method, path)
        #expect(response.status == 405)
        #expect(response.headers["Allow"] == allow)
        #expect(response.body.isEmpty)
    }

    @Test("OPTIONS returns 200 with an empty body for any path")
    func options() async throws {
        let fixture = try APIFixture()
        for path in ["/api/v1/memories", "/nothing", "*"] {
            let response = await fixture.send("OPTIONS", path)
            #expect(response.status == 200)
            #expect(response.body.isEmpty)
            #expect(response.headers["vary"] != nil)
        }
    }

    @Test("every response has a Vary header and no Access-Control header")
    func vary() async throws {
        let fixture = try APIFixture()
        for (method, path) in [
            ("GET", "/api/v1/health"), ("GET", "/x"), ("PATCH", "/metrics"), ("GET", "/api/v1/agents"),
        ] {
            let response = await fixture.send(method, path)
            #expect(
                response.headers["Vary"]
                    == "origin, access-control-request-method, access-control-request-headers")
            #expect(!response.headers.fields.contains { $0.name.hasPrefix("access-control") })
        }
    }

    @Test("HEAD returns the content length of GET without the body")
    func head() async throws {
        let fixture = try APIFixture()
        let get = await fixture.send("GET", "/api/v1/health")
        let head = await fixture.send("HEAD", "/api/v1/health")
        #expect(head.status == 200)
        #expect(head.body.isEmpty)
        #expect(head.headers["content-length"] == String(get.body.count))
        #expect(head.headers["content-type"] == "application/json")
    }

    @Test("path parameters are percent-decoded single segments")
    func percentDecoding() async throws {
        let fixture = try APIFixture()
        _ = await fixture.send("PUT", "/cluster/v1/registers/a%2Fb%20c%zz", bytes: [1])
        let response = await fixture.send("GET", "/cluster/v1/registers/a%2fb%20c%zz")
        #expect(response.status == 200)
        guard case .setRegister(let command) = fixture.service.submitted[0].command else {
            Issue.record("not a register command")
            return
        }
        #expect(command.key == "a/b c%zz")
    }

    @Test("a path parameter that is not UTF-8 returns a plain-text 400")
    func invalidParameter() async throws {
        let fixture = try APIFixture()
        let response = await fixture.send("GET", "/api/v1/memories/%ff%fe")
        #expect(response.status == 400)
        #expect(response.text.hasPrefix("Invalid URL: "))
        #expect(response.headers["content-type"] == "text/plain; charset=utf-8")
    }
}
