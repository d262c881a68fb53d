import JSON

/// `POST /memories/bulk` stores many memories in one request.
///
/// The status is 200 even if replication to peers fails.
extension LegacyNode {
    private static let rowsInFlightMax = 8

    func createMany(_ request: PeerRequest) async throws(Refusal) -> PeerReply {
        let rows = try request.decoded { (body) throws(ShapeError) in try Read.list(NewMemory.read)(body, "") }
        guard rows.count <= 1000 else { throw .error(400, "bulk operations limited to 1000 items") }
        var (created, errors) = store { LegacyNode.createAll(rows, in: &$0) }
        errors += await replicate(each: created)
        if isFederated && !created.isEmpty { errors += await pushBatch(created) }
        return .json(
            200, ["created": .integer(Int64(created.count)), "errors": .array(errors.map { .string($0) })])
    }

    /// Stores all rows with the same timestamp and no author. A row that is merged into an older one is still pushed to
    /// peers under its newly assigned id, which does not exist locally.
    private static func createAll(
        _ rows: [NewMemory], in store: inout PeerStore
    ) -> (created: [PeerMemory], errors: [String]) {
        let now = store.nanoseconds
        var created: [PeerMemory] = []
        var errors: [String] = []
        for row in rows {
            do throws(RuleError) {
                try row.check(nanoseconds: now)
            } catch {
                errors.append("\(row.title): \(error.reason)")
                continue
            }
            let memory = row.memory(nanoseconds: now)
            do throws(StoreError) {
                try store.store(memory)
                created.append(memory)
            } catch {
                errors.append(error.reason)
            }
        }
        return (created, errors)
    }

    /// Replicates each row with its own quorum, `rowsInFlightMax` at a time, and returns the errors.
    private func replicate(each memories: [PeerMemory]) async -> [String] {
        await withTaskGroup(of: String?.self) { group in
            var errors: [String] = []
            for (index, memory) in memories.enumerated() {
                if index >= LegacyNode.rowsInFlightMax, let error = await group.next() ?? nil { errors.append(error) }
                group.addTask {
                    guard case .missed(let got, let needed, let reason) = await self.broadcast(.store(memory)) else {
                        return nil
                    }
                    return "\(memory.id): quorum not met (got \(got), need \(needed), reason \(reason.rawValue))"
                }
            }
            for await error in group { if let error { errors.append(error) } }
            return errors
        }
    }
}
