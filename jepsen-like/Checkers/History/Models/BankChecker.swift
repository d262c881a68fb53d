import JSON

/// Checks the bank workload, which transfers money between accounts.
///
/// `transfer` takes `{"from": account, "to": account, "amount": n}` with n above zero, and may fail for insufficient
/// funds. `read` returns `{account: balance}` for all accounts at one point in time.
///
/// There are two invariants. Every read has all accounts, the correct total, and no negative balance. A read invoked
/// after the last transfer was acknowledged shows the initial balances with every acknowledged transfer and some subset
/// of the indeterminate transfers applied once. An indeterminate transfer is never assumed to have succeeded or failed.
public enum BankChecker {
    struct Transfer: Hashable {
        var from: Int
        var to: Int
        var amount: Int
    }
    private static let amountMax = 1 << 31
    /// Prevents a sum of balances from overflowing, whatever a faulty node returns.
    private static let balanceMax = 1 << 50

    /// Checks the total of every read, and the balances of the reads that follow the last transfer.
    /// - Parameters:
    ///   - calls: the calls in invocation order.
    ///   - initial: the balances before the first call. Their sum is the expected total.
    public static func check(
        _ calls: [Call], initial: [String: Int], allowsNegativeBalances: Bool = false
    ) -> CheckResult {
        var result = CheckResult("bank")
        var bank = Bank(initial: initial, allowsNegativeBalances: allowsNegativeBalances)
        let transfers = calls.filter { $0.function == "transfer" }
        let reads = calls.filter { $0.function == "read" && $0.outcome == .ok }
        let lastEnd = transfers.filter { $0.outcome == .ok }.map(\.completed).max() ?? -1
        var last: [(call: Call, balances: [Int])] = []
        for read in reads {
            guard let balances = bank.balances(read, &result) else { continue }
            if read.invoked > lastEnd { last.append((read, balances)) }
        }
        let isReadable = bank.apply(transfers, &result)
        if isReadable {
            for read in last { bank.checkFinalRead(read.call, read.balances, &result) }
        }
        result.requireAny(transfers.count { $0.outcome == .ok }, "acknowledged transfer")
        result.requireAny(reads.count, "successful read")
        if !reads.isEmpty { result.requireAny(last.count, "read after the last transfer") }
        result.addStatistic("accounts", initial.count)
        result.addStatistic("transfers", transfers.count { $0.outcome == .ok })
        result.addStatistic("failed_transfers", transfers.count { $0.outcome == .fail })
        result.addStatistic("unknown_transfers", transfers.count { $0.outcome == .unknown })
        result.addStatistic("reads", reads.count)
        result.addStatistic("last_reads", last.count)
        result.statistics.append(("unknown_transfers_decided", .string(bank.isExact ? "exactly" : "by bounds")))
        return result
    }

    private struct Bank {
        let names: [String]
        let numbers: [String: Int]
        let total: Int
        let allowsNegativeBalances: Bool
        /// The initial balances with every acknowledged transfer applied.
        var expected: [Int]
        /// The indeterminate transfers in invocation order.
        var open: [(invoked: Int, transfer: Transfer)] = []
        var isExact = true
        /// Cached subset searches, because the final reads usually agree. The key is the balance differences followed
        /// by the number of candidate transfers.
        var decided: [[Int]: TransferSubset.Decision] = [:]

        init(initial: [String: Int], allowsNegativeBalances: Bool) {
            let names = initial.keys.sorted()
            self.names = names
            numbers = Dictionary(uniqueKeysWithValues: names.enumerated().map { ($1, $0) })
            total = initial.values.reduce(0, +)
            expected = names.map { initial[$0] ?? 0 }
            self.allowsNegativeBalances = allowsNegativeBalances
        }

        /// Validates one read.
        /// - Returns: the balances in the order of `names`, or nil if the set of accounts or the total is wrong.
        func balances(_ read: Call, _ result: inout CheckResult) -> [Int]? {
            let members = read.output.objectValue?.members ?? []
            var balances: [Int] = []
            for name in names {
                guard let balance = read.output[name]?.integerValue, (-balanceMax...balanceMax).contains(balance)
                else {
                    result.addViolation("a read has no valid balance for account \(name)", by: [read])
                    return nil
                }
                if balance < 0, !allowsNegativeBalances {
                    result.addViolation("account \(name) has \(balance)", by: [read])
                }
                balances.append(balance)
            }
            if members.count > names.count {
                result.addViolation("a read has accounts that do not exist", by: [read])
                return nil
            }
            let sum = balances.reduce(0, +)
            if sum != total {
                result.addViolation("the balances sum to \(sum), not \(total)", by: [read])
                return nil
            }
            return balances
        }

        /// Applies the acknowledged transfers and collects the indeterminate ones.
        /// - Returns: false if a transfer is malformed, so that the final balances cannot be predicted.
        mutating func apply(_ transfers: [Call], _ result: inout CheckResult) -> Bool {
            for call in transfers where call.outcome != .fail {
                guard let from = call.input["from"]?.stringValue.flatMap({ numbers[$0] }),
                    let to = call.input["to"]?.stringValue.flatMap({ numbers[$0] }),
                    let amount = call.input["amount"]?.integerValue, (1...amountMax).contains(amount)
                else {
                    result.markUnknown("a transfer is malformed, so the final balances are not checked", about: [call])
                    return false
                }
                if call.outcome == .ok {
                    expected[from] -= amount
                    expected[to] += amount
                } else if from != to {
                    open.append((call.invoked, Transfer(from: from, to: to, amount: amount)))
                }
            }
            return true
        }

        mutating func checkFinalRead(_ read: Call, _ balances: [Int], _ result: inout CheckResult) {
            let candidates = open.prefix { $0.invoked < read.completed }.map(\.transfer)
            let changes = zip(balances, expected).map { $0 - $1 }
            let decision = decided[changes + [candidates.count]] ?? TransferSubset.decide(changes, from: candidates)
            decided[changes + [candidates.count]] = decision
            switch decision {
            case .possible: break
            case .impossible:
                let wrong = changes.indices.filter { changes[$0] != 0 }
                    .map { "\(names[$0]) has \(balances[$0]) instead of \(expected[$0])" }
                result.addViolation(
                    "the final balances do not match applying each acknowledged transfer once: "
                        + wrong.joined(separator: ", ")
                        + "; no subset of the \(candidates.count) indeterminate transfers explains the difference",
                    by: [read])
            case .undecided:
                isExact = false
                result.markUnknown(
                    """
                    the final balances are within the bounds of \(candidates.count) indeterminate transfers, but the \
                    checker could not decide whether a subset of them explains the difference exactly
                    """,
                    about: [read])
            }
        }
    }
}
