import HistoryCheckers
import JSON

/// Runs atomic transactions that append to some lists and read others.
///
/// Four lists are stored in one register, and a transaction is a conditional write of that register, so it commits only
/// if the register is unchanged since it was read. The reads of a failed attempt are never recorded.
public struct ListAppendWorkload: Workload {
    public let name = "list-append"
    public let summary = "transactions append to lists and read them; they must be serializable"
    private static let documentsAtOnce = 4
    private static let listsPerDocument = 4
    private static let transactionsPerDocument = 250
    private static let attemptsMax = 6

    public init() {}

    public func step(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let generation = number / (Self.documentsAtOnce * Self.transactionsPerDocument)
        let document = generation * Self.documentsAtOnce + Int.random(in: 0..<Self.documentsAtOnce, using: &worker.rng)
        var steps: [JSONValue] = []
        for part in 0..<Int.random(in: 1...4, using: &worker.rng) {
            let list = "l\(document)-\(Int.random(in: 0..<Self.listsPerDocument, using: &worker.rng))"
            steps.append(
                worker.rng.chance(1, of: 2)
                    ? ["append", .string(list), .integer(Int64(number * 4 + part))] : ["r", .string(list), .null])
        }
        await Self.run(steps, document: "d\(document)", &worker)
    }

    private static func run(_ steps: [JSONValue], document: String, _ worker: inout Worker) async {
        let database = worker.bed.database
        await worker.perform("txn", .array(steps)) { connection in
            for _ in 0..<attemptsMax {
                let found = await database.perform(.read(document), on: connection)
                // A failed read has no effect, so the transaction fails too.
                guard case .ok(let value, let version, let index) = found else { return found }
                let (results, changed) = execute(steps, on: value.objectValue ?? JSONObject())
                guard let changed else { return .ok(results, version: version, index: index) }
                let condition = version.map { StoreOperation.Condition.version($0) } ?? .absent
                let written = await database.perform(.write(document, .object(changed), condition), on: connection)
                switch written {
                case .ok(_, let version, let index): return .ok(results, version: version, index: index)
                case .mismatch: continue
                case .failed, .unknown: return written
                }
            }
            return .mismatch
        }
    }

    /// Returns the steps with their read results filled in, and the updated document, which is nil if nothing was
    /// appended.
    static func execute(_ steps: [JSONValue], on document: JSONObject) -> (JSONValue, JSONObject?) {
        var (document, hasChanged) = (document, false)
        let results = steps.map { step -> JSONValue in
            guard let parts = step.arrayValue, parts.count == 3, let list = parts[1].stringValue else { return step }
            if parts[0] == "r" { return [parts[0], parts[1], document[list] ?? []] }
            document[list] = .array((document[list]?.arrayValue ?? []) + [parts[2]])
            hasChanged = true
            return step
        }
        return (.array(results), hasChanged ? document : nil)
    }

    public func finish(_ worker: inout Worker) async {
        let last = worker.bed.uniqueNumber() / (Self.documentsAtOnce * Self.transactionsPerDocument)
        for document in 0..<(last + 1) * Self.documentsAtOnce {
            let steps = (0..<Self.listsPerDocument).map { list -> JSONValue in
                ["r", .string("l\(document)-\(list)"), .null]
            }
            await Self.run(steps, document: "d\(document)", &worker)
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [ListAppendChecker.check(calls)]
    }
}
