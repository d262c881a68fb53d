/// Runs seeded sequences that mix all features, groups their failures by kind, and shrinks one of each kind.
public struct CombinationCampaign {
    /// The seeds that broke a property in the same way, and the shortest of their sequences.
    public struct Failure: CustomStringConvertible {
        var seeds: [UInt64]
        var violation: Violation
        var steps: [Step]

        public var heading: String {
            "\(violation.kind) (\(seeds.count) seeds: \(seeds.prefix(8).map(String.init).joined(separator: ", ")))"
        }

        public var description: String {
            ([heading] + steps.map(\.description) + [violation.detail]).joined(separator: "\n    ")
        }
    }

    public private(set) var failures: [Failure] = []
    /// The reads that never succeeded and the writes that never had a visible effect.
    public private(set) var unexercised: Set<String>
    private let store: any StoreUnderTest.Type
    private let reads: ReadTable
    private let tally = Tally()

    /// How often each exemption was used, and the share of a fleet's answers that was compared.
    public var coverage: [String] { tally.lines }

    /// The seeds 1 to 500 compare 83 % of a fleet's answers. The rest is a margin for other seeds.
    static let comparedPercentMin = 80
    /// Fewer seeds differ too much from that share.
    private static let seedsForShareMin = 100
    private var seedCount = 0

    /// Says so if the exemptions have excused more answers than they did when that share was recorded.
    public var shortfall: String? {
        guard seedCount >= Self.seedsForShareMin else { return nil }
        return shortfall(below: Self.comparedPercentMin)
    }

    func shortfall(below percentMin: Int) -> String? {
        guard let percent = tally.comparedPercent, percent < percentMin else { return nil }
        return "only \(percent) % of the answers were compared, and at least \(percentMin) % must be"
    }

    /// - Parameter onFleet: Whether to use three shards, with moves between the steps.
    public init(onFleet: Bool = false) async throws {
        try await self.init(on: onFleet ? FleetStore.self : SingleStore.self)
    }

    init(on store: any StoreUnderTest.Type) async throws {
        self.store = store
        reads = try await ReadTable(Connection(to: SingleStore.self))
        unexercised = Set(reads.entries.map(\.name) + Operation.allCases.map(\.rawValue))
        if store == FleetStore.self { unexercised.insert("place") }
    }

    /// Runs one sequence up to its first violation.
    public mutating func run(seed: UInt64) async throws {
        seedCount += 1
        let run = try await Run(on: store)
        defer { unexercised.subtract(run.exercised) }
        do {
            try await Tally.current.withValue(tally) { [reads] in
                try await Generator(seed: seed, for: run).generate(reading: reads)
            }
        } catch let violation as Violation {
            guard let index = failures.firstIndex(where: { $0.violation.kind == violation.kind }) else {
                return failures.append(Failure(seeds: [seed], violation: violation, steps: run.steps))
            }
            if run.steps.count < failures[index].steps.count {
                failures[index] = Failure(seeds: [seed] + failures[index].seeds, violation: violation, steps: run.steps)
            } else {
                failures[index].seeds.append(seed)
            }
        }
    }

    /// Leaves out steps for as long as the rest fails in the same way: first all reads, then ever shorter ranges.
    public func shrink(_ failure: Failure) async throws -> Failure {
        var best = failure
        func attempt(_ steps: [Step]) async throws {
            let run = try await Run(on: store)
            do { for step in steps { try await run.perform(step) } } catch let violation as Violation {
                if violation.kind == failure.violation.kind { (best.violation, best.steps) = (violation, run.steps) }
            }
        }
        try await attempt(
            best.steps.dropLast().filter { if case .read = $0.action { false } else { true } } + best.steps.suffix(1))
        for length in [8, 3, 1, 1] {
            for end in stride(from: best.steps.count - 1, through: length, by: -length) where end < best.steps.count {
                try await attempt(Array(best.steps[..<(end - length)] + best.steps[end...]))
            }
        }
        return best
    }
}
