// Reads the state of subtree moves, and their marks in the change stream.

extension StoreReader {
    /// Returns this shard's part in the last move that it has joined.
    public func movePart() throws(StoreError) -> MovePart? { fleet == nil ? nil : try database.movePart() }

    /// Returns a move that the root remembers.
    /// - Parameter number: nil for the latest move.
    public func move(_ number: UInt64?) throws(StoreError) -> Move? { fleet == nil ? nil : try database.move(number) }

    /// Returns the shards that may have owned a part of a subtree, as the root's list of moves tells.
    public func formerOwners(within prefix: String) throws(StoreError) -> [String] {
        guard let fleet else { return [] }
        var sources = Set<String>()
        for number in stride(from: 1, through: fleet.map.version, by: 1) {
            guard let plan = try move(number)?.plan else { return fleet.shardsWithMoves(in: fleet.map) }
            if plan.subtree.overlaps(prefix: prefix) { sources.insert(plan.source) }
        }
        return sources.sorted()
    }

    /// Returns the move that the root has begun and not finished.
    public func runningMove() throws(StoreError) -> Move? { try move(nil).flatMap { $0.state == .running ? $0 : nil } }

    /// On the root, returns a shard that owned nothing after a move below feature level 13, and was the target of a
    /// later move. In between, it may have been removed and its name given to another cluster, which nothing records.
    /// If the root does not remember all those moves, it returns its own name.
    public func possiblyReusedShardName() throws(StoreError) -> String? {
        guard let fleet, fleet.isRoot, fleet.recovery.upgradedAfterMove != 0 else { return nil }
        let lastLegacyMove = fleet.recovery.upgradedAfterMove ?? fleet.map.version
        let moves = try database.rows("SELECT body FROM moves ORDER BY number", []) { row throws(StoreError) in
            try Move(stored: row.blob(0))
        }
        var map = FleetMap(root: fleet.map.root)
        var emptied: Set<String> = []
        for move in moves {
            if emptied.contains(move.plan.target) { return move.plan.target }
            guard move.plan.number <= lastLegacyMove, move.state != .aborted else { continue }
            map = move.plan.applied(to: map)
            if !map.owners(within: nil).contains(move.plan.source) { emptied.insert(move.plan.source) }
        }
        return moves.count(where: { $0.plan.number <= lastLegacyMove }) < lastLegacyMove ? fleet.shardName : nil
    }

    /// Returns the `deliveryNumber` of a dead letter, or the number of its change if that is no longer kept.
    public func deliveryNumber(of letter: DeadLetter) throws(StoreError) -> Int64 {
        let sql = "SELECT \(database.changeColumns(before: "NULL")) FROM changes WHERE number = ?1"
        let change = try database.row(sql, [.integer(letter.change)]) { row throws(StoreError) in try Change(row) }
        return change?.deliveryNumber ?? letter.change
    }

    /// Returns the number of the change that marks a move, or nil if the stream does not have it.
    public func changeNumber(ofMove move: UInt64) throws(StoreError) -> Int64? {
        try handovers().first { $0.handover.move == move }?.change.number
    }

    /// Returns the marks of the moves to and from this shard that the stream still has.
    public func handovers() throws(StoreError) -> [(change: Change, handover: Handover)] {
        try database.rows(
            "SELECT \(database.changeColumns) FROM changes WHERE id = '' AND kind = ?1 ORDER BY number",
            [.integer(Int64(ChangeKind.handover.rawValue))]
        ) { statement throws(StoreError) -> (change: Change, handover: Handover)? in
            let change = try Change(statement)
            return try change.handover().map { (change, $0) }
        }.compactMap { $0 }
    }

    /// Whether a read by descending version continues from before a move, which gave its records higher versions.
    func isCursorOutdated(_ query: RecordQuery, isPageEmpty: Bool, at now: Int64) throws(StoreError) -> Bool {
        guard fleet != nil, query.order == .version, query.isDescending, let last = query.cursor.position else {
            return false
        }
        let record = try database.recordRow(last.space, last.key, at: now)?.record
        guard record?.version != last.version, record != nil || isPageEmpty,
            let move = try handovers().last(where: { $0.handover.subtree.contains(last.space.namespace) })
        else { return false }
        return isPageEmpty || record?.updatedNanoseconds ?? .max <= move.change.atNanoseconds
    }
}
