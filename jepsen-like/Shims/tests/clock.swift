// Swift's timers under the clock shim: the wall clock is off as set, and every wait takes as long as it was to take.
//
//     clock WALL_OFFSET_SECONDS TRUE_SECONDS_SINCE_1970
//
// Waits must be measured with a clock that the shim does not change.

import Dispatch
import Foundation

let arguments = CommandLine.arguments.dropFirst().compactMap(Double.init)
guard arguments.count == 2 else {
    print("usage: clock WALL_OFFSET_SECONDS TRUE_SECONDS_SINCE_1970")
    exit(2)
}

func check(_ isRight: Bool, _ what: String) {
    print(isRight ? "ok    " : "FAILED", "Swift: \(what)")
    if !isRight { exit(1) }
}

func trueSeconds() -> Double {
    var time = timespec()
    clock_gettime(CLOCK_MONOTONIC_RAW, &time)
    return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
}

/// - Parameter wait: lasts a fifth of a second by the program's own clock.
func measure(_ name: String, _ wait: () async -> Void) async {
    let began = trueSeconds()
    await wait()
    let seconds = trueSeconds() - began
    check(seconds > 0.19 && seconds < 5, "\(name) took \(Int(seconds * 1000)) ms")
}

let offset = Date().timeIntervalSince1970 - arguments[1]
check(abs(offset - arguments[0]) < 10, "the date is off by \(Int(offset.rounded())) s")

await measure("Task.sleep") {
    do { try await Task.sleep(for: .milliseconds(200)) } catch { check(false, "the sleep was cancelled") }
}
await measure("Task.sleep on the suspending clock") {
    do { try await Task.sleep(for: .milliseconds(200), clock: .suspending) } catch { check(false, "cancelled") }
}
await measure("asyncAfter") {
    await withCheckedContinuation { done in
        DispatchQueue.global().asyncAfter(deadline: .now() + 0.2) { done.resume() }
    }
}
await measure("asyncAfter by the wall clock") {
    await withCheckedContinuation { done in
        DispatchQueue.global().asyncAfter(wallDeadline: .now() + 0.2) { done.resume() }
    }
}
await measure("a semaphore") {
    let result = await withCheckedContinuation { done in
        Thread.detachNewThread { done.resume(returning: DispatchSemaphore(value: 0).wait(timeout: .now() + 0.2)) }
    }
    check(result == .timedOut, "the semaphore timed out")
}
