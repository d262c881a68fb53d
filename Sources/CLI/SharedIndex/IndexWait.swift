/// Waits until the index holds a cluster's writes up to a log index.
package struct IndexWait {
    private let database: Database
    private let deadline: ContinuousClock.Instant

    package init(_ database: Database, seconds: Int) {
        self.database = database
        deadline = .now + .seconds(seconds)
    }

    /// Waits for the clusters behind `feeds`.
    /// - Parameter index: Nil for every write that has been acknowledged.
    package func run(_ feeds: [Feed], index: Int?, withVectors: Bool) async throws(IndexError) {
        for feed in feeds {
            let head = try await feed.head()
            try await run(index: index ?? head.index, withVectors: withVectors) { sources in
                sources.first { $0.identity == head.identity }
            }
        }
    }

    /// Waits for the source that `select` returns.
    package func run(index: Int, withVectors: Bool, _ select: ([Source]) -> Source?) async throws(IndexError) {
        // Later writes must not prolong the wait. The log index is no bound, because a move raises a shard's versions.
        var versionMax: Int?
        while true {
            let source = select(try Source.all(in: database))
            var problem = Self.problem(of: source, index: index)
            let awaitsVectors = problem == nil && withVectors
            if awaitsVectors, let source {
                let sql = "SELECT max(version) FROM mneme.memories WHERE cluster = $1"
                if versionMax == nil { versionMax = try database.run(sql, source.name).rows.first?.integer(0) ?? 0 }
                problem = try missingVectors(of: source, versionMax: versionMax ?? 0)
            }
            guard let problem else { return }
            guard .now < deadline else { throw IndexError("timed out, because \(problem)") }
            await pause(seconds: awaitsVectors ? 0.25 : 0.02)
        }
    }

    static func problem(of source: Source?, index: Int) -> String? {
        let remedy = "check that `mneme-index run` is running, or raise --timeout"
        guard let source else { return "the cluster is not in the index; \(remedy)" }
        guard let complete = source.completeIndex else { return "the cluster is still being copied; \(remedy)" }
        return complete < index ? "the index is complete through log index \(complete) of \(index); \(remedy)" : nil
    }

    private func missingVectors(of source: Source, versionMax: Int) throws(IndexError) -> String? {
        let vectors = try VectorExtension(database)
        guard vectors.isUsable else { return vectors.advice }
        // A shard without memories names no model.
        guard versionMax > 0 else { return nil }
        guard source.model != nil else { return "the cluster has no model, and so no vectors; run: mneme model fetch" }
        let hasVectors = source.vectorTable.map { "EXISTS (SELECT FROM \($0) v WHERE v.cluster = $1 AND v.id = m.id)" }
        let missing = try database.run(
            "SELECT id FROM mneme.memories m WHERE cluster = $1 AND version <= $2 AND NOT \(hasVectors ?? "false") LIMIT 1",
            source.name, versionMax)
        return missing.rows.first.map { "the memory \($0[0]) has no vector yet; raise --timeout" }
    }
}
