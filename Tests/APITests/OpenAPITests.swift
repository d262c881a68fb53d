import Foundation
import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import TestSupport

/// The OpenAPI document describes every route and every field that a route reads, and docs/ holds a current copy.
struct OpenAPITests {
    private static let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/../../"

    @Test func `no two routes have the same operation id, or the same method and path`() {
        let routes = Route.all + Route.mcp { _ in APIResponse(status: 200) }
        #expect(Set(routes.map(\.label)).count == routes.count)
        #expect(Set(routes.map { $0.describe().id }).count == routes.count)
    }

    @Test func `a route is listed from its declaration alone`() {
        let route = Route(
            "PUT", "/new/{id}", .write, { _ in APIResponse(status: 200) }, id: "putNew", tag: .node, summary: "Put",
            responses: [200: .text])
        let document = OpenAPIDocument.json(of: [route])
        let operation = document["paths"]?["/new/{id}"]?["put"]
        #expect(operation?["operationId"] == "putNew")
        #expect(operation?["x-mneme-roles"] == ["write"])
        #expect(operation?["parameters"]?.arrayValue?.first?["name"] == "id")
    }

    @Test func `every field that a handler reads by name is in the document`() throws {
        // The v0.6.3 SDKs send these aliases for documented fields.
        let aliases: Set<Substring> = ["body", "callback_url"]
        let document = String(decoding: OpenAPIDocument.bytes, as: UTF8.self)
        var names: Set<Substring> = []
        for file in try FileManager.default.subpathsOfDirectory(atPath: Self.root + "Sources/Server")
        where file.hasSuffix("Routes.swift") || file.hasSuffix("RecallFields.swift") {
            let source = try String(contentsOfFile: Self.root + "Sources/Server/" + file, encoding: .utf8)
            names.formUnion(source.matches(of: #/(?:query|fields)\.\w+\("(\w+)"/#).map(\.output.1))
        }
        #expect(names.contains("budget_tokens"))
        #expect(names.subtracting(aliases).filter { !document.contains("\"\($0)\"") } == [])
    }

    @Test func `the copy in docs matches the document that a node serves`() async throws {
        let kept = try JSONValue.parse(Array(Data(contentsOf: URL(fileURLWithPath: Self.root + "docs/openapi.json"))))
        let isCurrent = try await APIFixture().send("GET", "/api/v2/openapi.json").json == kept
        #expect(isCurrent, "run make openapi to regenerate docs/openapi.json")
    }
}
