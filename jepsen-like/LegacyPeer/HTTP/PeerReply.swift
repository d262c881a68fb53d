import JSON

/// An HTTP header field.
public struct PeerHeader: Hashable, Sendable {
    public var name: String
    public var value: String
    public init(_ name: String, _ value: String) {
        self.name = name
        self.value = value
    }
}

/// An HTTP response with its complete body.
public struct PeerReply: Hashable, Sendable {
    public var status: Int
    public var headers: [PeerHeader]
    public var body: [UInt8]

    /// The parsed body, or JSON null if it is not valid JSON.
    public var json: JSONValue {
        // Some responses are plain text. Returning null makes any member lookup on them yield nil.
        (try? JSONValue.parse(body)) ?? .null
    }
    public var text: String { String(decoding: body, as: UTF8.self) }

    static func json(_ status: Int, _ body: JSONValue, headers: [PeerHeader] = []) -> PeerReply {
        PeerReply(
            status: status, headers: [PeerHeader("content-type", "application/json")] + headers, body: body.encoded())
    }
    static func text(_ status: Int, _ text: String) -> PeerReply {
        PeerReply(
            status: status, headers: [PeerHeader("content-type", "text/plain; charset=utf-8")], body: Array(text.utf8))
    }
    static func error(_ status: Int, _ text: String) -> PeerReply { json(status, ["error": .string(text)]) }
}

/// An error that ends a request handler early with the given response.
struct Refusal: Error {
    var reply: PeerReply
    init(_ reply: PeerReply) { self.reply = reply }

    static func error(_ status: Int, _ text: String) -> Refusal { Refusal(.error(status, text)) }
    static func rule(_ error: RuleError, _ prefix: String = "") -> Refusal { .error(400, prefix + error.reason) }
    static var storage: Refusal { .error(500, "internal server error") }

    static func query(_ reason: String) -> Refusal {
        Refusal(.text(400, "Failed to deserialize query string: \(reason)"))
    }
    static func shape(_ reason: String) -> Refusal {
        Refusal(.text(422, "Failed to deserialize the JSON body into the target type: \(reason)"))
    }

    /// Runs validation and converts a failure into a 400 response.
    static func unlessValid(_ prefix: String = "", _ check: () throws(RuleError) -> Void) throws(Refusal) {
        do throws(RuleError) { try check() } catch { throw .rule(error, prefix) }
    }
    /// Runs a write and converts a failure into a 500 response without details.
    static func unlessStored<Value>(_ write: () throws(StoreError) -> Value) throws(Refusal) -> Value {
        do throws(StoreError) { return try write() } catch { throw .storage }
    }
}
