import Foundation
import Testing

@testable import ClusterTools
@testable import Posix

/// Signal handling in a process that uses the trap more than once.
///
/// Never send a signal that is not trapped, or two signals during one body: either would terminate the test process.
@Suite("Every use of the trap receives signals", .serialized, .timeLimit(.minutes(1)))
struct SignalTrapTests {
    /// Runs a body that is cancelled by a signal that it sends to its own process.
    private func interrupted() async -> (result: Bool, signal: Int32?) {
        await SignalTrap.run {
            // The trap stays installed after its first use, so the signal is either handled or ignored, never fatal.
            kill(getpid(), SIGTERM)
            do {
                try await Task.sleep(for: .seconds(20))
                return false
            } catch {
                return true
            }
        }
    }

    @Test func `the second and third use each receive a signal`() async {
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

    @Test func `a signal between two uses is delivered to the next use`() async {
        _ = await SignalTrap.run { true }
        // The next use starts well within the one second after which the signal would terminate the process.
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
