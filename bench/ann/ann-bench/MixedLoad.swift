import Dispatch
import VectorIndex

/// Measures how much writes slow down searches: it searches first alone, and then while two other threads append and
/// link vectors.
///
///     mixed ALONE-P50 ALONE-P99 MIXED-P50 MIXED-P99 COUNT      (microseconds)
///
/// The threads have finished when `run` returns. Appends are rate-limited, because otherwise this would only measure an
/// overloaded machine.
struct MixedLoad {
    /// Ten vectors per millisecond, which is faster than any embedder produces them.
    private static let appendsPerTick = 10
    private static let aloneCount = 20_000

    let index: VectorIndex
    let extra: [[Float]]
    let queries: [[Float]]

    func run() throws -> String {
        let alone = try latencies { $0 < Self.aloneCount }
        let done = DispatchGroup()
        let arrived = DispatchSemaphore(value: 0)
        append(signalling: arrived, done)
        link(awaiting: arrived, done)
        let mixed = try latencies { _ in done.wait(timeout: .now()) == .timedOut }
        func microseconds(_ spent: [Double], _ share: Double) -> Int {
            Int(spent[Int(Double(spent.count - 1) * share)] * 1e6)
        }
        let figures = [alone, mixed].flatMap { [microseconds($0, 0.5), microseconds($0, 0.99)] }.map(String.init)
        return "mixed \(figures.joined(separator: " ")) \(extra.count)"
    }

    /// Appends a few vectors on each tick of a 1 ms timer.
    private func append(signalling arrived: DispatchSemaphore, _ done: DispatchGroup) {
        let index = index
        let extra = extra
        let first = index.slotCount
        let timer = DispatchSource.makeTimerSource(queue: DispatchQueue(label: "append"))
        done.enter()
        timer.setEventHandler {
            let row = index.slotCount - first
            let next = min(extra.count, row + Self.appendsPerTick)
            for row in row..<next { Self.orStop { try index.append(key: Int64(first + row), vector: extra[row]) } }
            arrived.signal()
            if next == extra.count { timer.cancel() }
        }
        timer.setCancelHandler { done.leave() }
        timer.schedule(deadline: .now(), repeating: .milliseconds(1))
        timer.resume()
    }

    private func link(awaiting arrived: DispatchSemaphore, _ done: DispatchGroup) {
        let index = index
        let total = index.slotCount + extra.count
        DispatchQueue(label: "link").async(group: done) {
            while index.slotCount < total || index.unlinkedCount > 0 {
                arrived.wait()
                Self.orStop { while try index.linkNext(16) > 0 {} }
            }
        }
    }

    private static func orStop(_ work: () throws -> Void) {
        do { try work() } catch { fatalError("the background load failed unexpectedly: \(error)") }
    }

    /// Searches until `shouldContinue` returns false, and returns the latencies in ascending order.
    private func latencies(while shouldContinue: (Int) -> Bool) throws -> [Double] {
        var spent: [Double] = []
        repeat {
            let query = queries[spent.count % queries.count]
            spent.append(try seconds { _ = try index.search(query, count: 10, breadth: 64) })
        } while shouldContinue(spent.count)
        return spent.sorted()
    }
}
