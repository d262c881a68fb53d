import Client
import JSON
import MCP
import MnemeHTTPClient
import NIOPosix
import Synchronization
import Version

/// A language model behind Ollama's `/api/chat` or an OpenAI-compatible `/chat/completions`.
public final class LanguageModel: Sendable {
    /// The kind of server, and its URL.
    enum Server {
        case ollama(String)
        case openAI(String)
    }

    private static let timeoutSecondsDefault = 30.0
    private static let attemptsMax = 4
    /// What servers call the end of a whole answer. Some give no reason.
    private static let normalEnds: Set = ["", "stop", "eos", "eos_token", "end_turn", "stop_sequence", "complete"]

    let name: String
    private let server: Server
    private let environment: [String: String]
    /// The end of the last delay that the server asked for. It also holds back later questions, such as the curator's.
    private let notBefore = Mutex(ContinuousClock.now)

    /// - Parameter environment: The source of the key and the timeout.
    init(_ server: Server, name: String, environment: [String: String]) {
        self.server = server
        self.name = name
        self.environment = environment
    }

    /// Sends `task` as the system prompt and `text` as the user message, and returns the model's whole answer.
    /// - Parameter purpose: The prefix of the error message if the request fails.
    func complete(_ task: String, about text: String, purpose: String) async throws(CallFailure) -> String {
        let messages: JSONValue = [
            ["content": .string(task), "role": "system"], ["content": .string(text), "role": "user"],
        ]
        // No limit on tokens and no temperature is sent, because servers and models disagree on which they accept.
        let body: JSONValue = ["messages": messages, "model": .string(name), "stream": false]
        let userAgent = "mneme/\(productVersion)"
        switch server {
        case .ollama(let url):
            let reply: JSONValue
            do {
                // Without these options, Ollama silently drops input that does not fit into the model's context window.
                let bytes = body.adding("shift", false).adding("truncate", false).encoded()
                let endpoint = try Endpoint(parsing: url)
                let request = ClientRequest(
                    method: "POST", target: "/api/chat", headers: [.init("User-Agent", userAgent)], body: bytes)
                reply = try await send(request.prepared(for: endpoint), to: endpoint, key: nil)
            } catch {
                throw CallFailure(
                    "\(purpose): Ollama at \(url) must be running and have the model (ollama pull \(name)): \(error)")
            }
            guard reply["done"] != false else { throw Self.aborted("not done") }
            try Self.requireWhole(task + " " + text, readTokens: reply["prompt_eval_count"]?.integerValue ?? 0)
            return try Self.answer(in: reply, endedBy: "done_reason", to: text, limit: "OLLAMA_CONTEXT_LENGTH")
        case .openAI(let url):
            let reply: JSONValue
            let choice: JSONValue
            do {
                let api = try ModelAPIURL(url)
                let key = try ModelAPIKey(variable: "MNEME_LLM_KEY", in: environment)
                let request = api.request("chat/completions", key: key, userAgent: userAgent, body: body.encoded())
                reply = try await send(request, to: api.endpoint, key: key)
                choice = reply["choices"]?.arrayValue?.first ?? .null
                guard choice["message"] != nil else { throw CallFailure("the response is not a chat completion") }
            } catch {
                throw CallFailure(
                    "\(purpose): check MNEME_LLM_URL, MNEME_LLM_MODEL (\(name)) and MNEME_LLM_KEY: \(error)")
            }
            // Ollama gives a reason for every answer that is done.
            if reply["system_fingerprint"] == "fp_ollama", choice["finish_reason"]?.stringValue == nil {
                throw Self.aborted("not done")
            }
            let read = reply["usage"]?["prompt_tokens"]?.integerValue ?? 0
            let cached = reply["usage"]?["prompt_tokens_details"]?["cached_tokens"]?.integerValue ?? 0
            // A server that leaves cached tokens out of the count does not tell how much the model read.
            if cached <= read { try Self.requireWhole(task + " " + text, readTokens: read) }
            return try Self.answer(
                in: choice, endedBy: "finish_reason", to: text, limit: "the server's limit on tokens")
        }
    }

    /// Returns the answer without the model's reasoning. A part of an answer is refused, because a summary replaces
    /// its sources.
    /// - Parameter limit: The setting that cuts long answers.
    private static func answer(
        in reply: JSONValue, endedBy field: String, to question: String, limit: String
    ) throws(CallFailure) -> String {
        let end = reply[field] ?? .null
        let content = reply["message"]?["content"]
        let reason = (end.isNull ? "" : end.stringValue ?? end.text).lowercased()
        let isTooLong = reason.hasSuffix("length") || reason == "max_tokens"
        guard normalEnds.contains(reason) || isTooLong else { throw aborted(reason) }
        guard reply["error"]?.isNull != false else { throw aborted("error") }
        guard reply["message"]?["refusal"]?.stringValue?.isEmpty != false else { throw aborted("refusal") }
        let parts = content?.arrayValue?.filter { $0["type"] == "text" }.compactMap { $0["text"]?.stringValue }
        let answer = ModelReply.withoutReasoning(content?.stringValue ?? parts?.joined() ?? "", to: question)
        guard !isTooLong, !answer.isEmpty else {
            throw CallFailure("the model's response is incomplete; give it less text, or raise \(limit)")
        }
        return answer
    }

    private static func aborted(_ reason: String) -> CallFailure {
        CallFailure(
            "the model or its server declined or aborted the answer (\(reason.prefix(60))); retry, or use another model"
        )
    }

    /// Refuses an answer to a part of the prompt. Some servers cut a prompt to the context window and report a normal
    /// end, so the only signs are a count of tokens that is too low for the text, or that just fills a usual window.
    /// - Parameter readTokens: The server's count, or 0 if it gives none.
    private static func requireWhole(_ prompt: String, readTokens: Int) throws(CallFailure) {
        // A token holds at most about one word, eight letters, or three characters of Chinese, Japanese or Korean.
        let tokensMin = prompt.unicodeScalars.split { !$0.properties.isAlphabetic && !("0"..."9").contains($0) }
            .reduce(0) { sum, word in sum + max(1, word.reduce(0) { $0 + ($1.value < 0x2e80 ? 1 : 3) } / 8) }
        // No window is too small for a short prompt.
        guard readTokens > 0, tokensMin > 256 else { return }
        // Ollama keeps half of its window and two more tokens.
        let fillsWindow = (11...20).contains { (-2...1).contains((1 << $0) - readTokens) }
        guard fillsWindow || readTokens < tokensMin * 9 / 10 else { return }
        throw CallFailure(
            """
            the model's server read only \(readTokens) tokens, so it seems to have cut the text; give it less text, or \
            raise its context length (OLLAMA_CONTEXT_LENGTH for Ollama)
            """)
    }

    /// Returns the body of a successful response. While the server is busy, the request is repeated within the timeout.
    private func send(_ request: HTTPRequest, to endpoint: Endpoint, key: ModelAPIKey?) async throws -> JSONValue {
        let deadline = try ContinuousClock.now + timeout()
        var attempt = 0
        while true {
            let start = max(.now, notBefore.withLock { $0 })
            guard start < deadline else {
                throw CallFailure(
                    "the server is busy or limits the rate; retry in \((start - .now).components.seconds + 1) s")
            }
            try await Task.sleep(until: start)
            let response = try await exchange(request, with: endpoint, within: deadline - start)
            // A body that is not JSON, such as the error page of a proxy, is quoted below.
            let body = (try? JSONValue.parse(response.bodyBytes)) ?? .null
            if response.status == 200, body.objectValue != nil, body["error"]?.isNull != false { return body }
            attempt += 1
            let isBusy = response.status >= 500 || HTTPResponse.transientClientErrors.contains(response.status)
            if let delay = response.retryDelaySeconds, isBusy { pause(seconds: min(delay, 86_400)) }
            // OpenAI also answers 429 to an account without credit, which waiting does not help.
            guard isBusy, attempt < Self.attemptsMax, body["error"]?["code"] != "insufficient_quota" else {
                let message = body["error"]?["message"]?.stringValue ?? response.bodyText
                throw CallFailure("HTTP status \(response.status): \((key?.redacting(message) ?? message).prefix(200))")
            }
            if response.retryDelaySeconds == nil { pause(seconds: 0.25 * Double(1 << attempt)) }
        }
    }

    private func exchange(
        _ request: HTTPRequest, with endpoint: Endpoint, within time: Duration
    ) async throws -> HTTPResponse {
        let connection = KeptConnection(
            to: endpoint, security: nil, responseBytesMax: 1 << 20, on: MultiThreadedEventLoopGroup.singleton.next())
        do throws(ExchangeError) {
            let response = try await connection.exchange(request, timeoutMilliseconds: Int64(time / .milliseconds(1)))
            await connection.close()
            return response
        } catch {
            guard case .timedOut = error else { throw error }
            throw CallFailure("\(error); a slow model needs a higher MNEME_LLM_TIMEOUT")
        }
    }

    private func pause(seconds: Double) { notBefore.withLock { $0 = max($0, .now + .seconds(seconds)) } }

    private func timeout() throws(CallFailure) -> Duration {
        guard let text = environment["MNEME_LLM_TIMEOUT"] else { return .seconds(Self.timeoutSecondsDefault) }
        guard let seconds = Double(text), (1...3_600).contains(seconds) else {
            throw CallFailure("MNEME_LLM_TIMEOUT must be a number of seconds from 1 to 3600")
        }
        return .seconds(seconds)
    }
}
