/// The operations on records: exact names with values that are returned as they were sent.
extension MemoryOperations {
    /// A request with at most this many reads, all by key, is cheaper than a switch of threads.
    private static let briefReadsMax = 4

    /// Runs the steps in one log entry, all or none.
    /// - Returns: One result for each step.
    public func writeRecords(
        _ steps: [RecordStep], _ caller: Caller
    ) async throws(OperationError) -> Stamped<[RecordResult]> {
        let command = WriteRecordsCommand(steps)
        // Apply checks this too, but not for a retry, whose stored outcome may belong to another key of the agent.
        if let reason = caller.permit.flatMap(command.denialReason) { throw OperationError(.denied(by: reason)) }
        try fleetView.requireWriter(ofRecords: steps.map(\.access.selection), caller)
        for step in steps {
            guard case .deleteAll(let selection) = step.action else { continue }
            try await refusePattern(selection.space, labels: ["**"], caller)
        }
        let committed = try await submit(.writeRecords(command), caller, at: synchronizedNow())
        guard case .recordsWritten(let results) = committed.outcome else { throw refusal(committed) }
        try fleetView.requireUndivided(steps.map(\.access.selection), caller)
        return committed.with(results)
    }

    /// Runs the reads on one state. A read of one space that the caller may not read is denied, and a read by prefix
    /// omits such spaces.
    /// - Returns: One page for each read.
    public func readRecords(
        _ queries: [RecordQuery], _ caller: Caller
    ) async throws(OperationError) -> Stamped<[RecordPage<StoredRecord>]> {
        for query in queries where !query.selection.isPrefix {
            guard let reason = caller.permit?.denialReason(for: .read, in: query.selection) else { continue }
            throw OperationError(.denied(by: reason))
        }
        var isLocal = true
        let found = try await read(within: .union(queries.map { ShardReach($0.selection) }), caller) {
            (caller) throws(OperationError) in
            try await recordPages(queries, caller)
        } acrossShards: { () throws(OperationError) in
            isLocal = false
            return try await gatherRecords(addingBases(to: queries, caller), caller)
        }
        for (index, page) in found.value.enumerated() {
            guard page.isCursorOutdated == nil else {
                throw .invalid(
                    "reads[\(index)].cursor is from before a move gave the records new versions; read them again")
            }
            guard let mismatch = page.mismatch, let vector = queries[index].vector else { continue }
            throw OperationError(
                .invalid(
                    "reads[\(index)].vector has \(vector.dimension) numbers, but the vectors in the space "
                        + "'\(Validation.shortened(mismatch.space.namespace))' have \(mismatch.dimension); "
                        + "use the model that made those, or select other spaces"))
        }
        if isLocal { try renew(found.value, of: queries) }
        return found
    }

    /// Runs the reads on this cluster's store.
    func recordPages(
        _ queries: [RecordQuery], _ caller: Caller
    ) async throws(OperationError) -> Stamped<[RecordPage<StoredRecord>]> {
        if queries.contains(where: { $0.search != nil }) { return try await searchRecords(queries, caller) }
        let isBrief = queries.count <= Self.briefReadsMax && queries.allSatisfy { $0.key != nil }
        return try await query("records", caller, isBrief: isBrief) { (reader, now) throws(StoreError) in
            try reader.records(queries, at: now.nanoseconds)
        }
    }

    /// Restarts the time to live of the results of the reads that ask for it.
    func renew(_ pages: [RecordPage<StoredRecord>], of queries: [RecordQuery]) throws(OperationError) {
        let renewed = zip(queries, pages).filter(\.0.renews).flatMap(\.1.items)
        try renewals.add(renewed.filter { $0.ttlNanoseconds != nil }.map(\.version))
    }

    /// Lists the spaces that have records and that the caller may read.
    public func recordSpaces(
        _ spaces: SpaceQuery, _ caller: Caller
    ) async throws(OperationError) -> Stamped<RecordPage<SpaceCount>> {
        try await read(within: ShardReach(spaces), caller) { (caller) throws(OperationError) in
            try await query("spaces", caller) { (reader, now) throws(StoreError) in
                try reader.recordSpaces(spaces, at: now.nanoseconds)
            }
        } acrossShards: { () throws(OperationError) in
            let parts = try await gather(SpacesCall(query: spaces.ofEachShard), within: ShardReach(spaces), caller)
            return merge(parts, spaces.page(merging:))
        }
    }

    /// Returns this node's number and size of records, or nil if it cannot be read.
    public func recordTotals(_ caller: Caller) async -> RecordTotals? {
        await readIfPossible("record totals", caller) { (reader) throws(StoreError) in try reader.recordTotals() }
    }
}

extension OperationError.Reason {
    /// Words `Refusal.otherDimension`.
    static func otherDimension(_ detail: String) -> Self {
        let numbers = detail.split(separator: " ")
        guard numbers.count == 3 else { return .failed("the refusal of a vector is malformed: \(detail)") }
        return .invalid(
            "the vector at index \(numbers[0]) of this request has \(numbers[1]) numbers, but the vectors in its space "
                + "have \(numbers[2]), so nothing was written; use the model that made those, delete them, "
                + "or use another space")
    }
}
