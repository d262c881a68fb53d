import JSON

/// Finds the call that created each memory or proposal.
///
/// An acknowledgement gives the id. Without one, the object is recognized by its content, which no two calls share.
struct Origins {
    private let noun: String
    private var callsByContent: [JSONValue: Call] = [:]
    private var identified: Set<Int> = []
    private var reported: Set<String> = []
    /// The creating call for each known id.
    private(set) var calls: [String: Call] = [:]

    /// - Parameter idField: The field of an acknowledgement that holds the id.
    init(_ noun: String, _ creations: [Call], idField: String, _ result: inout CheckResult) {
        self.noun = noun
        for call in creations {
            if let content = call.input["content"] { callsByContent[content] = call }
            guard call.outcome == .ok else { continue }
            guard let id = call.output[idField]?.stringValue else {
                result.addViolation("\(name(of: call)) got the response \(call.output.words) without an id", by: [call])
                continue
            }
            identified.insert(call.invoked)
            if let other = calls.updateValue(call, forKey: id) {
                result.addViolation("\(name(of: call)) got the id of \(name(of: other))", by: [other, call])
            }
        }
    }

    func name(of creation: Call) -> String {
        let name = creation.key.map(JSONValue.string) ?? creation.input["title"] ?? creation.input["content"]
        return "\(noun) \((name ?? .null).words)"
    }

    /// Finds the origin of an object that a list returned, or reports that it must not exist.
    mutating func identify(_ id: String, content: JSONValue, in list: Call, _ result: inout CheckResult) {
        guard calls[id] == nil, reported.insert(id).inserted else { return }
        guard let call = callsByContent[content] else {
            return result.addViolation(
                "\(noun) \(id) has the content \(content.words), which no client sent", by: [list])
        }
        if call.outcome == .fail {
            result.addViolation("\(name(of: call)) exists, although its request was refused", by: [call, list])
        } else if identified.insert(call.invoked).inserted {
            calls[id] = call
        } else {
            result.addViolation("\(name(of: call)) exists with a second id, \(id)", by: [call, list])
        }
    }
}
