import HistoryCheckers

/// The clients of a run. Each performs one operation at a time, at random intervals that add up to the requested rate.
///
/// Two in ten clients switch between nodes, and the others stay with one node. Clients do not catch up on missed
/// operations, because that would flood a cluster that has just recovered.
struct ClientPool: Sendable {
    let bed: TestBed
    let workload: any Workload
    let options: RunOptions

    func work() async -> [Worker] {
        let meanMilliseconds = 1_000 * workload.operationsPerStep * Double(options.clients) / Double(options.rate)
        return await runConcurrently((0..<options.clients).map(worker)) { worker in
            while !bed.isStoppingClients {
                let next = ContinuousClock.now + worker.rng.exponentialDelay(meanMilliseconds: meanMilliseconds)
                await workload.step(&worker)
                while ContinuousClock.now < next, !bed.isStoppingClients {
                    guard await pause(min(next - .now, .milliseconds(500))) else { return }
                }
            }
        }
    }

    /// Performs the final reads, with one client per node.
    func finish(_ workers: [Worker]) async -> [Worker] {
        let count = options.sabotage == .oneFinalReader ? 1 : bed.database.initialMemberCount
        let readers = (0..<count).map { nodeIndex in
            var worker = workers.first { $0.number == nodeIndex } ?? worker(nodeIndex)
            worker.beginFinalReads(at: nodeIndex)
            return worker
        }
        return await runConcurrently(readers) { await workload.finish(&$0) }
    }

    private func worker(_ number: Int) -> Worker {
        // A cluster with more nodes than clients needs extra worker numbers for its final reads.
        Worker(
            bed: bed, number: number, of: max(options.clients, bed.database.initialMemberCount), roams: number % 10 >= 8
        )
    }

    private func runConcurrently(
        _ workers: [Worker], _ body: @escaping @Sendable (inout Worker) async -> Void
    ) async -> [Worker] {
        await withTaskGroup(of: Worker.self) { group in
            for worker in workers {
                group.addTask {
                    var worker = worker
                    await body(&worker)
                    return worker
                }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
    }
}
