import Testing

@testable import Operations
@testable import TestSupport

/// `Authenticator` on its own, without `MemoryOperations`.
struct AuthenticatorTests {
    private let node: KeyedNode
    private let authenticator: Authenticator

    init() async throws {
        node = try await KeyedNode.withRootKey()
        authenticator = Authenticator(service: node.service, fleetView: FleetView(service: node.service))
    }

    private func caller(with secrets: [String]) async throws -> Caller {
        var credentials = PresentedCredentials()
        credentials.secrets = secrets
        return try await authenticator.authenticate(Caller(permissions: .all), with: credentials, for: .read)
    }

    @Test func `a key gives its caller an agent and its permissions`() async throws {
        await node.grant("ann", "read:users/ann")
        let ann = try await caller(with: ["mneme_ann"])
        #expect(ann.name == "ann")
        #expect(!ann.permissions.contains(.write))
        #expect(ann.readableNamespaces?.names == ["users/ann", "_messages/ann"])
    }

    @Test(arguments: [[], ["mneme_unknown"]])
    func `a missing or unknown key is refused and counted`(secrets: [String]) async throws {
        await #expect(throws: OperationError.self) { try await caller(with: secrets) }
        #expect(authenticator.authStatus.refusalCount == 1)
    }
}
