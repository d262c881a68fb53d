import MnemeStore

/// Generates lease commands, and guards other commands with the leases that they may have acquired.
extension StoreWorkload {
    mutating func leaseCommand() -> Command {
        let (guess, ticket) = (lastLease(), "ticket-\(random.next(below: 3))")
        switch random.next(below: 12) {
        case 0..<5:
            lastAcquisition = sequence
            let action = LeaseCommand.Action.acquire(ttlSeconds: 10, ticket: ticket, waits: random.next(below: 3) == 0)
            return .lease(LeaseCommand(name: guess.name, action))
        case 5:
            return .lease(LeaseCommand(name: guess.name, .leave(ticket: ticket, graceSeconds: UInt32(sequence % 2))))
        case 6: return .lease(LeaseCommand(name: guess.name, .renew(token: guess.token, ttlSeconds: 5)))
        case 7, 8: return .lease(LeaseCommand(name: guess.name, .release(token: guess.token)))
        case 9: return .endLeases(EndLeasesCommand())
        default:
            // An entry's log index is a little above its sequence number.
            let age = UInt64(random.next(below: 20_000))
            let reports = (lastAcquisition..<lastAcquisition + 8).map {
                AgeLeasesCommand.Report(number: $0, version: $0, ageMilliseconds: age)
            }
            return .ageLeases(AgeLeasesCommand(reports: reports))
        }
    }

    /// The lease that the last acquisition got if it succeeded: a token is the time of its grant in microseconds.
    func lastLease() -> LeaseCondition {
        let token = nanoseconds() / 1_000 - Int64(sequence - lastAcquisition) * 1_000_000
        return LeaseCondition(name: "team/a", token: UInt64(token))
    }
}
