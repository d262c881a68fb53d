import Foundation
import JSON
import Randomness
import ShimState

/// Pauses single threads of every node, one after another, to expose races between apply, checkpoints and readers.
///
/// It prefers a thread that has just started, as that of a background checkpoint has, and then one that is at work.
struct ThreadPauseNemesis: Nemesis {
    let name = "pause-thread"
    let summary = "single threads are paused for up to 100 ms, while the rest of their node goes on"
    let holdMilliseconds = 4_000...6_000

    private struct Tally {
        var pauses = 0
        var newThreads = 0
    }

    func skipReason(in bed: TestBed) async -> String? {
        let processes = bed.database.nodes.compactMap(\.processID)
        guard let thread = processes.flatMap(Self.threads).first, thread_pause(thread, 0) == EPERM else { return nil }
        return "needs ptrace, which this system does not permit"
    }

    func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let nodes = Targets.running(bed)
        let tasks = nodes.compactMap { bed.database.nodes[$0].processID }.map { process in
            Task { [seed = rng.next()] in await Self.pauseThreads(of: process, seed: seed) }
        }
        return InjectedFault(nodes: nodes) {
            var total = Tally()
            for task in tasks {
                task.cancel()
                total.pauses += await task.value.pauses
                total.newThreads += await task.value.newThreads
            }
            guard total.pauses > 0 else { return nil }
            return ["pauses": .count(total.pauses), "new_threads": .count(total.newThreads)]
        }
    }

    /// Runs until the task is cancelled.
    private static func pauseThreads(of process: pid_t, seed: UInt64) async -> Tally {
        var rng = SplitMix64(seed: seed, stream: "threads")
        var known = Set(threads(of: process))
        var tally = Tally()
        while await pause(.milliseconds(20)) {
            let threads = threads(of: process).shuffled(using: &rng)
            let new = threads.first { !known.contains($0) }
            known = Set(threads)
            guard let thread = new ?? threads.first(where: isAtWork) else { continue }
            let milliseconds = Int32.random(in: 1...100, using: &rng)
            let code = await withCheckedContinuation { continuation in
                Thread.detachNewThread { continuation.resume(returning: thread_pause(thread, milliseconds)) }
            }
            guard code == 0 else { continue }
            tally.pauses += 1
            if new != nil { tally.newThreads += 1 }
        }
        return tally
    }

    /// Returns all threads but the main one.
    private static func threads(of process: pid_t) -> [pid_t] {
        // A process that has ended has none.
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc/\(process)/task")) ?? []
        return names.compactMap { pid_t($0) }.filter { $0 != process }
    }

    /// Whether the thread is runnable, or waits for the disk.
    private static func isAtWork(_ thread: pid_t) -> Bool { ["R", "D"].contains(NodeProcess.systemState(of: thread)) }
}
