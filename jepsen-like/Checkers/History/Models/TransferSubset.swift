/// Whether some of a list of transfers, each once, make given changes of balances.
///
/// The search is exact but has a bound on its steps. At the bound it says so instead of guessing; the changes are then
/// at least within what each account could have lost or gained.
struct TransferSubset {
    enum Answer: Hashable, Sendable {
        case possible, impossible
        /// Within the bounds of every account, and not decided.
        case undecided
    }
    private struct Choice {
        var isTaken: Bool
        /// The other way was tried before.
        var isSecond: Bool
    }

    private let transfers: [BankJudge.Transfer]
    /// For the first transfers; the others are open.
    private var choices: [Choice] = []
    /// By account: the change that the open transfers still have to make, and what they could take away or bring.
    private var missing: [Int]
    private var outgoing: [Int]
    private var incoming: [Int]

    /// - Parameters:
    ///   - changes: by account; their sum is zero.
    ///   - transfers: between different accounts.
    static func decide(
        _ changes: [Int], from transfers: [BankJudge.Transfer], stepsMax: Int = 200_000
    ) -> Answer {
        var search = TransferSubset(changes, transfers)
        guard changes.indices.allSatisfy(search.canReach) else { return .impossible }
        return search.run(stepsMax: stepsMax)
    }

    private init(_ changes: [Int], _ transfers: [BankJudge.Transfer]) {
        self.transfers = TransferSubset.ordered(transfers, accounts: changes.count)
        missing = changes
        outgoing = changes.map { _ in 0 }
        incoming = outgoing
        for transfer in transfers {
            outgoing[transfer.from] += transfer.amount
            incoming[transfer.to] += transfer.amount
        }
    }

    /// One account after the other, those with few transfers first: an account is settled as early as possible.
    private static func ordered(_ transfers: [BankJudge.Transfer], accounts: Int) -> [BankJudge.Transfer] {
        var left = transfers.sorted { $0.amount > $1.amount }
        var ordered: [BankJudge.Transfer] = []
        while !left.isEmpty {
            var counts = [Int](repeating: 0, count: accounts)
            for transfer in left {
                counts[transfer.from] += 1
                counts[transfer.to] += 1
            }
            let account = counts.indices.filter { counts[$0] > 0 }.min { counts[$0] < counts[$1] }
            ordered += left.filter { $0.from == account || $0.to == account }
            left.removeAll { $0.from == account || $0.to == account }
        }
        return ordered
    }

    private func canReach(_ account: Int) -> Bool {
        -outgoing[account] <= missing[account] && missing[account] <= incoming[account]
    }

    /// Not recursive: there may be thousands of transfers.
    private mutating func run(stepsMax: Int) -> Answer {
        var steps = 0
        while choices.count < transfers.count {
            // First what brings the payer nearer to where it has to be.
            choose(Choice(isTaken: missing[transfers[choices.count].from] < 0, isSecond: false))
            while let last = choices.indices.last, !canReach(transfers[last].from) || !canReach(transfers[last].to) {
                steps += 1
                if steps > stepsMax { return .undecided }
                while choices.last?.isSecond == true { undo() }
                guard let first = choices.last else { return .impossible }
                undo()
                choose(Choice(isTaken: !first.isTaken, isSecond: true))
            }
        }
        return .possible
    }

    private mutating func choose(_ choice: Choice) {
        move(transfers[choices.count], isTaken: choice.isTaken, sign: 1)
        choices.append(choice)
    }

    private mutating func undo() {
        let choice = choices.removeLast()
        move(transfers[choices.count], isTaken: choice.isTaken, sign: -1)
    }

    private mutating func move(_ transfer: BankJudge.Transfer, isTaken: Bool, sign: Int) {
        outgoing[transfer.from] -= sign * transfer.amount
        incoming[transfer.to] -= sign * transfer.amount
        guard isTaken else { return }
        missing[transfer.from] += sign * transfer.amount
        missing[transfer.to] -= sign * transfer.amount
    }
}
