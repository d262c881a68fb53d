import Testing

@testable import API
@testable import HTTPServer
@testable import Operations
@testable import TestSupport

/// Permissions are enforced by the router, and again by the operations behind it.
struct AccessTests {
    /// Returns the form of the route's request that needs the fewest permissions.
    private static func request(_ route: Route) -> APIRequest {
        APIRequest(
            method: route.method,
            path: route.pattern.split(separator: "/").map { $0.hasPrefix("{") ? "/1" : "/\($0)" }.joined(),
            rawQuery: route.pattern == "/api/v2/shards" ? "all=true" : nil)
    }

    @Test func `each route requires exactly the permission that it declares`() async throws {
        let operations = MemoryOperations(service: try LocalService())
        for route in Route.all {
            let without = await MemoryAPI(operations, permissions: Access.all.subtracting(route.access)).respond(
                to: Self.request(route))
            #expect((without.status == 403) == (route.access != .open), "\(route.label)")
            let with = await MemoryAPI(operations, permissions: route.access).respond(to: Self.request(route))
            #expect(!with.reportsMissingPermission, "\(route.label)")
        }
    }

    @Test func `operations check permissions when they are called without HTTP`() async throws {
        let service = try LocalService()
        let operations = MemoryOperations(service: service)
        var input = CreateInput()
        (input.title, input.content) = ("t", "c")
        await #expect(throws: OperationError.self) { try await operations.store(input, Caller(permissions: .read)) }
        await #expect(throws: OperationError.self) {
            try await operations.approve(id: "a", Caller(permissions: .write))
        }
        #expect(service.submitted.isEmpty)
        _ = try await operations.store(input, Caller(permissions: .write, name: "ada"))
        await #expect(throws: OperationError.self) {
            try await operations.list(ListQuery(), Caller(permissions: .write))
        }
        #expect(try await operations.list(ListQuery(agentID: "ada"), Caller(permissions: .read)).value.count == 1)
    }
}
