import ClusterTools
import Foundation
import MnemeStore
import Posix
import RaftCore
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
        (.json(429, "", headers: ["Retry-After: 86400"]), "asks to wait 86400 seconds", 1),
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

    @Test(arguments: [
        (["Retry-After: 15", #"RateLimit: "resolvers";r=0;t=14"#], 15),
        ([#"RateLimit: "api";r=9;t=200, "resolvers"; r=0; t=42"#], 42),
        (["Date: Sun, 06 Nov 1994 08:49:37 GMT", "Retry-After: Sun, 06 Nov 1994 08:50:37 GMT"], 60),
        (["Retry-After: -5", "RateLimit: ;;,r=0;t=x"], 0),
    ])
    func `a fetch waits as long as it is told, and says so`(headers: [String], seconds: Int) async throws {
        try await Self.run {
            $0.connection == 1 ? .json(429, "", headers: headers) : Self.serve($0)
        } body: { fixture in
            let pauses = AsyncStream.makeStream(of: Duration.self)
            fixture.hub.options.sleep = { pauses.continuation.yield($0) }
            var announced = 0
            try await fixture.hub.fetch(Self.model, into: fixture.folder) {
                if case .waiting(let seconds, _) = $0 { announced = seconds }
            }
            pauses.continuation.finish()
            #expect(await pauses.stream.reduce(.zero, +) == Duration.seconds(seconds))
            #expect(announced == seconds && fixture.isComplete)
        }
    }

    @Test func `the token goes to the hub and to no other server`() async throws {
        let store = try ScriptedNode { Self.serve($0) }
        defer { store.stop() }
        try await Self.run { request in
            guard request.headers["authorization"] == "Bearer hf_abc" else { return .json(401, "") }
            return .json(302, "", headers: ["Location: " + (request.target == "/hop" ? store.endpoint.url : "/hop")])
        } body: { fixture in
            #expect(await fixture.failure().contains("set HF_TOKEN"))
            fixture.hub = try ModelHub(environment: [
                "HF_ENDPOINT": fixture.server.endpoint.url, "HF_TOKEN": "hf_abc\n",
            ])
            _ = try await fixture.fetch()
            #expect(store.requests.map { $0.headers["authorization"] } == [nil, nil])
        }
    }

    @Test func `files in the Hugging Face cache are taken if they have the pinned checksum`() async throws {
        try await Self.run {
            Self.serve($0)
        } body: { fixture in
            let repository = "hub/models--intfloat--e5-small-v2"
            for folder in ["blobs", "snapshots/old"] {
                try FileManager.default.createDirectory(
                    atPath: "\(fixture.folder)/\(repository)/\(folder)", withIntermediateDirectories: true)
            }
            try fixture.put("\(repository)/blobs/1", Self.content)
            try FileManager.default.createSymbolicLink(
                atPath: "\(fixture.folder)/\(repository)/snapshots/old/model.safetensors",
                withDestinationPath: "../../blobs/1")
            try fixture.put("\(repository)/snapshots/old/vocab.txt", String(Self.content.reversed()))
            fixture.hub = try ModelHub(environment: [
                "HF_ENDPOINT": fixture.server.endpoint.url, "HF_HOME": fixture.folder,
            ])
            _ = try await fixture.fetch()
            #expect(fixture.isComplete && fixture.server.requests.map { $0.target.hasSuffix("/vocab.txt") } == [true])

            try fixture.put("tokenizer.json", #"{"model":{"type":"WordPiece","vocab":{"b":1,"[PAD]":0,"a":2}}}"#)
            #expect(
                HubCache.vocabulary(ofTokenizerAt: fixture.folder + "/tokenizer.json") == Data("[PAD]\nb\na\n".utf8))
        }
    }

    @Test func `a location keeps its escapes, and only the rest is escaped`() throws {
        let hub = try #require(HubAddress("http://[::1]:1/a"))
        let pieces = [
            ("%2F", "%2F"), ("%2f", "%2f"), ("\"", "%22"), ("|", "%7C"), ("%z", "%25z"), (" ", "%20"), ("[", "%5B"),
            ("é", "%C3%A9"), ("+~=&", "+~=&"),
        ]
        var random = SplitMix64(seed: 1)
        for _ in 0..<200 {
            let chosen = (0..<4).map { _ in pieces[random.next(below: pieces.count)] }
            let (written, sent) = (chosen.map(\.0).joined(), chosen.map(\.1).joined())
            #expect(try hub.following("/x\(written)?\(written)#|").target == "/x\(sent)?\(sent)")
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
