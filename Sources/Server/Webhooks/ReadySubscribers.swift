/// The subscriptions that have an event to send, in the order in which they get a slot.
///
/// The agent with the fewest deliveries in flight goes first, so that an agent with many subscriptions cannot delay the
/// others. Finding the next subscription examines only the agents with deliveries in flight, and one more.
struct ReadySubscribers: Sendable {
    /// A subscription's place. The one that was served least recently is the smallest.
    struct Ticket: Comparable, Sendable {
        var lastTurn: UInt64
        var deliveryNumber: Int64
        var subscriptionNumber: Int64
        var id: String
        var agent: String

        static func < (left: Ticket, right: Ticket) -> Bool {
            (left.lastTurn, left.deliveryNumber, left.subscriptionNumber, left.id)
                < (right.lastTurn, right.deliveryNumber, right.subscriptionNumber, right.id)
        }
    }

    /// Each agent's tickets, and the smallest ticket of each agent. Both are in descending order.
    private var ticketsByAgent: [String: [Ticket]] = [:]
    private var heads: [Ticket] = []

    /// Inserting many tickets is cheapest in descending order.
    mutating func insert(_ ticket: Ticket) {
        update(ticket.agent) { $0.insert(ticket, at: $0.descendingPosition(of: ticket)) }
    }

    /// Returns the next ticket, and the number of deliveries that its agent has in flight.
    func first(inFlight: [String: Int]) -> (inFlight: Int, ticket: Ticket)? {
        var best: (inFlight: Int, ticket: Ticket)?
        for ticket in heads.reversed() {
            let count = inFlight[ticket.agent] ?? 0
            if count < best?.inFlight ?? .max { best = (count, ticket) }
            if count == 0 { break }
        }
        return best
    }

    mutating func removeFirst(of agent: String) { update(agent) { $0.removeLast() } }

    private mutating func update(_ agent: String, _ change: (inout [Ticket]) -> Void) {
        var tickets = ticketsByAgent.removeValue(forKey: agent) ?? []
        if let head = tickets.last { heads.remove(at: heads.descendingPosition(of: head)) }
        change(&tickets)
        guard let head = tickets.last else { return }
        heads.insert(head, at: heads.descendingPosition(of: head))
        ticketsByAgent[agent] = tickets
    }
}

extension Array where Element: Comparable {
    /// Returns the index of the first element that is at most `element`, in an array that is in descending order.
    func descendingPosition(of element: Element) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if self[middle] > element { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
