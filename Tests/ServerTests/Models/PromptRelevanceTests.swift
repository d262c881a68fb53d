import Embedding
import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Has the tag of the English model, and gives every question the same cosine to every memory.
private struct UniformEmbedder: TextEmbedding {
    let model = VectorModel(tag: KnownModel.defaultEmbedder.tag, dimension: 16)
    let cosine: Float
    func embed(_ text: String) -> [Float] { [1] + repeatElement(0, count: 15) }
    func embed(question: String) -> [Float] {
        [cosine, (1 - cosine * cosine).squareRoot()] + repeatElement(0, count: 14)
    }
}

/// How words decide about relevance where the cosine cannot.
struct PromptRelevanceTests {
    private func recall(_ queries: [String], of text: String, cosine: Float, isHook: Bool) async throws -> [String] {
        let embedding = EmbeddingService(UniformEmbedder(cosine: cosine))
        let fixture = try APIFixture(embedding: embedding)
        func call(_ tool: JSONValue, _ arguments: JSONValue) async throws -> String {
            let message: JSONValue = [
                "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": ["name": tool, "arguments": arguments],
            ]
            return String(
                decoding: await fixture.send("POST", "/mcp?profile=agent", json: message.text).body, as: UTF8.self)
        }
        _ = try await call("remember", ["text": .string(text)])
        var answers: [String] = []
        for query in queries {
            answers.append(
                try await call("recall", isHook ? ["query": .string(query), "hook": true] : ["query": .string(query)]))
        }
        try await embedding.stop()
        return answers
    }

    @Test(
        arguments: [
            ["Релиз выходит во вторник", "продолжай", "когда релиз?"], ["这个数据库在上海", "看一下这个函数", "数据库在哪里"],
            ["デプロイは火曜日にしてください", "続けてください", "デプロイはいつですか"],
        ], [false, true])
    func `in a script that the model cannot read, only shared words count`(texts: [String], isHook: Bool) async throws {
        let answers = try await recall(Array(texts[1...]), of: texts[0], cosine: 0.7, isHook: isHook)
        #expect(answers.map { $0.contains(texts[0]) } == [false, true])
        #expect(answers.allSatisfy { $0.contains("multilingual") })
    }

    @Test func `a prompt's topic words count for a memory, and its general words do not`() async throws {
        let text = "Check the code with the Ruff linter"
        let near = try await recall(["check this code", "tidy the imports"], of: text, cosine: 0.5, isHook: true)
        let far = try await recall(
            ["check the cart code", "make the linter pass"], of: text, cosine: 0.27, isHook: true)
        #expect((near + far).map { $0.contains(text) } == [false, true, false, true])
    }
}
