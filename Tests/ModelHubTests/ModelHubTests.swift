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

/// Fetching a model from a hub that is scripted: whole, in parts, by detours, and wrong.
@Suite struct ModelHubTests {
    private static let content = String(repeating: "0123456789", count: 10)

    private static let model: KnownModel = {
        var model = KnownModel.e5Small
        let sha256 = hexadecimal(SHA256Digest.of(Array(content.utf8)))
        model.vocabulary = KnownModel.File(name: "vocab.txt", byteCount: 100, sha256: sha256)
        model.weights = KnownModel.File(name: "model.safetensors", byteCount: 100, sha256: sha256)
        return model
    }()

    /// Answers as a file server does, but with no more than `bytesMax` at a time.
    private static func serve(
        _ request: ScriptedNode.Request, _ text: String = content, bytesMax: Int = .max
    ) -> ScriptedNode.Reply {
        let offset = request.headers["range"].flatMap { Int($0.filter(\.isNumber)) }
        let status = offset.map { "206 Partial Content\r\nContent-Range: bytes \($0)-99/100" } ?? "200 OK"
        let body = text.dropFirst(offset ?? 0).prefix(bytesMax)
        return .rawThenClose("HTTP/1.1 \(status)\r\nContent-Length: \(body.count)\r\n\r\n\(body)")
    }

    private struct Stage {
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
        body: (inout Stage) async throws -> Void
    ) async throws {
        let (server, directory) = try (ScriptedNode(reply), TemporaryDirectory(prefix: "mneme-hub"))
        defer { server.stop() }
        var hub = try ModelHub(environment: ["HF_ENDPOINT": " \(server.endpoint.url)/mirror/\n"])
        hub.options.pause = .zero
        var stage = Stage(hub: hub, server: server, folder: directory.path)
        try await body(&stage)
        try directory.remove()
    }

    @Test func `files come by redirects, the weights last, and a second fetch asks nothing`() async throws {
        try await Self.run { request in
            if request.target == "/store?signature=a%2Fb" { return Self.serve(request) }
            let next =
                request.target == "/hop/one"
                ? "http://\(request.headers["host"] ?? "")/store?signature=a%2Fb" : "/hop/one"
            return .json(302, "", headers: ["Location: \(next)"])
        } body: { stage in
            stage.folder += "/new folder"
            #expect(stage.presence == .absent)
            var events: [ModelHub.Event] = []
            try await stage.hub.fetch(Self.model, into: stage.folder) { events.append($0) }
            #expect(stage.isComplete && stage.presence == .present)
            #expect(events.last == .progress(Self.model.weights, byteCount: 100))
            #expect(
                stage.server.requests[0].target
                    == "/mirror/intfloat/e5-small-v2/resolve/\(Self.model.revision)/vocab.txt")
            #expect(try FileManager.default.contentsOfDirectory(atPath: stage.folder).count == 2)
            let isNew = try await stage.fetch()
            #expect(!isNew && stage.server.requests.count == 6)
        }
    }

    @Test func `a fetch goes on from an earlier run, and for as long as each try gets further`() async throws {
        try await Self.run {
            Self.serve($0, bytesMax: 15)
        } body: { stage in
            try stage.put("vocab.txt", Self.content)
            try stage.put("model.safetensors.partial", "0123456789")
            #expect(stage.presence == .partial)
            _ = try await stage.fetch()
            #expect(stage.isComplete && stage.ranges == [10, 25, 40, 55, 70, 85].map { "bytes=\($0)-" })
        }
    }

    @Test func `a mirror that knows only the main branch will do`() async throws {
        try await Self.run { request in
            if request.target == "/missing" { return .json(404, "") }
            return request.target.contains("/main/")
                ? Self.serve(request) : .json(307, "", headers: ["Location: /missing"])
        } body: { stage in
            _ = try await stage.fetch()
            #expect(stage.isComplete && stage.server.requests.count == 6)
        }
    }

    @Test func `a connection that breaks within the body is made again`() async throws {
        try await Self.run {
            $0.connection > 1 ? Self.serve($0) : .rawThenClose("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n0123")
        } body: { stage in
            _ = try await stage.fetch()
            #expect(stage.isComplete && stage.server.requests.count == 3)
        }
    }

    @Test(arguments: [true, false])
    func `wrong left-overs are dropped, and a file in the way is kept`(knowsRanges: Bool) async throws {
        try await Self.run {
            knowsRanges ? Self.serve($0) : .json(200, Self.content)
        } body: { stage in
            try stage.put("vocab.txt.partial", "wrong")
            try stage.put("model.safetensors.partial", Self.content + "too long")
            try stage.put("model.safetensors", "my own")
            #expect(stage.presence == .different)
            _ = try await stage.fetch()
            #expect(stage.isComplete)
            #expect(
                try String(contentsOfFile: stage.folder + "/model.safetensors.replaced", encoding: .utf8) == "my own")
        }
    }

    @Test(arguments: [
        (ScriptedNode.Reply.json(200, String(content.reversed())), "another SHA-256", 1),
        (.json(200, content + "!"), "something else", 1), (.json(200, "<html>log in</html>"), "something else", 1),
        (.json(404, ""), "404 for revision ffb93f3b; for the main branch", 2), (.json(503, ""), "answers 503", 4),
        (.rawThenClose(""), "closed", 4),
        (.json(302, "", headers: ["Location: /again"]), "more than 8 times", 9),
        (.json(302, "", headers: ["Location: gopher:nothing"]), "no http or https", 1),
    ])
    func `what goes wrong is named with a way out, and no file is put in place`(
        reply: ScriptedNode.Reply, reason: String, requestCount: Int
    ) async throws {
        try await Self.run { _ in
            reply
        } body: { stage in
            let failure = await stage.failure()
            #expect(failure.contains(reason), "\(failure)")
            #expect(failure.hasSuffix("/model.safetensors"))
            #expect(stage.server.requests.count == requestCount)
            let names = try FileManager.default.contentsOfDirectory(atPath: stage.folder)
            #expect(names == ["vocab.txt.partial"])
        }
    }

    @Test func `a silent server is given up`() async throws {
        try await Self.run { _ in
            .silence
        } body: { stage in
            stage.hub.options.silenceMillisecondsMax = 10
            let failure = await stage.failure()
            #expect(failure.contains("no answer within 10 ms"))
        }
    }

    @Test func `two fetches do not write into one folder`() async throws {
        try await Self.run {
            Self.serve($0)
        } body: { stage in
            let other = open(stage.folder, O_RDONLY | O_CLOEXEC)
            defer { close(other) }
            try #require(flock(other, LOCK_EX) == 0)
            let failure = await stage.failure()
            #expect(failure.contains("another fetch") && stage.server.requests.isEmpty)
        }
    }

    @Test func `addresses are read as people and servers write them`() throws {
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
