/// Decides whether some subset of a list of transfers produces given changes in the balances.
///
/// The search is exact but has a step limit. At the limit it returns `undecided` instead of guessing; the changes are
/// then at least within the amounts that each account could have lost or gained.
struct TransferSubset {
    enum Decision: Hashable, Sendable {
        case possible, impossible
        /// The changes are within every account's bounds, but the search reached its step limit.
        case undecided
    }
    private struct Choice {
        var isTaken: Bool
        /// Whether the opposite choice was already tried.
        var isSecond: Bool
    }

    private let transfers: [BankChecker.Transfer]
    /// The choices made for a prefix of `transfers`. The remaining transfers are undecided.
    private var choices: [Choice] = []
    /// For each account: the change that the undecided transfers must still produce, and the most that they can
    /// withdraw and deposit.
    private var missing: [Int]
    private var outgoing: [Int]
    private var incoming: [Int]

    /// - Parameters:
    ///   - changes: the change in each account's balance. The changes sum to zero.
    ///   - transfers: the candidate transfers, each between two different accounts.
    static func decide(
        _ changes: [Int], from transfers: [BankChecker.Transfer], stepsMax: Int = 200_000
    ) -> Decision {
        var search = TransferSubset(changes, transfers)
        guard changes.indices.allSatisfy(search.canReach) else { return .impossible }
        return search.run(stepsMax: stepsMax)
    }

    private init(_ changes: [Int], _ transfers: [BankChecker.Transfer]) {
        self.transfers = TransferSubset.ordered(transfers, accounts: changes.count)
        missing = changes
        outgoing = changes.map { _ in 0 }
        incoming = outgoing
        for transfer in transfers {
            outgoing[transfer.from] += transfer.amount
            incoming[transfer.to] += transfer.amount
        }
    }

    /// Orders the transfers account by account, starting with the accounts that have the fewest, so that each balance
    /// is fixed as early as possible.
    private static func ordered(_ transfers: [BankChecker.Transfer], accounts: Int) -> [BankChecker.Transfer] {
        var left = transfers.sorted { $0.amount > $1.amount }
        var ordered: [BankChecker.Transfer] = []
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

    /// Runs the backtracking search iteratively, because there may be thousands of transfers.
    private mutating func run(stepsMax: Int) -> Decision {
        var steps = 0
        while choices.count < transfers.count {
            // First try the choice that moves the payer towards its target balance.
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

    private mutating func move(_ transfer: BankChecker.Transfer, isTaken: Bool, sign: Int) {
        outgoing[transfer.from] -= sign * transfer.amount
        incoming[transfer.to] -= sign * transfer.amount
        guard isTaken else { return }
        missing[transfer.from] += sign * transfer.amount
        missing[transfer.to] -= sign * transfer.amount
    }
}
