import HistoryCheckers

/// All clients of a run: they come at random moments, at the rate that was asked for, and each does one thing at a
/// time.
///
/// Two in ten go from node to node; the others stay with one. They do not make up for lost time, or a cluster that was
/// down would be hit by everything at once.
struct ClientCrew: Sendable {
    let bed: TestBed
    let workload: any Workload
    let options: RunOptions

    func work() async -> [Worker] {
        let meanMilliseconds = 1_000 * Double(options.clients) / Double(options.rate)
        return await together((0..<options.clients).map(worker)) { worker in
            while !bed.isCalm {
                let begun = ContinuousClock.now
                await workload.step(&worker)
                let spent = ContinuousClock.now - begun
                let wait = worker.dice.wait(meanMilliseconds: meanMilliseconds) - spent
                if wait > .zero, await !pause(wait) { return }
            }
        }
    }

    /// The last reads: one client beside each node.
    func finish(_ workers: [Worker]) async -> [Worker] {
        let count = options.sabotage == .oneFinalReader ? 1 : bed.database.founderCount
        let readers = (0..<count).map { place in
            var worker = workers.first { $0.number == place } ?? worker(place)
            worker.settle(at: place)
            return worker
        }
        return await together(readers) { await workload.finish(&$0) }
    }

    private func worker(_ number: Int) -> Worker {
        // Numbers beyond the clients are for the last readers of large clusters.
        Worker(bed: bed, number: number, of: max(options.clients, bed.database.founderCount), roams: number % 10 >= 8)
    }

    private func together(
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
