import Foundation
import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Calls every route and tool in the table of docs/reference/permissions.md through a shard that owns nothing.
struct RouteClassTests {
    private typealias Permissions = PermissionTableTests

    /// Returns a fleet in which `s1` is the root, `s2` owns the data of `PermissionTableTests`, and `s3` nothing.
    private static func makeFleet() async throws -> TestFleet {
        let fleet = try await TestFleet(shards: 3, placing: ["vault": "s2", "vaul": "s2", "_messages": "s2"])
        let root = fleet.node("s1")
        await root.expect(201, "POST \(KeyedNode.keys)", KeyedNode.body("root", "admin:**"), by: nil)
        try await Permissions.fill(root, hasVault: true) { fleet.advance(seconds: 1) }
        await root.grant("owner", "admin:**")
        for role in Access.all.names {
            let others = Access.roles.filter { !$0.value.implied.names.contains(role) }.map { "\($0.key):**" }
            let body = KeyedNode.body("no-\(role)", others.joined(separator: " "))
            await root.expect(
                201, "POST \(KeyedNode.keys)", body.replacing("'no-\(role)'", with: "'lacking'"), by: "root")
        }
        return fleet
    }

    @Test func `the table gives every route and tool one class`() throws {
        let classified = try Permissions.entries().filter { !$0.fleetClass.isEmpty }
        expectSame(classified.map(\.name).sorted(), Permissions.names.sorted())
    }

    @Test func `each is served as its class says`() async throws {
        let fleet = try await Self.makeFleet()
        // No request changes anything, so each finds the same rows.
        for name in fleet.names { fleet[name].service.failSubmits(.unavailable(reason: "no writes")) }
        for entry in try Permissions.entries() {
            let (name, kind) = (entry.name, entry.fleetClass)
            let response = await Permissions.call(entry, fleet.node("s3"), by: "owner")
            let shard = response.headers["x-mneme-shard"]
            let isRight =
                switch kind {
                case "node": shard == "s3"
                case "root": shard == "s1"
                case "namespace", "id": shard == "s2"
                case "one shard": shard == "s2" || response.text.contains("one shard at a time")
                case "gathered":
                    (response.status == 200 && !response.text.contains("isError")) || response.text.contains("embedder")
                case "refused": response.status == 409
                default: false
                }
            #expect(isRight, "\(name) is '\(kind)', but \(shard ?? "") answered \(response.status) \(response.text)")
        }
    }

    @Test func `no key gains a right by asking another shard`() async throws {
        let fleet = try await Self.makeFleet()
        let (node, owner) = (fleet.node("s3"), fleet.node("s2").with("x-mneme-shard", "s2"))
        let before = await Permissions.protectedRows(owner)
        #expect(before.contains { $0.contains("lantern vault") })
        for entry in try Permissions.entries() where !entry.needs.contains("nothing") {
            for asked in [node, node.with("x-mneme-shard", "s2")] {
                #expect(await Permissions.call(entry, asked, by: "revoked").status == 401, "\(entry.name)")
                let seen = await Permissions.call(entry, asked, by: "other")
                #expect(
                    !seen.text.contains("lantern vault"), "\(entry.name): \(seen.text)")
            }
            guard let role = entry.role else { continue }
            let refused = await Permissions.call(entry, node, by: "no-\(role)")
            #expect(
                refused.reportsMissingPermission || refused.text.contains("one shard at a time"),
                "\(entry.name): \(refused.text)")
        }
        expectSame(await Permissions.protectedRows(owner), before)
    }
}
