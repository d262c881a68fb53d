import JSON

/// Checks that every memory is linearizable, with all of its fields.
///
/// | function | input | output |
/// |---|---|---|
/// | `store`, `remember` | The fields that the memory must have | `id`, and the fields that the response showed |
/// | `correct` | The same, and the `id` of the corrected memory | The same |
/// | `update` | `id`, and the fields that change | The fields that the response showed |
/// | `delete` | The id | |
/// | `get` | The id | The fields and `links`, only the content, or null |
/// | `list` | `namespace`, and whether to include its `subtree` | The memories, each with its `id` |
/// | `search`, `recall` | | Some fields of each hit, with its `id` and whether it `is_corrected` |
///
/// A field that the node chooses, such as a derived title, must keep the value that it was first seen with. A memory
/// that is corrected is never deleted, and neither is its correction.
public enum MemoryChecker {
    /// The functions that create a memory.
    static let creations: Set<String> = ["store", "remember", "correct"]

    /// Checks the calls, given in invocation order.
    public static func check(_ calls: [Call], limits: LinearizabilityLimits = LinearizabilityLimits()) -> CheckResult {
        var result = CheckResult(ChangeKind.memories.rawValue)
        histories(calls, &result).check(.memories, calls, limits: limits, &result)
        return result
    }

    static func histories(_ calls: [Call], _ result: inout CheckResult) -> ObjectHistories<MemoryModel> {
        var origins = Origins("memory", calls.filter { creations.contains($0.function) }, idField: "id", &result)
        let lists = calls.filter { $0.function == "list" && $0.outcome == .ok }
        for list in lists {
            if list.output.arrayValue == nil { result.addViolation("a list returned \(list.output.words)", by: [list]) }
            for row in list.output.arrayValue ?? [] {
                origins.identify(row["id"]?.stringValue ?? "", content: row["content"] ?? .null, in: list, &result)
            }
        }
        var histories = ObjectHistories(MemoryModel())
        let names = origins.calls.mapValues(origins.name)
        var idsByNamespace: [String: [String]] = [:]
        for (id, call) in origins.calls {
            let operation = MemoryModel.Operation.create(call.input.fields(except: "id", "word"), shown: shown(call))
            histories.add(operation, by: call, to: origins.name(of: call))
            idsByNamespace[call.input["namespace"]?.stringValue ?? "", default: []].append(id)
        }
        for call in calls {
            guard let operation = operation(call), let id = (call.input["id"] ?? call.input).stringValue,
                let name = names[id]
            else { continue }
            histories.add(operation, by: call, to: name)
        }
        for search in calls where ["search", "recall"].contains(search.function) {
            for hit in search.output.arrayValue ?? [] {
                guard let name = names[hit["id"]?.stringValue ?? ""] else { continue }
                histories.add(.read(hit.fields(except: "id", "is_corrected")), by: search, to: name)
                guard let isCorrected = hit["is_corrected"]?.boolValue else { continue }
                histories.add(.readCorrected(isCorrected), by: search, to: name)
            }
        }
        for list in lists {
            let rows = (list.output.arrayValue ?? []).map { ($0["id"]?.stringValue ?? "", $0.fields(except: "id")) }
            let found = Dictionary(rows) { first, _ in first }
            if found.count < rows.count { result.addViolation("a list has one memory twice", by: [list]) }
            for id in Set(found.keys).union(covered(by: list, idsByNamespace)) {
                if let name = names[id] { histories.add(.read(found[id]), by: list, to: name) }
            }
        }
        return histories
    }

    private static func covered(by list: Call, _ idsByNamespace: [String: [String]]) -> [String] {
        let namespace = list.input["namespace"]?.stringValue ?? ""
        guard list.input["subtree"] == true else { return idsByNamespace[namespace] ?? [] }
        return idsByNamespace.filter { ($0.key + "/").hasPrefix(namespace + "/") }.flatMap(\.value)
    }

    /// Returns what the call does to the memory whose id is in its input.
    private static func operation(_ call: Call) -> MemoryModel.Operation? {
        switch (call.function, call.outcome) {
        // A write looks for the memory at its own position in the log, so its 404 is as binding as a read.
        case ("update", .fail), ("delete", .fail), ("correct", .fail):
            if call.status == 404 { return .read(nil) }
            return call.function == "correct" && call.error == "mismatch" ? .readCorrected(true) : nil
        case ("update", _): return .update(call.input.fields(except: "id", "word"), shown: shown(call))
        case ("delete", _): return .delete
        case ("correct", _): return .correct
        case ("get", .ok):
            if case .string = call.output { return .read(JSONObject([("content", call.output)])) }
            return .read(call.output.isNull ? nil : shown(call))
        default: return nil
        }
    }

    private static func shown(_ call: Call) -> JSONObject {
        var fields = call.output.fields(except: "id", "links")
        if fields["version"]?.isNull == true { fields["version"] = nil }
        return fields
    }
}

/// The specification of one memory.
struct MemoryModel: ObjectModel {
    struct State: Hashable {
        /// Nil if the memory does not exist.
        var fields: JSONObject?
        var isDeleted = false
        var isCorrected = false
    }
    enum Operation: Hashable {
        case create(JSONObject, shown: JSONObject)
        case update(JSONObject, shown: JSONObject)
        case delete
        case correct
        /// Whether a recall or a refused correction showed that the memory has a correction.
        case readCorrected(Bool)
        /// Nil means that the memory was not found.
        case read(JSONObject?)
    }

    var initialState: State { State() }

    func apply(_ operation: Operation, to state: inout State) -> String? {
        switch operation {
        case .create(let fields, let shown):
            state.fields = fields
            return state.fields?.compare(with: shown)
        case .read(nil):
            return state.fields == nil ? nil : "is missing, although it was stored and not deleted"
        case _ where state.fields == nil:
            return state.isDeleted ? "exists again after its deletion" : "exists before it was stored"
        case .read(let shown?):
            return state.fields?.compare(with: shown)
        case .update(let changes, let shown):
            if let old = state.fields?["version"]?.integerValue, let new = shown["version"]?.integerValue, new <= old {
                return "got the version \(new) after the version \(old)"
            }
            for field in changes.members { state.fields?[field.key] = field.value }
            state.fields?["version"] = nil
            return state.fields?.compare(with: shown)
        case .delete:
            state = State(isDeleted: true)
            return nil
        case .correct:
            defer { state.isCorrected = true }
            return state.isCorrected ? "was corrected twice" : nil
        case .readCorrected(let isCorrected):
            guard isCorrected != state.isCorrected else { return nil }
            return isCorrected ? "is shown as corrected, although no client corrected it" : "has lost its correction"
        }
    }
}
