import Raft

/// The classification of a run's result. The raw value is the process exit code.
public enum RunClass: Int32, Sendable, Comparable {
    case clean = 0
    /// The injected faults destroyed so many replicas that recovery was impossible. This is not a failure.
    case unrecoverable = 3
    /// The process aborted because an assertion failed.
    case crash = 127
    /// No safety violation was found, but the cluster made no progress although it could have.
    case liveness = 128
    /// A safety violation: data was lost, duplicated, stale or inconsistent.
    case correctness = 129

    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    public var name: String { "\(self)" }
}

/// The result and statistics of one run.
public struct RunOutcome: Sendable {
    public var seed: UInt64
    public var profile: Profile
    public var runClass: RunClass = .clean
    public var findings: [String] = []
    public var eventHash: UInt64 = 0
    public var events = 0
    public var virtualNanoseconds: UInt64 = 0
    /// The virtual time at which the safety phase ended.
    public var safetyEndNanoseconds: UInt64 = 0
    public var answered = 0
    public var leaders = 0
    public var messages = 0
    public var triggeredCrashes = 0
    /// The number of checks that the checkers could not decide within their search limits.
    public var undecided = 0
    public var counters = Counters()

    public init(seed: UInt64, profile: Profile) {
        self.seed = seed
        self.profile = profile
    }
}

/// Counts how often each kind of fault was injected and each probe was hit.
public struct Counters: Sendable {
    public var faults = [Int](repeating: 0, count: FaultKind.allCases.count)
    public var probes = [Int](repeating: 0, count: Probe.allCases.count)

    public init() {}

    mutating func count(_ kind: FaultKind) {
        guard let index = FaultKind.allCases.firstIndex(of: kind) else { return }
        faults[index] += 1
    }
    public mutating func count(_ probe: Probe) { probes[Int(probe.rawValue)] += 1 }

    public mutating func add(_ other: Counters) {
        for index in faults.indices { faults[index] += other.faults[index] }
        for index in probes.indices { probes[index] += other.probes[index] }
    }
}
