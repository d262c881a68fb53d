import Client
import HistoryCheckers
import JSON
import Randomness

/// Reads several records at once, and then writes several with conditions on what it read.
///
/// A group has keyed records in the space `[GROUP, "keyed"]` and a list in `[GROUP, "list"]`. The history has steps in
/// the form that `RecordChecker` describes. A write is retried with its idempotency key until its outcome is known.
public struct RecordWorkload: Workload {
    public let name = "records"
    public let summary = "transactions write and read several records; they must be strictly serializable"
    private static let groupsAtOnce = 3
    private static let roundsPerGroup = 100
    private static let keys = ["a1", "a2", "b1", "b2"]
    private static let wholeGroup: [JSONValue] = [["op": "scan"], ["op": "list"]]
    /// Letters that LZ4 cannot compress, because they repeat only beyond its window of 64 KiB.
    private static let paddingBlock: String = {
        var rng = SplitMix64(seed: 1, stream: "padding")
        return String(decoding: (0..<80 << 10).map { _ in UInt8.random(in: 97...122, using: &rng) }, as: UTF8.self)
    }()

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    public func step(_ worker: inout Worker) async {
        let round = worker.bed.uniqueNumber()
        let first = round / (Self.groupsAtOnce * Self.roundsPerGroup) * Self.groupsAtOnce
        let group = "g\(first + Int.random(in: 0..<Self.groupsAtOnce, using: &worker.rng))"
        let gets = Self.keys.map { key -> JSONValue in ["op": "get", "key": .string(key)] }
        let reads = worker.rng.chance(1, of: 2) ? Self.wholeGroup : gets + [["op": "list"]]
        guard let seen = await Self.read(reads, of: group, &worker) else { return }
        let steps = (0..<Int.random(in: 2...5, using: &worker.rng)).map {
            Self.randomStep(id: round * 8 + $0, group: group, seen: seen, &worker.rng)
        }
        let request = ClientRequest.post("/api/v2/write", ["steps": .array(steps.map(\.sent))])
        let (sender, node) = (worker, worker.nextNode())
        await worker.perform(
            "write", key: group, .array(steps.map(\.recorded)), at: node,
            summarize: { body in body["results"]?.arrayValue.map { .array($0.map(Self.result(ofWrite:))) } ?? body }
        ) { _ in
            let result = await sender.sendUntilKnown(request, from: node)
            // A refusal reveals the state too, so it must be explained like any other response.
            if case .mismatch = result { return .ok("conflict", version: nil, index: nil) }
            return result
        }
    }

    public func finish(_ worker: inout Worker) async {
        let last = worker.bed.uniqueNumber() / (Self.groupsAtOnce * Self.roundsPerGroup)
        for group in 0..<(last + 1) * Self.groupsAtOnce {
            _ = await Self.read(Self.wholeGroup, of: "g\(group)", &worker)
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [RecordChecker.check(calls, limits: limits)]
    }

    // MARK: Reads

    /// Returns all records that were read, or nil if the read failed.
    private static func read(_ steps: [JSONValue], of group: String, _ worker: inout Worker) async -> [JSONValue]? {
        let reads = steps.map { step -> JSONValue in
            let space: JSONValue = [.string(group), step["op"] == "list" ? "list" : "keyed"]
            return step["key"].map { ["space": space, "key": $0] } ?? ["space": space, "limit": 10_000]
        }
        let request = ClientRequest.post("/api/v2/read", ["reads": .array(reads)])
        let pages = { (body: JSONValue) in body["results"]?.arrayValue?.map { $0["records"]?.arrayValue ?? [] } }
        let result = await worker.perform(
            "read", key: group, .array(steps),
            summarize: { body in pages(body).map { .array(zip(steps, $0).map(Self.result(ofRead:records:))) } ?? body }
        ) { await MnemeDatabase.read(request, on: $0) }
        guard case .ok(let body, _, _) = result else { return nil }
        return pages(body)?.flatMap(\.self)
    }

    private static func result(ofRead step: JSONValue, records: [JSONValue]) -> JSONValue {
        switch step["op"]?.stringValue {
        case "get": id(of: records.first)
        case "scan": .array(records.map { [$0["key"] ?? .null, id(of: $0)] })
        default: .array(records.map(id(of:)))
        }
    }

    /// Returns the number of a record's value, null for no record, or a text if the value is not as it was written.
    private static func id(of record: JSONValue?) -> JSONValue {
        guard let record, !record.isNull else { return .null }
        guard let id = record["value"]?["id"]?.integerValue, record["value"] == value(id) else { return "damaged" }
        return .count(id)
    }

    // MARK: Writes

    /// Some values are sent in fragments, and a few exceed the limits of ordinary requests and commands.
    private static func value(_ id: Int) -> JSONValue {
        let blocks = id % 2_000 == 400 ? 64 : id % 200 == 8 ? 2 : 0
        return ["id": .count(id), "padding": .string(String(repeating: paddingBlock, count: blocks))]
    }

    /// Returns a step as the history records it and as the API takes it.
    private static func randomStep(
        id: Int, group: String, seen: [JSONValue], _ rng: inout SplitMix64
    ) -> (recorded: JSONValue, sent: JSONValue) {
        let operations = ["put", "put", "put", "put", "append", "append", "pop", "delete", "check", "delete_prefix"]
        if rng.chance(1, of: 40) { return (["op": "clear"], ["op": "delete_prefix", "prefix": [.string(group)]]) }
        let operation = operations[Int.random(in: operations.indices, using: &rng)]
        let key = keys[Int.random(in: keys.indices, using: &rng)]
        let isOfList = operation == "append" || operation == "pop"
        let space: JSONValue = [.string(group), isOfList ? "list" : "keyed"]
        var recorded: [(String, JSONValue)] = [("op", .string(operation))]
        var sent = recorded + [("space", space)]
        func add(_ name: String, _ inHistory: JSONValue, as field: String, _ inRequest: JSONValue) {
            recorded.append((name, inHistory))
            sent.append((field, inRequest))
        }
        if operation == "put" || operation == "append" { add("id", .count(id), as: "value", value(id)) }
        if operation == "delete_prefix" {
            let prefix = JSONValue.string(String(key.prefix(1)))
            add("key", prefix, as: "key_prefix", prefix)
        } else if !isOfList {
            add("key", .string(key), as: "key", .string(key))
        }
        let record = seen.last { $0["space"] == space && (isOfList || $0["key"] == .string(key)) }
        let mayHaveCondition = operation == "pop" ? record != nil : ["put", "delete"].contains(operation)
        if operation == "check" || (mayHaveCondition && rng.chance(1, of: 3)) {
            add("if", Self.id(of: record), as: record == nil ? "if_absent" : "if_version", record?["version"] ?? true)
            if rng.chance(1, of: 3) { add("or_skip", true, as: "or_skip", true) }
        }
        return (.object(JSONObject(recorded)), .object(JSONObject(sent)))
    }

    private static func result(ofWrite result: JSONValue) -> JSONValue {
        if result["skipped"] == true { return "skipped" }
        if let popped = result["record"] { return id(of: popped) }
        return result["deleted"] ?? true
    }
}
