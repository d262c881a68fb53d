/// Why a leader gave up or lost its leadership.
public enum StepDownReason: Hashable, Sendable {
    case higherTerm
    case noQuorum
    case slowLog
    case slowApply
    case lowDiskSpace
    case preferredVoter
    case requested
    case stopping
    case removed
}
