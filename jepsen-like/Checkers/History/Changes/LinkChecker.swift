import JSON

/// Checks that every link is linearizable. A link is `{"source_id", "target_id", "relation"}`.
///
/// | function | input | output |
/// |---|---|---|
/// | `link` | The link | |
/// | `unlink` | The link | `deleted`: whether it existed |
/// | `get-links` | The id of a memory | Its links in both directions |
///
/// The calls of `MemoryChecker` count too: `correct` links two memories, `delete` ends a memory's links, and `get`
/// reads them.
public enum LinkChecker {
    /// Checks the calls, given in invocation order.
    public static func check(_ calls: [Call], limits: LinearizabilityLimits = LinearizabilityLimits()) -> CheckResult {
        var result = CheckResult(ChangeKind.links.rawValue)
        var histories = ObjectHistories(LinkModel())
        var memoryNames: [JSONValue: String] = [:]
        for call in calls where MemoryChecker.creations.contains(call.function) {
            if let id = call.output["id"] { memoryNames[id] = call.key }
        }
        let name = { (link: JSONValue) in
            let names = ends(of: link).map { (memoryNames[$0].map(JSONValue.string) ?? $0).words }
            return "link \((link["relation"] ?? .null).words) from \(names[0]) to \(names[1])"
        }
        var links: Set<JSONValue> = []
        for call in calls {
            guard let (link, operation) = change(call) else { continue }
            links.insert(link)
            histories.add(operation, by: call, to: name(link))
        }
        // A correction without a response has a link whose source no client knows.
        let uncertain = Set(calls.filter { $0.function == "correct" && $0.outcome == .unknown }.map { $0.input["id"] })
        for link in calls.compactMap(shownLinks).joined() {
            if link["relation"] != "supersedes" || !uncertain.contains(link["target_id"]) { links.insert(link) }
        }
        let callsByMemory = Dictionary(grouping: calls.filter { $0.input.stringValue != nil }, by: \.input)
        for link in links {
            let name = name(link)
            for call in Set(ends(of: link)).flatMap({ callsByMemory[$0] ?? [] }) {
                if let shown = shownLinks(call) { histories.add(.read(shown.contains(link)), by: call, to: name) }
                if call.function == "delete", call.outcome != .fail { histories.add(.deleteEnd, by: call, to: name) }
            }
        }
        histories.check(.links, calls, limits: limits, &result)
        return result
    }

    private static func ends(of link: JSONValue) -> [JSONValue] {
        [link["source_id"] ?? .null, link["target_id"] ?? .null]
    }

    private static func change(_ call: Call) -> (link: JSONValue, operation: LinkModel.Operation)? {
        switch (call.function, call.outcome) {
        case ("link", .fail): call.status == 404 ? (call.input, .refusedLink) : nil
        case ("link", _): (call.input, .link)
        case ("unlink", .ok), ("unlink", .unknown): (call.input, .unlink(existed: call.output["deleted"]?.boolValue))
        case ("correct", .ok):
            (
                [
                    "source_id": call.output["id"] ?? .null, "target_id": call.input["id"] ?? .null,
                    "relation": "supersedes",
                ], .link
            )
        default: nil
        }
    }

    /// Returns all links of the memory that the call read, or nil if it read none.
    private static func shownLinks(_ call: Call) -> [JSONValue]? {
        guard call.outcome == .ok else { return nil }
        return switch call.function {
        case "get": call.output["links"]?.arrayValue
        case "get-links": call.output.arrayValue ?? []
        default: nil
        }
    }
}

/// The specification of one link.
struct LinkModel: ObjectModel {
    enum State: Hashable {
        case absent, linked, unlinked
        /// One of its memories was deleted.
        case ended
    }
    enum Operation: Hashable {
        case link
        /// A link was refused because one of its memories is missing.
        case refusedLink
        /// `existed` is nil without a response.
        case unlink(existed: Bool?)
        case deleteEnd
        case read(Bool)
    }

    var initialState: State { .absent }

    func apply(_ operation: Operation, to state: inout State) -> String? {
        switch operation {
        case .link:
            guard state != .ended else { return "was made, although one of its memories was deleted" }
            state = .linked
            return nil
        case .refusedLink:
            return state == .ended ? nil : "was refused for a missing memory, although none was deleted"
        case .unlink(let existed):
            defer { if state == .linked { state = .unlinked } }
            return existed.flatMap { contradiction(exists: $0, state) }
        case .deleteEnd:
            state = .ended
            return nil
        case .read(let exists):
            return contradiction(exists: exists, state)
        }
    }

    private func contradiction(exists: Bool, _ state: State) -> String? {
        switch state {
        case .linked: exists ? nil : "is missing, although it was made and not removed"
        case .absent: exists ? "exists, although no client made it" : nil
        case .unlinked, .ended: exists ? "exists again after its removal" : nil
        }
    }
}
