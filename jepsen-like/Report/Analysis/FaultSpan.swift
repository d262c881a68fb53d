import HistoryCheckers
/// A fault from its beginning to its end.
///
/// A fault that the injector never undid has no end.
import JSON

struct FaultSpan: Sendable {
    /// `partition`, `kill`, `pause` …
    let kind: String
    /// The nodes it was aimed at; empty when the injector names none.
    let nodes: [String]
    /// How exactly, such as the shape of a partition; empty when there is nothing to say.
    let detail: String
    let beganNanoseconds: Int64
    /// nil while it lasts: until the end of the run, when nobody undid it. The same as the beginning for something that
    /// has no duration, such as a damaged file.
    private(set) var endedNanoseconds: Int64?
    /// What showed that it took effect, and that it ended.
    private(set) var evidence: [String]

    /// Ascending by beginning.
    static func spans(of events: [Event]) -> [FaultSpan] {
        var spans: [FaultSpan] = []
        for event in events where event.process == Event.nemesis {
            guard let fault = FaultEvent(event) else { continue }
            if fault.phase != .start, let open = spans.lastingSpan(endedBy: fault) {
                spans[open].endedNanoseconds = event.nanoseconds
                spans[open].evidence += fault.evidence
            } else if fault.phase != .stop {
                spans.append(
                    FaultSpan(
                        kind: fault.kind, nodes: fault.nodes, detail: fault.detail, beganNanoseconds: event.nanoseconds,
                        endedNanoseconds: fault.phase == .done ? event.nanoseconds : nil, evidence: fault.evidence))
            }
        }
        return spans
    }
}

extension [FaultSpan] {
    /// Where the fault is that this event ends: one aimed at the same nodes, else the oldest of its kind that still
    /// lasts.
    fileprivate func lastingSpan(endedBy fault: FaultEvent) -> Int? {
        let lasting = indices.filter { self[$0].kind == fault.kind && self[$0].endedNanoseconds == nil }
        let nodes = Set(fault.nodes)
        return lasting.first { Set(self[$0].nodes) == nodes }
            ?? lasting.first { nodes.isSuperset(of: self[$0].nodes) } ?? lasting.first
    }
}

/// One event of the fault injector that begins or ends a fault.
private struct FaultEvent {
    enum Phase: String {
        case start, stop, done
    }
    let kind: String
    let phase: Phase
    let nodes: [String]
    let detail: String
    let evidence: [String]

    /// nil for what the injector only saw, or did to the run as a whole.
    init?(_ event: Event) {
        guard let kind = event.value["kind"]?.stringValue else { return nil }
        self.kind = kind
        phase = event.value["phase"]?.stringValue.flatMap(Phase.init) ?? .done
        nodes = event.value["nodes"].map(FaultEvent.names) ?? []
        detail = event.value["detail"].map(FaultEvent.texts)?.joined(separator: ", ") ?? ""
        evidence = event.value["evidence"].map(FaultEvent.texts) ?? []
    }

    /// The two sides of a partition may come as lists in a list.
    private static func names(_ value: JSONValue) -> [String] {
        switch value {
        case .string(let name): [name]
        case .array(let elements): elements.flatMap(names)
        default: []
        }
    }

    private static func texts(_ value: JSONValue) -> [String] {
        switch value {
        case .null, .string(""): []
        case .array(let elements): elements.flatMap(texts)
        default: [Format.value(value)]
        }
    }
}
