import HistoryCheckers
import JSON

/// One fault in a history, from its injection until it was healed.
struct FaultSpan: Sendable {
    /// The name of the fault, such as `partition`, `kill` or `pause`.
    let kind: String
    /// The targeted nodes, or empty if the nemesis recorded none.
    let nodes: [String]
    /// Further details, such as the shape of a partition. May be empty.
    let detail: String
    let beganNanoseconds: Int64
    /// Nil if the fault was never healed and lasted until the end of the run. Equal to the start for an instantaneous
    /// fault, such as a damaged file.
    private(set) var endedNanoseconds: Int64?
    /// The evidence that the fault took effect and ended.
    private(set) var evidence: [String]

    /// Whether the fault was active at any point of this period.
    func overlaps(_ nanoseconds: ClosedRange<Int64>) -> Bool {
        beganNanoseconds <= nanoseconds.upperBound && nanoseconds.lowerBound <= endedNanoseconds ?? .max
    }

    /// Extracts the faults from a history, ordered by start time.
    static func spans(of events: [Event]) -> [FaultSpan] {
        var spans: [FaultSpan] = []
        for event in events where event.process == Event.nemesis {
            guard let fault = FaultEvent(event) else { continue }
            if fault.phase != .start, let open = spans.activeSpan(endedBy: fault) {
                spans[open].endedNanoseconds = event.nanoseconds
                spans[open].evidence += fault.evidence
            } else if fault.phase != .stop {
                spans.append(
                    FaultSpan(
                        kind: fault.kind, nodes: fault.nodes, detail: fault.detail,
                        beganNanoseconds: min(
                            event.nanoseconds, event.value["began"]?.integerValue.map(Int64.init) ?? .max),
                        endedNanoseconds: fault.phase == .done ? event.nanoseconds : nil, evidence: fault.evidence))
            }
        }
        return spans
    }
}

extension [FaultSpan] {
    /// Returns the index of the active fault that this event ends: one with the same targets, or else the oldest of its
    /// kind.
    fileprivate func activeSpan(endedBy fault: FaultEvent) -> Int? {
        let lasting = indices.filter { self[$0].kind == fault.kind && self[$0].endedNanoseconds == nil }
        let nodes = Set(fault.nodes)
        return lasting.first { Set(self[$0].nodes) == nodes }
            ?? lasting.first { nodes.isSuperset(of: self[$0].nodes) } ?? lasting.first
    }
}

/// A nemesis event that starts or ends a fault.
private struct FaultEvent {
    enum Phase: String {
        case start, stop, done
    }
    let kind: String
    let phase: Phase
    let nodes: [String]
    let detail: String
    let evidence: [String]

    /// Returns nil for nemesis events that are not faults, such as status observations and the marker of the final
    /// reads.
    init?(_ event: Event) {
        guard let kind = event.value["kind"]?.stringValue else { return nil }
        self.kind = kind
        phase = event.value["phase"]?.stringValue.flatMap(Phase.init) ?? .done
        nodes = event.value["nodes"].map(FaultEvent.names) ?? []
        detail = event.value["detail"].map(FaultEvent.texts)?.joined(separator: ", ") ?? ""
        evidence = event.value["evidence"].map(FaultEvent.texts) ?? []
    }

    /// Flattens the node names, because the two sides of a partition may be recorded as nested lists.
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
