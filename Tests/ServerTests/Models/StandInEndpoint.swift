import Foundation
import HTTPServer
import JSON
import Synchronization
import Testing

@testable import Operations
@testable import TestSupport

/// An OpenAI-compatible embedding server with faults that a test turns on.
///
/// Its vectors count the words `boat`, `ship` and `apple`, in 37 dimensions, and are not of unit length. It lists them in
/// reverse order. It rejects an empty text, and any text with the word `poison`.
final class StandInEndpoint: Sendable {
    struct Behavior {
        var dimension = 37
        /// Moves every component, as another model of the same dimension would.
        var rotation = 0
        /// If set, each word has a component of its own, and every vector has this much of one more.
        var commonPart: Float?
        var name = "stand-in"
        var textBytesMax = Int.max
        var textsMax = Int.max
        var knowsBase64 = true
        var refusesPoison = true
        var poisonStatus = 400
        /// While this is set, no request is answered.
        var hangs = false
        /// The response to every request, in place of vectors.
        var fixed: APIResponse?
        /// Returns a response in place of the vectors of some inputs.
        var fault: @Sendable ([String]) -> APIResponse? = { _ in nil }
    }

    let behavior = Mutex(Behavior())
    let requests = Mutex([(inputs: [String], authorization: String?, path: String, agent: String?)]())

    var inputs: [String] { requests.withLock { $0.flatMap(\.inputs) } }
    var requestCount: Int { requests.withLock { $0.count } }

    /// Runs `body` with a listening stand-in and its URL.
    static func run(_ body: (StandInEndpoint, String) async throws -> Void) async throws {
        let standIn = StandInEndpoint()
        try await withListener(handler: { await standIn.respond(to: $0) }) { port, _ in
            defer { standIn.change { $0.hangs = false } }
            try await body(standIn, "http://127.0.0.1:\(port)/v1")
        }
    }

    static func vector(of text: String, _ behavior: Behavior = Behavior()) -> [Float] {
        var vector = [Float](repeating: 0, count: behavior.dimension)
        if let commonPart = behavior.commonPart {
            for word in text.split(separator: " ") {
                vector[1 + word.utf8.reduce(0) { ($0 * 31 + Int($1)) % (behavior.dimension - 1) }] += 1
            }
            vector = vector.normalized ?? vector
            vector[0] = commonPart
            return vector
        }
        vector[behavior.rotation] = 0.25
        for word in text.split(separator: " ") {
            if let axis = ["boat": 1, "ship": 1, "apple": 2][word] { vector[axis + behavior.rotation] += 5 }
        }
        return vector
    }

    static func error(_ status: Int, _ message: String) -> APIResponse {
        .json(status, (["error": ["message": .string(message)]] as JSONValue).encoded())
    }

    func change(_ body: (inout Behavior) -> Void) { behavior.withLock { body(&$0) } }

    private func respond(to request: APIRequest) async -> APIResponse {
        // A body that is not JSON has no inputs, and is rejected below.
        let body = try? JSONValue.parse(request.body)
        let inputs = body?["input"]?.arrayValue?.compactMap(\.stringValue) ?? []
        requests.withLock {
            $0.append((inputs, request.headers["authorization"], request.path, request.headers["user-agent"]))
        }
        while self.behavior.withLock({ $0.hangs }) {
            // Cancellation ends the wait.
            do { try await Task.sleep(for: .milliseconds(5)) } catch { break }
        }
        let behavior = self.behavior.withLock { $0 }
        let isBase64 = body?["encoding_format"] == "base64"
        if let fixed = behavior.fixed ?? behavior.fault(inputs) { return fixed }
        if isBase64, !behavior.knowsBase64 { return Self.error(422, "unknown field") }
        if inputs.isEmpty || inputs.contains("") { return Self.error(400, "empty input") }
        if inputs.count > behavior.textsMax { return Self.error(413, "too many inputs") }
        if inputs.contains(where: { $0.utf8.count > behavior.textBytesMax }) { return Self.error(500, "too long") }
        if behavior.refusesPoison, let text = inputs.first(where: { $0.contains("poison") }) {
            return Self.error(behavior.poisonStatus, "refused: \(text)")
        }
        let data = inputs.enumerated().reversed().map { index, text -> JSONValue in
            let vector = Self.vector(of: text, behavior)
            let embedding: JSONValue =
                isBase64
                ? .string(Data(VectorBytes.bytes(vector)).base64EncodedString())
                : .array(vector.map { .double(Double($0)) })
            return ["embedding": embedding, "index": .integer(Int64(index))]
        }
        return .json(200, (["data": .array(data), "model": .string(behavior.name)] as JSONValue).encoded())
    }
}
