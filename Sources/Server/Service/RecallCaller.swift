import MnemeStore

/// The caller of a recall. Repeated recalls can promote a memory to the long tier, and the state machine uses the
/// caller's permissions to decide whether this one may.
public struct RecallCaller: Hashable, Sendable {
    /// How far ahead a recall sets the expiry of a short-tier and a mid-tier memory. The values are those of v0.6.3.
    private static let shortStepSeconds: Int64 = 3_600
    private static let midStepSeconds: Int64 = 86_400
    public static let lostExtensionWarning = "touches were dropped, so recalled memories may keep their earlier expiry"

    private let agentID: String?
    private let credential: Credential?

    public init(agentID: String? = nil, credential: Credential? = nil) {
        self.agentID = agentID
        self.credential = credential
    }

    /// Whether a touch at this time may set a later expiry for one of the memories.
    public static func extendsTTL(ofAny memories: [Memory], atNanoseconds now: Int64) -> Bool {
        memories.contains { memory in
            guard let expiry = memory.expiresAt, memory.tier != .long else { return false }
            let step = memory.tier == .short ? shortStepSeconds : midStepSeconds
            return Timestamp.parse(expiry) ?? .min < Timestamp.adding(seconds: step, to: now)
        }
    }

    /// Builds the command that records one access to each memory on behalf of this caller.
    public func touch(_ ids: [String], atNanoseconds now: Int64) -> CommandEnvelope {
        let command = TouchCommand(
            ids: ids, at: Timestamp.text(nanoseconds: now), atNanoseconds: now,
            shortStepSeconds: Self.shortStepSeconds, midStepSeconds: Self.midStepSeconds)
        var envelope = CommandEnvelope(timeNanoseconds: now, command: .touch(command), caller: agentID)
        envelope.credential = credential
        return envelope
    }
}
