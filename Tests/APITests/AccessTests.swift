import Testing

@testable import API
@testable import HTTPServer
@testable import Operations
@testable import TestSupport

/// A caller's rights hold at the door, and in the operations behind it.
struct AccessTests {
    private static func request(_ route: Route) -> APIRequest {
        APIRequest(
            method: route.method,
            path: route.pattern.split(separator: "/").map { $0.hasPrefix("{") ? "/1" : "/\($0)" }.joined())
    }

    @Test func `each route wants the access that its row names, and no other`() async throws {
        let operations = MemoryOperations(service: try LocalService())
        for route in Route.all {
            let without = await MemoryAPI(operations, rights: Access.all.subtracting(route.access)).respond(
                to: Self.request(route))
            #expect((without.status == 403) == (route.access != .open), "\(route.label)")
            let with = await MemoryAPI(operations, rights: route.access).respond(to: Self.request(route))
            #expect(!with.text.contains("no right"), "\(route.label)")
        }
    }

    @Test func `operations work without HTTP, and refuse by themselves`() async throws {
        let service = try LocalService()
        let operations = MemoryOperations(service: service)
        var input = CreateInput()
        (input.title, input.content) = ("t", "c")
        await #expect(throws: OperationError.self) { try await operations.store(input, Caller(rights: .read)) }
        await #expect(throws: OperationError.self) { try await operations.approve(id: "a", Caller(rights: .write)) }
        #expect(service.submitted.isEmpty)
        _ = try await operations.store(input, Caller(rights: .write, name: "ada"))
        await #expect(throws: OperationError.self) { try await operations.list(ListQuery(), Caller(rights: .write)) }
        #expect(try await operations.list(ListQuery(agentID: "ada"), Caller(rights: .read)).value.count == 1)
    }

    @Test func `a cluster whose members were not all heard yet answers every read`() async throws {
        let contract = try Contract(featureLevel: 0)
        for route in Route.all where route.method == "GET" {
            #expect(await contract.api.respond(to: Self.request(route)).status < 500, "\(route.label)")
        }
    }
}
