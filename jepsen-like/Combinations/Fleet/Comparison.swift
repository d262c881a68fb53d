import JSON

/// A reply of a route or a tool, without the envelope of MCP. The message of a refusal is under `error`.
struct Answer {
    var status: Int
    var document: JSONValue

    /// Whether the request was done or queued.
    var isAccepted: Bool { status < 300 && document["error"] == nil }
    var markers: Set<Marker> { Marker.all(in: document.encoded()) }
    /// The number of memories, or for a tool that answers in text, of lines with a memory's text.
    var hits: Int {
        document.stringValue?.split(separator: "\n").count { $0.contains("note") } ?? document.list("memories").count
    }

    init(_ reply: Reply) throws {
        (status, document) = (reply.status, try JSONValue.parse(reply.body))
        guard document["jsonrpc"] != nil, let result = document["result"] else { return }
        guard let text = (result.list("content") + result.list("contents")).first?.string("text") else { return }
        document = text.hasPrefix("{") ? try JSONValue.parse(text) : .string(text)
        if result["isError"] == true { document = ["error": document] }
    }

    /// - Returns: whether the answer had the warning.
    @discardableResult
    mutating func removeWarning(_ warning: String) -> Bool {
        let warnings = document.list("warnings")
        guard var object = document.objectValue, warnings.contains(.string(warning)) else { return false }
        let others = warnings.filter { $0 != .string(warning) }
        object["warnings"] = others.isEmpty ? nil : .array(others)
        document = .object(object)
        return true
    }
}

/// Compares the answers of a fleet with those of one store.
struct Comparison {
    /// Each shard counts its own versions. This has the reference's number for each id and version of the fleet.
    private var versions: [String: [JSONValue: JSONValue]] = [:]

    func withReferenceVersions(_ request: Request) -> Request {
        guard let known = request.revertedID.flatMap({ versions[$0] }) else { return request }
        var translated = request
        if var body = request.body?.objectValue, let version = body["version"] {
            body["version"] = known[version] ?? version
            translated.body = .object(body)
        }
        translated.headers = request.headers.map { name, value in
            (name, known.first { "\"\($0.key.text)\"" == value }.map { "\"\($0.value.text)\"" } ?? value)
        }
        return translated
    }

    mutating func require(_ found: Answer, toEqual expected: Answer, for request: Request) throws {
        if FleetDifferences.isRanked(request), found.document.stringValue != nil, expected.document.stringValue != nil,
            found.markers == expected.markers
        {
            return
        }
        if FleetDifferences.differsInRelatedMemories(found, from: expected) { return }
        let kind = "fleet: \(request.name) differs from one store in "
        let both = { "fleet: \(found.document.text)\n    one store: \(expected.document.text)" }
        guard found.status == expected.status else {
            throw Violation(kind + "its status, \(found.status) for \(expected.status)", both())
        }
        guard let (path, detail) = difference(found.document, expected.document, request) else { return }
        throw Violation(kind + path, request.name == "export" ? detail : both())
    }

    /// Compares the steps that the fleet's undo plan does not skip.
    mutating func requireSteps(of found: Answer, toBeIn expected: Answer, for request: Request) throws {
        for step in found.document.list("steps") where step["action"] != "skip" {
            let other = expected.document.list("steps").first { $0["id"] == step["id"] }
            guard let (path, detail) = difference(step, other, request) else { continue }
            throw Violation("fleet: a step of undo differs from one store in \(path)", detail)
        }
    }

    private mutating func difference(
        _ found: JSONValue?, _ expected: JSONValue?, _ request: Request
    ) -> (path: String, detail: String)? {
        if found == expected { return nil }
        switch (found, expected) {
        case (.object(let first), .object(let second)):
            for key in first.members.map(\.key) + second.members.map(\.key).filter({ first[$0] == nil }) {
                var (left, right) = (first[key], second[key])
                if key.hasSuffix("version"), let left, left.integerValue != nil, right?.integerValue != nil {
                    versions[first["id"]?.stringValue ?? "", default: [:]][left] = right
                } else if left != right {
                    left = FleetDifferences.comparable(left, under: key, for: request)
                    right = FleetDifferences.comparable(right, under: key, for: request)
                    if let inner = difference(left, right, request) { return ("/\(key)\(inner.path)", inner.detail) }
                }
            }
            return nil
        case (.array(let first), .array(let second)) where first.count == second.count:
            for (left, right) in zip(first, second) { if let inner = difference(left, right, request) { return inner } }
            return nil
        case (.string(let first), .string(let second))
        where FleetDifferences.comparable(first) == FleetDifferences.comparable(second):
            return nil
        default: return ("", "fleet: \(found?.text ?? "nothing")\n    one store: \(expected?.text ?? "nothing")")
        }
    }
}

extension Request {
    /// The memory of a revert, or of a step of an undo.
    var revertedID: String? {
        ["revert", "undo"].contains(name) ? String(target.split(whereSeparator: "/?".contains)[3]) : nil
    }
}

extension JSONValue {
    private var sortKey: String {
        guard let id = self["id"]?.stringValue else { return text }
        // The id of an earlier text ends with a log index.
        return id.utf8.count > 36 ? id.prefix(36) + adding("id", "").text : id
    }

    /// This list, or the lists of this object, in an order that does not depend on the shards.
    var withSortedLists: JSONValue {
        switch self {
        case .array(let rows) where rows.count > 1:
            .array(rows.map { ($0.sortKey, $0) }.sorted { $0.0 < $1.0 }.map(\.1))
        case .object(let object): .object(JSONObject(object.members.map { ($0.key, $0.value.withSortedLists) }))
        default: self
        }
    }
}
