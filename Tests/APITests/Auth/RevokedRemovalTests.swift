import Testing

@testable import Operations
@testable import TestSupport

/// A key may be revoked between two steps of a removal.
struct RevokedRemovalTests {
    @Test func `the error reports how many memories were already removed`() {
        let refusal = OperationError(.notAdmitted)
        #expect("\(refusal.after(removing: 6).reason)".contains("stopped after 6 memories"))
        #expect("\(refusal.after(removing: 0).reason)" == "\(refusal.reason)")
    }
}
