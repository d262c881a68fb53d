import Testing

@testable import Client

/// Tests where a saved key may go.
@Suite struct SavedKeyScopeTests {
    private let scope = SavedKeyScope(key: "saved", endpoints: "127.0.0.1:1,https://b:2")

    @Test func `a scope limits only the key for which it was made`() {
        for (key, expected) in [("saved", scope), (" saved\n", scope), ("own", nil)] {
            #expect(SavedKeyScope(environment: ["MNEME_API_KEY": key, "MNEME_SAVED_FOR": scope.text]) == expected)
        }
    }

    @Test(arguments: [("localhost:1", "saved"), ("https://b:2", "saved"), ("b:3", nil), ("localhost:1,c:1", nil)])
    func `a client sends a saved key only to its endpoints`(endpoints: String, expected: String?) throws {
        var options = ClientOptions(apiKey: "saved")
        options.keyScope = scope
        let list = try Endpoint.list(parsing: endpoints, trust: nil)
        #expect(MemoryClient(endpoints: list, options: options).options.apiKey == expected)
        options.apiKey = "saved"
        #expect(MemoryClient(endpoints: list, options: options).options.apiKey == "saved")
    }

    @Test func `a key that was saved for TLS is not sent without it`() {
        #expect(scope.allows("https://b:2"))
        #expect(!scope.allows("http://b:2"))
        #expect(!scope.allows("b:2"))
    }
}
