// The faults of a run, as plain values that are drawn in advance and can be printed or dropped individually.

/// A kind of fault that the simulator injects. The raw values are used on the command line.
public enum FaultKind: String, Sendable, CaseIterable {
    // Processes.
    case kill, powerLoss, crashAll, crashMajority, rollingRestart, pause, slowProcessor
    // Network.
    case isolate, halves, ring, bridge, leaderPlusOne, leaderMinusOne, oneWayIn, oneWayOut, clog, swizzle, loss
    // Disks.
    case diskStall, applyStall, syncError, writeError, powerCutInWrite, diskFull, bitRot, wipe
    // Clocks.
    case wallStep, drift
    // Operator actions.
    case transfer, addMember, removeMember, replaceMember
    /// A node's directory is restored from an earlier copy.
    case restored
    /// A crash within three milliseconds of a protocol event.
    case trigger
}

/// Selects the node that a fault hits. The node is chosen when the fault is injected.
public enum FaultTarget: UInt8, Sendable, CaseIterable {
    case anyone, leader
    /// The follower with the most up-to-date log, which is the likely next leader.
    case nextLeader
    /// The node that most recently granted a vote.
    case lastVoter
    /// The node that most recently sent or stored a snapshot chunk.
    case snapshotParty
}

/// One fault in a plan, with its time, target and duration.
public struct PlannedFault: Sendable, Equatable, CustomStringConvertible {
    /// The fault's index in the plan as originally drawn. It identifies the fault when faults are dropped individually.
    public var number: Int
    public var atNanoseconds: UInt64
    public var kind: FaultKind
    public var target: FaultTarget
    public var durationNanoseconds: UInt64
    /// Seeds the random choices made during injection, so that dropping one fault does not affect the others.
    public var seed: UInt64

    public init(
        number: Int, atNanoseconds: UInt64, kind: FaultKind, target: FaultTarget, durationNanoseconds: UInt64,
        seed: UInt64
    ) {
        self.number = number
        self.atNanoseconds = atNanoseconds
        self.kind = kind
        self.target = target
        self.durationNanoseconds = durationNanoseconds
        self.seed = seed
    }

    public var description: String {
        """
        #\(number) \(atNanoseconds / 1_000_000) ms \(kind.rawValue) \(target) for \(durationNanoseconds / 1_000_000) ms
        """
    }
}
