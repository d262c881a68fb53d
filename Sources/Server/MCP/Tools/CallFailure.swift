import APICodec
import Operations

/// The failure of an MCP call, with a message that a language model can act on.
public struct CallFailure: Error, Sendable, CustomStringConvertible {
    public var description: String
    var outcome = MCPHeaders.Outcome.answered
    /// The error, if the call may have to run again or on another shard.
    var routing: OperationError?

    /// `mneme mcp` recognizes this failure by its text, which is all that a tool result carries.
    public static let memoryNotFound = CallFailure("memory not found")

    public init(_ description: String, outcome: MCPHeaders.Outcome = .answered) {
        self.description = description
        self.outcome = outcome
    }

    init(_ error: any Error) {
        switch (error as? OperationError)?.reason {
        case nil, .cluster, .recordConflict: self = error as? CallFailure ?? CallFailure("internal server error")
        case .notFound where (error as? OperationError)?.cause == .memoryNotFound: self = .memoryNotFound
        case .invalid(let text), .unprocessable(let text), .tooLarge(let text), .notFound(let text), .denied(let text),
            .conflict(let text), .gone(let text), .noEmbedder(let text), .failed(let text):
            self.init(text)
        case .notAdmitted: self.init(OperationError.unauthenticatedMessage)
        case .limited(let text, _): self.init(text)
        case .versionConflict(let current, let expected):
            self.init(
                """
                version differs: expected \(expected), the memory has \(current.version); read it again with \
                memory_get, then reapply the change
                """
            )
        case .quorumNotMet(let quorum, _):
            self.init(
                """
                quorum_not_met: the write is committed here, so do not repeat it; \(quorum.got) of \(quorum.needed) \
                stores have it, and it will be pushed to the others as soon as they respond
                """
            )
        case .severalShards(let shards): self.init(OperationError.text(severalShards: shards, offersHeader: false))
        case .elsewhere, .moving:
            self.init(OperationError.movingText, outcome: .unavailable)
        case .service(let error): self.init(service: error)
        }
        if let error = error as? OperationError, error.needsRouting || error.mayBeRetry { routing = error }
    }

    private init(service error: ServiceError) {
        switch error {
        case .unavailable(let reason), .overloaded(let reason): self.init(reason, outcome: .unavailable)
        case .tooStale:
            self.init(
                "this node's data may be too far out of date for this read; retry, or use another node",
                outcome: .unavailable)
        case .outcomeUnknown(let reason):
            self.init("outcome unknown: \(reason). The write may have taken effect.", outcome: .unknown)
        case .tooLarge(let bytes, let bytesMax): self.init("the write has \(bytes) bytes, the limit is \(bytesMax)")
        case .invalid(let reason): self.init(reason)
        case .storage: self.init("internal server error", outcome: .unavailable)
        }
    }
}
