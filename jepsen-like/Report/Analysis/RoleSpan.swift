import HistoryCheckers
import JSON

/// A period in which a node reported one Raft role and term.
///
/// A node is no longer shown as the current leader once a later term has a leader.
struct RoleSpan: Sendable {
    /// The role shown for a leader of an earlier term, which is either cut off and unaware of it or has not been heard
    /// from since.
    static let formerLeader = "former leader"

    let node: String
    /// The role that the node reported, such as `leader`, `follower` or `candidate`.
    let role: String
    let term: Int?
    let beganNanoseconds: Int64
    var endedNanoseconds: Int64

    /// Extracts the spans from a history, ordered by node and then by time.
    static func spans(of events: [Event], endingAt endNanoseconds: Int64) -> [RoleSpan] {
        var observer = RoleObserver()
        for event in events where event.process == Event.nemesis { observer.observe(event) }
        return observer.spans(endingAt: endNanoseconds)
    }
}

private struct RoleObserver {
    private var finished: [RoleSpan] = []
    private var current: [String: RoleSpan] = [:]
    private var leaderTermMax = Int.min

    mutating func observe(_ event: Event) {
        guard let node = event.value["node"]?.stringValue else { return }
        let term = event.value["term"]?.integerValue
        switch event.function {
        case "leader":
            record(node, role: "leader", term: term, at: event.nanoseconds)
            // If another node reported this leader, that node is its follower.
            if let observer = event.node, observer != node {
                record(observer, role: "follower", term: term, at: event.nanoseconds)
            }
        case "status":
            record(node, role: event.value["role"]?.stringValue ?? "unknown", term: term, at: event.nanoseconds)
        default: return
        }
    }

    private mutating func record(_ node: String, role: String, term: Int?, at nanoseconds: Int64) {
        var role = role
        if role == "leader", let term {
            if term < leaderTermMax { role = RoleSpan.formerLeader }
            if term > leaderTermMax {
                leaderTermMax = term
                for span in current.values where span.role == "leader" && span.node != node {
                    begin(span.node, role: RoleSpan.formerLeader, term: span.term, at: nanoseconds)
                }
            }
        }
        begin(node, role: role, term: term, at: nanoseconds)
    }

    private mutating func begin(_ node: String, role: String, term: Int?, at nanoseconds: Int64) {
        if var span = current[node] {
            if span.role == role && span.term == term { return }
            span.endedNanoseconds = nanoseconds
            finished.append(span)
        }
        current[node] = RoleSpan(
            node: node, role: role, term: term, beganNanoseconds: nanoseconds, endedNanoseconds: nanoseconds)
    }

    func spans(endingAt endNanoseconds: Int64) -> [RoleSpan] {
        let lasting = current.values.map { span in
            var span = span
            span.endedNanoseconds = max(endNanoseconds, span.beganNanoseconds)
            return span
        }
        return (finished + lasting).sorted { ($0.node, $0.beganNanoseconds) < ($1.node, $1.beganNanoseconds) }
    }
}
