import MnemeStore
import Raft
import RaftAdapter
import Simulator
import StoreSimulation
import Testing

/// Fifty thousand commands of every type produce the same store, regardless of batching, restarts and snapshots.
@Suite struct TableDeterminismTests {
    private static let count = 50_000

    /// Returns a log whose third entry raises the feature level. The entries before it use only level 0 commands.
    /// In its last two thirds, the store is the root of a fleet.
    private static func log(seed: UInt64) -> [CommittedCommand] {
        var workload = StoreWorkload(seed: seed)
        workload.idCount = 40
        workload.contentWordsMax = 20
        var entries: [CommittedCommand] = []
        for index in 1...UInt64(count) {
            let position = LogPosition(index: LogIndex(index), term: Term(1))
            workload.includesFleet = index > count / 3
            if index == 3 {
                let configuration = Configuration(voters: [NodeID(1)]).refining(
                    incarnations: [], featureLevel: FeatureLevel.max)
                entries.append(
                    CommittedCommand(position: position, kind: .configuration, command: configuration.encode()))
                workload.includesTables = true
            } else {
                entries.append(CommittedCommand(position: position, kind: .command, command: workload.nextBytes()))
            }
        }
        return entries
    }

    private static func machine(_ disk: MemoryDisk = MemoryDisk()) throws -> (MemoryStoreHost, MemoryMachine) {
        let home = MemoryStoreHost(disk: disk, seed: 1)
        return (home, try home.openStore())
    }

    /// Transfers a snapshot chunk by chunk, as between nodes.
    private static func send(_ source: MemoryMachine, to target: MemoryMachine) throws {
        let file = try source.prepareSnapshot()().get()
        let content = IncomingSnapshot(
            position: file.position, totalBytes: file.sizeBytes, digest: file.digest, format: file.format)
        var offset = try target.beginIncoming(identifier: 9, content: content)
        while offset < file.sizeBytes {
            let chunk = try source.readSnapshot(
                file, atBytes: offset, count: Int(min(256 << 10, file.sizeBytes - offset)))
            try target.writeIncoming(identifier: 9, atBytes: offset, bytes: chunk)
            offset += UInt64(chunk.count)
        }
        try target.installIncoming(
            identifier: 9, totalBytes: file.sizeBytes, digest: file.digest, position: file.position)
        source.discardSnapshot(file)
    }

    @Test func `different batches, a restart and a snapshot all give equal digests and rows`() throws {
        let log = Self.log(seed: 20_261)
        let kinds = Set(
            try log.filter { $0.kind == .command }.map { entry in
                let command = try CommandCodec.decode(entry.command).command
                let text =
                    switch command {
                    case .model(let inner): "\(inner)"
                    case .fleet(let inner): "\(inner)"
                    default: "\(command)"
                    }
                return String(text.prefix { $0 != "(" })
            })
        #expect(kinds.count == 67, "the log holds \(kinds.sorted())")

        let (_, reference) = try Self.machine()
        var (outcomes, refusals) = (Set<String>(), Set<Refusal>())
        var next = 0
        var random = SplitMix64(seed: 7)
        let middle = log.count / 2
        let late = try Self.machine().1
        while next < log.count {
            let end = min(log.count, next < middle ? min(middle, next + 200) : next + 200)
            for bytes in try reference.apply(Array(log[next..<end])) {
                let outcome = try OutcomeCodec.decode(bytes)
                outcomes.insert(String("\(outcome)".prefix { $0 != "(" }))
                if case .refused(let refusal, _) = outcome { refusals.insert(refusal) }
            }
            next = end
            // The third store is initialized from a snapshot of the first.
            if next == middle { try Self.send(reference, to: late) }
        }
        #expect(outcomes.count >= 20, "outcomes met: \(outcomes.sorted())")
        #expect(refusals.isSuperset(of: [.frozen, .elsewhere]))

        let disk = MemoryDisk()
        var (home, other) = try Self.machine(disk)
        next = 0
        while next < log.count {
            let end = min(log.count, next + 1 + random.next(below: 150))
            _ = try other.apply(Array(log[next..<end]))
            next = end
            if next > middle, next < middle + 150 {
                // A restart loses nothing that a checkpoint covers.
                _ = try other.checkpoint()
                disk.processKill()
                home = MemoryStoreHost(disk: disk, seed: 2)
                other = try home.openStore()
            }
        }
        for start in stride(from: middle, to: log.count, by: 333) {
            _ = try late.apply(Array(log[start..<min(log.count, start + 333)]))
        }
        let expected = try reference.store.contentDigest()
        for (name, machine) in [("other batches", other), ("snapshot", late)] {
            #expect(machine.appliedPosition().digest == reference.appliedPosition().digest, "\(name)")
            #expect(try machine.store.contentDigest() == expected, "\(name)")
            #expect(try machine.store.problems() == [], "\(name)")
            #expect(try machine.store.logicalDump() == reference.store.logicalDump(), "\(name)")
        }
    }
}
