import ClusterTools
import Foundation
import Posix
import StateMachine
import Synchronization
import Testing
import TextFormats

@testable import Embedding
@testable import ModelHub
@testable import TestSupport

/// Fetching a model from a scripted hub: full and resumed downloads, redirects and errors.
@Suite struct ModelHubTests {
    private static let content = String(repeating: "0123456789", count: 10)

    private static let model: KnownModel = {
        var model = KnownModel.e5Small
        let sha256 = hexadecimal(SHA256Digest.of(Array(content.utf8)))
        model.vocabulary = KnownModel.File(name: "vocab.txt", byteCount: 100, sha256: sha256)
        model.weights = KnownModel.File(name: "model.safetensors", byteCount: 100, sha256: sha256)
        return model
    }()

    /// Responds like a file server with range support, but sends at most `bytesMax` bytes per response.
    private static func serve(
        _ request: ScriptedNode.Request, _ text: String = content, bytesMax: Int = .max
    ) -> ScriptedNode.Reply {
        let offset = request.headers["range"].flatMap { Int($0.filter(\.isNumber)) }
        let status = offset.map { "206 Partial Content\r\nContent-Range: bytes \($0)-99/100" } ?? "200 OK"
        let body = text.dropFirst(offset ?? 0).prefix(bytesMax)
        return .rawThenClose("HTTP/1.1 \(status)\r\nContent-Length: \(body.count)\r\n\r\n\(body)")
    }

    private struct Fixture {
        var hub: ModelHub
        var server: ScriptedNode
        var folder: String

        func fetch() async throws(HubError) -> Bool { try await hub.fetch(ModelHubTests.model, into: folder) }
        func failure() async -> String {
            do { return "no failure: \(try await fetch())" } catch { return error.description }
        }
        func put(_ name: String, _ text: String) throws {
            try Data(text.utf8).write(to: URL(filePath: "\(folder)/\(name)"))
        }
        var presence: ModelHub.Presence { ModelHub.presence(of: ModelHubTests.model, in: folder) }
        var isComplete: Bool { ModelHubTests.model.files.allSatisfy { $0.isAt("\(folder)/\($0.name)") } }
        var ranges: [String] { server.requests.map { $0.headers["range"] ?? "all" } }
    }

    private static func run(
        _ reply: @escaping @Sendable (ScriptedNode.Request) -> ScriptedNode.Reply,
        body: (inout Fixture) async throws -> Void
    ) async throws {
        let (server, directory) = try (ScriptedNode(reply), TemporaryDirectory(prefix: "mneme-hub"))
        defer { server.stop() }
        var hub = try ModelHub(environment: ["HF_ENDPOINT": " \(server.endpoint.url)/mirror/\n"])
        hub.options.pause = .zero
        var fixture = Fixture(hub: hub, server: server, folder: directory.path)
        try await body(&fixture)
        try directory.remove()
    }

    @Test func `a fetch follows redirects and gets the weights last, and a second one sends nothing`() async throws {
        try await Self.run { request in
            if request.target == "/store?signature=a%2Fb" { return Self.serve(request) }
            let next =
                request.target == "/hop/one"
                ? "http://\(request.headers["host"] ?? "")/store?signature=a%2Fb" : "/hop/one"
            return .json(302, "", headers: ["Location: \(next)"])
        } body: { fixture in
            fixture.folder += "/new folder"
            #expect(fixture.presence == .absent)
            var events: [ModelHub.Event] = []
            try await fixture.hub.fetch(Self.model, into: fixture.folder) { events.append($0) }
            #expect(fixture.isComplete && fixture.presence == .present)
            #expect(events.last == .progress(Self.model.weights, byteCount: 100))
            #expect(
                fixture.server.requests[0].target
                    == "/mirror/intfloat/e5-small-v2/resolve/\(Self.model.revision)/vocab.txt")
            #expect(try FileManager.default.contentsOfDirectory(atPath: fixture.folder).count == 2)
            let isNew = try await fixture.fetch()
            #expect(!isNew && fixture.server.requests.count == 6)
        }
    }

    @Test func `a fetch resumes a partial download and retries while each attempt makes progress`() async throws {
        try await Self.run {
            Self.serve($0, bytesMax: 15)
        } body: { fixture in
            try fixture.put("vocab.txt", Self.content)
            try fixture.put("model.safetensors.partial", "0123456789")
            #expect(fixture.presence == .partial)
            _ = try await fixture.fetch()
            #expect(fixture.isComplete && fixture.ranges == [10, 25, 40, 55, 70, 85].map { "bytes=\($0)-" })
        }
    }

    @Test func `a mirror that serves only the main branch works`() async throws {
        try await Self.run { request in
            if request.target == "/missing" { return .json(404, "") }
            return request.target.contains("/main/")
                ? Self.serve(request) : .json(307, "", headers: ["Location: /missing"])
        } body: { fixture in
            _ = try await fixture.fetch()
            #expect(fixture.isComplete && fixture.server.requests.count == 6)
        }
    }

    @Test func `a download is retried if the connection breaks during the body`() async throws {
        try await Self.run {
            $0.connection > 1 ? Self.serve($0) : .rawThenClose("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n0123")
        } body: { fixture in
            _ = try await fixture.fetch()
            #expect(fixture.isComplete && fixture.server.requests.count == 3)
        }
    }

    @Test(arguments: [true, false])
    func `invalid partial files are dropped, and an existing file is backed up`(knowsRanges: Bool) async throws {
        try await Self.run {
            knowsRanges ? Self.serve($0) : .json(200, Self.content)
        } body: { fixture in
            try fixture.put("vocab.txt.partial", "wrong")
            try fixture.put("model.safetensors.partial", Self.content + "too long")
            try fixture.put("model.safetensors", "my own")
            #expect(fixture.presence == .different)
            _ = try await fixture.fetch()
            #expect(fixture.isComplete)
            #expect(
                try String(contentsOfFile: fixture.folder + "/model.safetensors.replaced", encoding: .utf8) == "my own")
        }
    }

    @Test(arguments: [
        (ScriptedNode.Reply.json(200, String(content.reversed())), "the wrong SHA-256", 1),
        (.json(200, content + "!"), "does not match the file's size", 1),
        (.json(200, "<html>log in</html>"), "does not match the file's size", 1),
        (.json(404, ""), "404 for revision ffb93f3b; for the main branch", 2),
        (.json(503, ""), "returned status 503", 4),
        (.rawThenClose(""), "closed", 4),
        (.json(302, "", headers: ["Location: /again"]), "more than 8 times", 9),
        (.json(302, "", headers: ["Location: gopher:nothing"]), "without a valid http or https", 1),
    ])
    func `a failure is reported with a remedy, and no file is installed`(
        reply: ScriptedNode.Reply, reason: String, requestCount: Int
    ) async throws {
        try await Self.run { _ in
            reply
        } body: { fixture in
            let failure = await fixture.failure()
            #expect(failure.contains(reason), "\(failure)")
            #expect(failure.hasSuffix("/model.safetensors"))
            #expect(fixture.server.requests.count == requestCount)
            let names = try FileManager.default.contentsOfDirectory(atPath: fixture.folder)
            #expect(names == ["vocab.txt.partial"])
        }
    }

    @Test func `a fetch from a silent server times out`() async throws {
        try await Self.run { _ in
            .silence
        } body: { fixture in
            fixture.hub.options.idleTimeoutMilliseconds = 10
            let failure = await fixture.failure()
            #expect(failure.contains("no response within 10 ms"))
        }
    }

    @Test func `two fetches cannot write into the same folder`() async throws {
        try await Self.run {
            Self.serve($0)
        } body: { fixture in
            let other = open(fixture.folder, O_RDONLY | O_CLOEXEC)
            defer { close(other) }
            try #require(flock(other, LOCK_EX) == 0)
            let failure = await fixture.failure()
            #expect(failure.contains("another download") && fixture.server.requests.isEmpty)
        }
    }

    @Test func `HF_ENDPOINT values and redirect locations are parsed and validated`() throws {
        let plain = try ModelHub(environment: ["HF_ENDPOINT": "mirror.example/"])
        #expect(plain.url(of: Self.model.weights, in: Self.model).hasPrefix("https://mirror.example/intfloat/"))
        for text in ["ftp://mirror.example", "https://me:secret@mirror.example", "https://mirror.example?x=1"] {
            #expect(throws: HubError.self) { try ModelHub(environment: ["HF_ENDPOINT": text]) }
        }
        let address = try #require(HubAddress("https://hub.example/a/b"))
        let next = try address.following("//files.example:443/c?d=%2F+e")
        #expect(next.host == "files.example" && next.target == "/c?d=%2F+e" && next.endpoint.trust != nil)
        #expect(throws: HubError.self) { try address.following("http://files.example/c") }
    }
}
