import JSON

/// Judges accounts between which money is moved.
///
/// Functions: `transfer` with `{"from": account, "to": account, "amount": n}`, n above zero, which may fail for lack of
/// money; and `read`, which answers `{account: balance}` for all accounts at one moment.
///
/// There are two rules. Every read has all accounts, the right total, and no balance below zero. A read that began
/// after the last transfer was acknowledged has the first balances, moved once by each acknowledged transfer and by
/// some of the unknown ones. A transfer of unknown outcome is never assumed to be done or not done.
public enum BankJudge {
    struct Transfer: Hashable {
        var from: Int
        var to: Int
        var amount: Int
    }
    private static let amountMax = 1 << 31
    /// Keeps sums of balances from overflowing, whatever a broken node answers.
    private static let balanceMax = 1 << 50

    /// - Parameters:
    ///   - calls: ascending by invocation.
    ///   - initial: what the accounts held before the first call. Their sum is the total.
    public static func judge(
        _ calls: [Call], initial: [String: Int], allowsNegativeBalances: Bool = false
    ) -> Judgement {
        var judgement = Judgement("bank")
        var bank = Bank(initial: initial, allowsNegativeBalances: allowsNegativeBalances)
        let transfers = calls.filter { $0.function == "transfer" }
        let reads = calls.filter { $0.function == "read" && $0.outcome == .ok }
        let lastEnd = transfers.filter { $0.outcome == .ok }.map(\.completed).max() ?? -1
        var last: [(call: Call, balances: [Int])] = []
        for read in reads {
            guard let balances = bank.balances(read, &judgement) else { continue }
            if read.invoked > lastEnd { last.append((read, balances)) }
        }
        let isReadable = bank.take(transfers, &judgement)
        if isReadable {
            for read in last { bank.judgeLast(read.call, read.balances, &judgement) }
        }
        judgement.need(transfers.count { $0.outcome == .ok }, "acknowledged transfer")
        judgement.need(reads.count, "successful read")
        if !reads.isEmpty { judgement.need(last.count, "read after the last transfer") }
        judgement.fact("accounts", initial.count)
        judgement.fact("transfers", transfers.count { $0.outcome == .ok })
        judgement.fact("failed_transfers", transfers.count { $0.outcome == .fail })
        judgement.fact("unknown_transfers", transfers.count { $0.outcome == .unknown })
        judgement.fact("reads", reads.count)
        judgement.fact("last_reads", last.count)
        judgement.facts.append(("unknown_transfers_decided", .string(bank.isExact ? "exactly" : "by bounds")))
        return judgement
    }

    private struct Bank {
        let names: [String]
        let numbers: [String: Int]
        let total: Int
        let allowsNegativeBalances: Bool
        /// The first balances moved by every acknowledged transfer.
        var expected: [Int]
        /// Unknown transfers, ascending by invocation.
        var open: [(invoked: Int, transfer: Transfer)] = []
        var isExact = true
        /// Answers for differences seen before: the last reads mostly agree. The count says which transfers were open.
        var decided: [[Int]: TransferSubset.Answer] = [:]

        init(initial: [String: Int], allowsNegativeBalances: Bool) {
            let names = initial.keys.sorted()
            self.names = names
            numbers = Dictionary(uniqueKeysWithValues: names.enumerated().map { ($1, $0) })
            total = initial.values.reduce(0, +)
            expected = names.map { initial[$0] ?? 0 }
            self.allowsNegativeBalances = allowsNegativeBalances
        }

        /// - Returns: the balances in the order of `names`, when they are all there.
        func balances(_ read: Call, _ judgement: inout Judgement) -> [Int]? {
            let members = read.output.objectValue?.members ?? []
            var balances: [Int] = []
            for name in names {
                guard let balance = read.output[name]?.integerValue, (-balanceMax...balanceMax).contains(balance)
                else {
                    judgement.violated("a read has no usable balance of account \(name)", by: [read])
                    return nil
                }
                if balance < 0, !allowsNegativeBalances {
                    judgement.violated("account \(name) has \(balance)", by: [read])
                }
                balances.append(balance)
            }
            if members.count > names.count {
                judgement.violated("a read has accounts that do not exist", by: [read])
                return nil
            }
            let sum = balances.reduce(0, +)
            if sum != total {
                judgement.violated("the balances make \(sum), not \(total)", by: [read])
                return nil
            }
            return balances
        }

        /// - Returns: false when one cannot be read, so that nobody can say what should be left.
        mutating func take(_ transfers: [Call], _ judgement: inout Judgement) -> Bool {
            for call in transfers where call.outcome != .fail {
                guard let from = call.input["from"]?.stringValue.flatMap({ numbers[$0] }),
                    let to = call.input["to"]?.stringValue.flatMap({ numbers[$0] }),
                    let amount = call.input["amount"]?.integerValue, (1...amountMax).contains(amount)
                else {
                    judgement.doubt("a transfer cannot be understood: the last balances are not judged", about: [call])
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

        mutating func judgeLast(_ read: Call, _ balances: [Int], _ judgement: inout Judgement) {
            let candidates = open.prefix { $0.invoked < read.completed }.map(\.transfer)
            let changes = zip(balances, expected).map { $0 - $1 }
            let answer = decided[changes + [candidates.count]] ?? TransferSubset.decide(changes, from: candidates)
            decided[changes + [candidates.count]] = answer
            switch answer {
            case .possible: break
            case .impossible:
                let wrong = changes.indices.filter { changes[$0] != 0 }
                    .map { "\(names[$0]) has \(balances[$0]) instead of \(expected[$0])" }
                judgement.violated(
                    "the last balances are not those of every acknowledged transfer once: "
                        + wrong.joined(separator: ", ")
                        + "; no choice among \(candidates.count) unknown transfers explains that", by: [read])
            case .undecided:
                isExact = false
                judgement.doubt(
                    "the last balances are within the bounds of \(candidates.count) unknown transfers; whether some of "
                        + "them explain the difference exactly was not decided", about: [read])
            }
        }
    }
}
