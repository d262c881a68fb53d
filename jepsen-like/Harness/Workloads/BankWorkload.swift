import Client
import HistoryCheckers
import JSON

/// Transfers money between accounts held in one memory. The total must not change, and each transfer must apply exactly
/// once.
///
/// A transfer reads the memory and writes it back with `If-Match`, retrying with the same idempotency key until the
/// outcome is known. Occasionally a completed transfer is resent much later through a random node, and must get the
/// same response. A transfer is attempted only if the balances that it read allow it.
public struct BankWorkload: Workload {
    public let name = "bank"
    public let summary =
        "money is transferred between accounts; the total must not change and each transfer must apply once"
    private static let accounts = 8
    private static let initialBalance = 100
    private static let attemptsMax = 6
    /// The number of recent transfers that may be resent. The oldest of them is one or two snapshots old.
    private static let repeatable = 500

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    private static var initial: [String: Int] {
        Dictionary(uniqueKeysWithValues: (0..<accounts).map { ("a\($0)", initialBalance) })
    }

    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        let balances = JSONValue.object(JSONObject(Self.initial.map { ($0.key, .integer(Int64($0.value))) }))
        let request = ClientRequest.post(
            "/api/v1/memories",
            ["title": "accounts", "content": .string(balances.text), "namespace": "bank", "tier": "long"])
        let result = await MnemeDatabase.send(request, on: NodeConnection(bed.database.endpoint(of: 0)))
        guard case .ok(let body, _, _) = result, let id = body["id"] else {
            throw HarnessError("cannot create the accounts: \(result)")
        }
        bed.record("bank", id)
    }

    public func step(_ worker: inout Worker) async {
        if worker.rng.chance(1, of: 3) { return await Self.read(&worker) }
        if worker.rng.chance(1, of: 6), let sent = worker.bed.recent("sent", among: Self.repeatable, &worker.rng) {
            return await Self.sendAgain(sent, &worker)
        }
        let from = Int.random(in: 0..<Self.accounts, using: &worker.rng)
        let to = (from + Int.random(in: 1..<Self.accounts, using: &worker.rng)) % Self.accounts
        let amount = Int.random(in: 1...5, using: &worker.rng)
        let order: JSONValue = [
            "from": .string("a\(from)"), "to": .string("a\(to)"), "amount": .integer(Int64(amount)),
        ]
        let (sender, nodeIndex) = (worker, worker.nextNode())
        await worker.perform("transfer", order, at: nodeIndex, summarize: { _ in .null }) { connection in
            for _ in 0..<Self.attemptsMax {
                let found = await Self.balances(sender.bed, connection)
                guard case .ok(let balances, let version, _) = found else { return found }
                guard let version, var changed = balances.objectValue else {
                    return .failed("the accounts cannot be read")
                }
                let left = (changed["a\(from)"]?.integerValue ?? 0) - amount
                guard left >= 0 else { return .failed("a\(from) has insufficient funds") }
                changed["a\(from)"] = .integer(Int64(left))
                changed["a\(to)"] = .integer(Int64((changed["a\(to)"]?.integerValue ?? 0) + amount))
                var sent = JSONObject([
                    ("key", .string(sender.freshKey())), ("content", .string(JSONValue.object(changed).text)),
                    ("version", .integer(Int64(version))),
                ])
                let written = await sender.sendUntilKnown(Self.request(.object(sent), sender.bed), from: nodeIndex)
                if case .ok(_, let made?, _) = written {
                    sent["answer"] = .integer(Int64(made))
                    sender.bed.record("sent", .object(sent))
                }
                if case .mismatch = written { continue }
                return written
            }
            return .mismatch
        }
    }

    /// - Parameter sent: The saved form of a write: its idempotency key, its content and the version that it expects.
    private static func request(_ sent: JSONValue, _ bed: TestBed) -> ClientRequest {
        var request = ClientRequest.with(
            "PUT", target(bed), ["content": sent["content"] ?? .null],
            headers: [.init("If-Match", "\"\(sent["version"]?.integerValue ?? 0)\"")])
        request.idempotencyKey = sent["key"]?.stringValue
        return request
    }

    private static func sendAgain(_ sent: JSONValue, _ worker: inout Worker) async {
        let request = request(sent, worker.bed)
        let nodeIndex = Int.random(in: 0..<worker.bed.database.initialMemberCount, using: &worker.rng)
        await worker.perform("again", sent["answer"] ?? .null, at: nodeIndex) {
            let result = await MnemeDatabase.send(request, on: $0)
            guard case .ok(_, let version, let index) = result else { return result }
            return .ok(version.map { .integer(Int64($0)) } ?? .null, version: version, index: index)
        }
    }

    private static func target(_ bed: TestBed) -> String {
        "/api/v1/memories/\(bed.recorded("bank").first?.stringValue ?? "nobody")"
    }

    /// Reads the balances. A successful result includes the version of the memory that holds them.
    private static func balances(_ bed: TestBed, _ connection: NodeConnection) async -> OperationResult {
        let result = await MnemeDatabase.read(ClientRequest(method: "GET", target: target(bed)), on: connection)
        guard case .ok(let body, let version, let index) = result else { return result }
        guard let text = body["memory"]?["content"]?.stringValue, let balances = JSONValue(bytes: Array(text.utf8))
        else {
            return .ok(.string("no accounts: \(body.text.prefix(200))"), version: nil, index: index)
        }
        return .ok(balances, version: version, index: index)
    }

    private static func read(_ worker: inout Worker) async {
        let bed = worker.bed
        await worker.perform("read") { await balances(bed, $0) }
    }

    public func finish(_ worker: inout Worker) async { await Self.read(&worker) }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [BankChecker.check(calls, initial: Self.initial), RepeatChecker.check(calls)]
    }
}
