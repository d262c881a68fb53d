import HTTPServer
import JSON
import MCP
import Synchronization
import Testing

@testable import MCPRelay
@testable import TestSupport

/// Questions to a stand-in for an OpenAI-compatible server: the request, retries, and answers that must be refused.
struct LanguageModelTests {
    private static let key = "sk-0123456789abcdef"

    private static func response(_ status: Int, _ json: String, retryAfter: String? = nil) -> APIResponse {
        var response = APIResponse.json(status, Array(json.replacing("'", with: "\"").utf8))
        if let retryAfter { response.headers = APIHeaders([("Retry-After", retryAfter)]) }
        return response
    }

    private static func choice(_ content: String, _ reason: String = "stop") -> APIResponse {
        response(200, "{'choices':[{'finish_reason':'\(reason)','message':{'content':\(content),'refusal':null}}]}")
    }

    /// Asks `count` questions of a server that gives the responses in order, and then repeats the last.
    /// - Returns: each answer or error, and the requests.
    private func ask(
        _ responses: [APIResponse], count: Int = 1, about text: String = "text", isOllama: Bool = false
    ) async throws -> (answers: [String], [APIRequest]) {
        final class Log: Sendable { let requests = Mutex<[APIRequest]>([]) }
        let log = Log()
        var answers: [String] = []
        try await withListener { request in
            log.requests.withLock {
                $0.append(request)
                return responses[min($0.count, responses.count) - 1]
            }
        } _: { port, _ in
            let environment = [
                isOllama ? "MNEME_OLLAMA_URL" : "MNEME_LLM_URL": "http://127.0.0.1:\(port)\(isOllama ? "" : "/v1")",
                "MNEME_LLM_MODEL": "small", "MNEME_LLM_KEY": Self.key,
            ]
            let model = try #require(
                try LegacySettings(environment, isCalledByLegacyName: false).languageModel(for: .smart))
            for _ in 0..<count {
                do { answers.append(try await model.complete("Task", about: text, purpose: "asking")) } catch {
                    answers.append("failed: \(error)")
                }
            }
        }
        return (answers, log.requests.withLock { $0 })
    }

    @Test func `a busy server is asked again, and the answer loses its reasoning`() async throws {
        let parts = "[{'type':'thinking','text':'Hm.'},{'type':'text','text':'<think>Yes?</think> No'}]"
        let (answers, requests) = try await ask([
            Self.response(429, "{}", retryAfter: "0"), Self.response(503, "<html>"), Self.choice(parts),
        ])
        #expect(answers == ["No"] && requests.count == 3)
        let request = try #require(requests.last)
        #expect(request.path == "/v1/chat/completions" && request.headers["authorization"] == "Bearer " + Self.key)
        let body = try JSONValue.parse(request.body)
        #expect(body["model"] == "small" && body.objectValue?.members.count == 3)
    }

    @Test(arguments: [false, true])
    func `a request names its client`(isOllama: Bool) async throws {
        let (_, requests) = try await ask([Self.choice("'Yes'")], isOllama: isOllama)
        #expect(requests.first?.headers["user-agent"]?.hasPrefix("mneme/") == true)
    }

    @Test func `a delay beyond the timeout fails at once, also for later questions`() async throws {
        let (answers, requests) = try await ask([Self.response(429, "{}", retryAfter: "900")], count: 2)
        #expect(answers.allSatisfy { $0.contains("limits the rate; retry in") } && requests.count == 1)
    }

    @Test func `a refusal or a part of an answer is an error, which never has the key`() async throws {
        let cases: [(APIResponse, message: String, attempts: Int)] = [
            (Self.choice("'One. Tw'", "length"), "incomplete", 1), (Self.choice("null"), "incomplete", 1),
            (Self.choice("'One.'", "content_filter"), "declined", 1),
            (Self.response(200, "{'data':[]}"), "not a chat completion", 1),
            (Self.response(200, "{'error':{'message':'upstream failed'}}"), "upstream failed", 1),
            (Self.response(401, "{'error':{'message':'Wrong key: \(Self.key).'}}"), "401: Wrong key:", 1),
            (Self.response(429, "{'error':{'code':'insufficient_quota','message':'No credit'}}"), "No credit", 1),
            (Self.response(500, "{'error':{'message':'broken'}}", retryAfter: "0"), "500: broken", 4),
        ]
        for (response, message, attempts) in cases {
            let (answers, requests) = try await ask([response])
            #expect(answers[0].hasPrefix("failed") && answers[0].contains(message) && !answers[0].contains(Self.key))
            #expect(requests.count == attempts, "\(message)")
        }
    }

    @Test func `only an answer with a normal end is accepted`() async throws {
        for reason in ["stop", "STOP", "eos", "end_turn", ""] {
            #expect(try await ask([Self.choice("'One.'", reason)]).answers == ["One."])
        }
        let reasons = [
            "content_filter: PROHIBITED_CONTENT", "insufficient_system_resource", "tool_calls", "MAX_TOKENS",
        ]
        let bodies = [
            "{'system_fingerprint':'fp_ollama','choices':[{'finish_reason':null,'message':{'content':'On'}}]}",
            "{'choices':[{'error':{'code':502},'message':{'content':'On'}}]}",
        ]
        for response in reasons.map({ Self.choice("'On'", $0) }) + bodies.map({ Self.response(200, $0) }) {
            #expect(try await ask([response]).answers[0].hasPrefix("failed"))
        }
    }

    @Test(arguments: [true, false]) func `an answer of Ollama must be done`(isDone: Bool) async throws {
        let response = Self.response(200, "{'done':\(isDone),'message':{'content':'One.'}}")
        #expect(try await ask([response], isOllama: true).answers[0].contains(isDone ? "One." : "not done"))
    }

    @Test func `an answer to a prompt that the server cut is an error`() async throws {
        let cases = [
            ("boiler ", 2_050, true), ("boiler ", 4_096, true), ("锅炉坏了", 3_000, true), ("boiler ", 4_020, false),
            ("boiler ", 0, false), ("--------", 500, false), ("9f3a", 2_050, true),
        ]
        for (word, tokens, isCut) in cases {
            let body = "{'usage':{'prompt_tokens':\(tokens)},'choices':[{'message':{'content':'One.'}}]}"
            let (answers, _) = try await ask([Self.response(200, body)], about: String(repeating: word, count: 4_000))
            #expect(answers[0].contains(isCut ? "cut the text" : "One."), "\(word) \(tokens)")
        }
    }
}
