import Foundation
import Testing

@testable import ClusterTools
@testable import Posix

/// Signals of a process that traps them more than once.
///
/// Never send a signal that nobody listens for, or two to one body: either would end the test process.
@Suite("Signals are heard in every use of the trap", .serialized, .timeLimit(.minutes(1)))
struct SignalTrapTests {
    /// Cut short by the signal that it sends to its own process.
    private func interrupted() async -> (result: Bool, signal: Int32?) {
        await SignalTrap.run {
            // The trap of the first use lasts, so the signal can only be heard or ignored.
            kill(getpid(), SIGTERM)
            do {
                try await Task.sleep(for: .seconds(20))
                return false
            } catch {
                return true
            }
        }
    }

    @Test func `a second and a third use hear a signal each`() async {
        let calm = await SignalTrap.run { true }
        #expect(calm.result)
        #expect(calm.signal == nil)
        for _ in 0..<2 {
            let (isCancelled, signal) = await interrupted()
            #expect(isCancelled)
            #expect(signal == SIGTERM)
        }
        let (_, signal) = await SignalTrap.run { true }
        #expect(signal == nil, "a signal counts for one use")
    }

    @Test func `a signal between two uses counts for the next`() async {
        _ = await SignalTrap.run { true }
        // The next use comes well within the second after which the process would end.
        kill(getpid(), SIGTERM)
        let (isCancelled, signal) = await SignalTrap.run {
            do {
                try await Task.sleep(for: .seconds(20))
                return false
            } catch {
                return true
            }
        }
        #expect(isCancelled)
        #expect(signal == SIGTERM)
    }
}
