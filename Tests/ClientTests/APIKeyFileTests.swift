import Client
import Foundation
import Testing

@testable import TestSupport

/// A client takes its key from a file that another program replaces.
@Suite(.timeLimit(.minutes(1))) struct APIKeyFileTests {
    @Test func `a client follows its key file, and repeats a refused request only with a new key`() async throws {
        let path = NSTemporaryDirectory() + "/token-\(UUID())"
        defer { unlink(path) }
        @Sendable func write(_ text: String) {
            #expect(FileManager.default.createFile(atPath: path, contents: Data(text.utf8)))
        }
        let node = try ScriptedNode { request in
            if request.headers["x-api-key"] == "old" { write("new\n") }
            return .json(request.headers["x-api-key"] == "new" ? 200 : 401, "{}")
        }
        defer { node.stop() }
        var options = ClientOptions(apiKey: nil)
        options.apiKeyFile = path
        let (client, request) = (
            MemoryClient(endpoints: [node.endpoint], options: options), ClientRequest(method: "GET", target: "/")
        )
        let missing = await #expect(throws: ClientError.self) { try await client.send(request) }
        #expect(missing?.description.contains("MNEME_API_KEY_FILE") == true)
        #expect(missing?.description.contains(path) == false)
        for (text, status) in [("old", 200), ("", 200), ("bad", 401)] {
            write(text)
            #expect(try await client.send(request).response.status == status)
        }
        #expect(node.requests.map { $0.headers["x-api-key"] } == ["old", "new", "new", "bad"])
    }

    @Test func `a key file may begin with a byte-order mark`() throws {
        let path = NSTemporaryDirectory() + "/key-\(UUID())"
        defer { unlink(path) }
        try Data("\u{FEFF}key\r\n".utf8).write(to: URL(fileURLWithPath: path))
        #expect(try APIKeyFile.key(at: path) == "key")
        #expect(try ModelAPIKey(variable: "KEY", in: ["KEY_FILE": path])?.authorization == "Bearer key")
    }

    @Test(arguments: [[0xFF, 0xFE, 0x6B, 0], [0x6B, 0], [0, 0x6B], [0x6B, 0xE9]] as [[UInt8]])
    func `a key file in another encoding is named`(content: [UInt8]) throws {
        let path = NSTemporaryDirectory() + "/key-\(UUID())"
        defer { unlink(path) }
        try Data(content).write(to: URL(fileURLWithPath: path))
        let own = #expect(throws: ClientError.self) { try APIKeyFile.key(at: path) }
        #expect(own?.description.hasSuffix("\(path) is not UTF-8: save it as UTF-8") == true)
        let model = #expect(throws: ModelAPIError.self) { try ModelAPIKey(variable: "KEY", in: ["KEY_FILE": path]) }
        #expect(model?.description == "the file in KEY_FILE, \(path), is not UTF-8: save it as UTF-8")
    }
}
