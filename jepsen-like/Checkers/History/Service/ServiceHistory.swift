import JSON

/// What a patient client got from each node, beside what the nodes reported about their health. Times are in seconds.
public struct ServiceHistory: Sendable {
    /// The functions of the nemesis events that hold these observations.
    public static let functions: Set<String> = ["probe", "health"]

    /// One write through a node, which was given as long as the node allows.
    public struct Probe: Sendable {
        public var node: String
        public var time: ClosedRange<Double>
        public var isServed: Bool
    }

    /// One response to a request for a node's status.
    public struct Report: Sendable {
        public var node: String
        public var time: Double
        public var state: String
        public var isReady: Bool
        var term: Int
        var position: Int
    }

    /// A fault during which a connected majority completes its disk writes.
    struct Fault: Sendable {
        var kind: String
        var time: ClosedRange<Double>
        /// The nodes that must serve clients.
        var serving: [String]
        /// What the nemesis itself saw go wrong.
        var failures: [String]
        var position: Int
    }

    public private(set) var probes: [Probe] = []
    public private(set) var reports: [Report] = []
    private(set) var faults: [Fault] = []
    /// When a fault began so soon after the last one that the probes may have missed a recovery between them.
    private(set) var immediateStarts: [Double] = []
    private static let visibleRecoverySeconds = 1.0

    public var nodes: [String] { Set(probes.map(\.node)).sorted() }

    /// Returns nil if the history has no probes.
    public init?(_ events: [Event]) {
        var faultStart = 0.0
        var faultEnd = -Double.infinity
        for (position, event) in events.enumerated() where event.process == Event.nemesis {
            let value = event.value
            let now = Double(event.nanoseconds) / 1e9
            let node = value["node"]?.stringValue ?? ""
            if event.function == "probe" {
                let began = Double(value["began"]?.integerValue ?? 0) / 1e9
                probes.append(Probe(node: node, time: min(began, now)...now, isServed: value["served"] == true))
            } else if event.function == "health" {
                reports.append(
                    Report(
                        node: node, time: now, state: value["state"]?.stringValue ?? "",
                        isReady: value["ready"] == true,
                        term: value["term"]?.integerValue ?? 0, position: position))
            } else if value["phase"] == "start" {
                faultStart = now
                if now - faultEnd < Self.visibleRecoverySeconds { immediateStarts.append(now) }
            } else if value["phase"] == "stop" {
                faultEnd = now
                guard let serving = value["detail"]?["serving"] else { continue }
                faults.append(
                    Fault(
                        kind: value["kind"]?.stringValue ?? "", time: min(faultStart, now)...now,
                        serving: Self.texts(serving), failures: Self.texts(value["evidence"]?["failures"]),
                        position: position))
            }
        }
        if probes.isEmpty { return nil }
    }

    private static func texts(_ list: JSONValue?) -> [String] { (list?.arrayValue ?? []).compactMap(\.stringValue) }

    /// Returns when the node acknowledged writes within `time`, in order.
    func successes(of node: String, in time: ClosedRange<Double>) -> [Double] {
        probes.filter { $0.node == node && $0.isServed && time.contains($0.time.upperBound) }.map(\.time.upperBound)
    }
}
