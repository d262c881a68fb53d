// Plans for requests that can match only a few rows of a large store. They read those rows, which `RowLabels` finds,
// and return the same results as the general plans.

extension StoreReader {
    enum Reach {
        /// Reading fewer rows than this is too quick to plan for.
        static let scanMin = 1_000
        /// Maximum number of rows that count as few.
        static let rowsMax = 2_000
        /// Looking a row up and sorting it costs about as much as skipping this many in an index.
        static let lookupCost = 4
    }

    /// Restricts a list by row number if few rows have its labels, or else may pass its filter.
    /// - Returns: the FROM clause that the query must then use, or nil if no condition was added.
    func restrictToMatchingRows(
        _ parts: inout QueryParts, of query: ListQuery, wanted: Int? = nil
    ) throws(StoreError) -> String? {
        var found = fewLabeledRows(of: query, wanted: wanted)
        if found == nil { found = try fewFilteredRows(of: query) }
        guard let found else { return nil }
        let array = "[\(found.map { String($0) }.joined(separator: ","))]"
        parts.require("memories.row IN (SELECT value FROM json_each(?))", .text(array))
        return "memories NOT INDEXED"
    }

    /// Returns the rows with a list's tag, author and scopes, if reading them all is cheaper than finding `wanted` of
    /// them in order.
    private func fewLabeledRows(of query: ListQuery, wanted: Int?) -> [Int64]? {
        var choices = [query.author, query.agentID].compactMap { $0.map { [RowLabels.author($0)] } }
        if let tag = query.tag { choices.append([RowLabels.tag(tag)]) }
        if let viewingNamespace { choices.append(Visibility(from: viewingNamespace).labels) }
        guard !choices.isEmpty, plansForFewRows else { return nil }
        if let namespaces { choices.append(namespaces.labels) }
        let directory = index.state.withLock { $0.directory }
        var scanned = directory.count
        if let name = query.namespace.map(storedSpelling) {
            choices.append(query.reachesSubtree ? RowLabels.subtree(name) : [RowLabels.namespace(name)])
            if !query.reachesSubtree {
                scanned = directory.namespaces.number(of: name).map { directory.namespaces[$0].rows } ?? 0
            }
        }
        guard scanned >= Reach.scanMin else { return nil }
        // With m matches, a scan visits `wanted × scanned / m` rows, and never more than `scanned`.
        let wanted = wanted.map(Double.init) ?? Double(query.limit) + Double(query.offset)
        let even = min((max(0, wanted) * Double(scanned / Reach.lookupCost)).squareRoot(), Double(Reach.rowsMax))
        return labeledRows(choices, countMax: min(Int(even), scanned / Reach.lookupCost))
    }

    private func fewFilteredRows(of query: ListQuery) throws(StoreError) -> [Int64]? {
        guard query.filter != nil else { return nil }
        let directory = index.state.withLock { $0.directory }
        let inReach = RowFilter(query, readable: namespaces, directory: directory).namespaceRows(directory)
        let found = try rows(possiblyMatching: query.filter, insteadOf: inReach)
        return found.flatMap { $0.count <= Reach.rowsMax ? $0 : nil }
    }

    /// Returns the rows that a search may match by its namespaces, scopes and tags in ascending order, or nil if they
    /// are many.
    func fewRows(inReachOf query: RecallQuery) -> [Int64]? {
        guard allocatedRowCount >= Reach.scanMin, plansForFewRows else { return nil }
        var choices = query.tags.map { [RowLabels.tag($0)] }
        if let ranges = RowFilter.ranges(of: query) {
            choices.append(
                ranges.flatMap { $0.isSubtree ? RowLabels.subtree($0.root) : [RowLabels.namespace($0.root)] })
        }
        if let position = query.asAgent { choices.append(Visibility(from: position).labels) }
        if let namespaces = query.namespaces { choices.append(namespaces.labels) }
        return choices.isEmpty ? nil : labeledRows(choices, countMax: Reach.rowsMax)
    }

    /// Returns a recall's filter. If few rows can match, it lists them, from the images or from `RowLabels`.
    func narrowedFilter(for query: RecallQuery, _ view: RecallView, now: String) -> RowFilter {
        var filter = RowFilter(query, now: now, directory: view.directory)
        if !hasFewRows(filter, view) {
            filter.possibleRows = fewRows(inReachOf: query)
        } else if filter.possibleRows == nil {
            filter.possibleRows = images?.flatMap(\.rows)
        }
        return filter
    }

    /// Returns the rows that pass a filter in ascending order, or nil if they may be many.
    func fewRows(passing filter: RowFilter, _ view: RecallView) -> [Int64]? {
        let isWorthPlanning = images != nil || allocatedRowCount >= Reach.scanMin
        guard isWorthPlanning, plansForFewRows, hasFewRows(filter, view) else { return nil }
        var rows: [Int64] = []
        view.eachPassing(filter) { rows.append($0) }
        return rows.sorted()
    }

    private func hasFewRows(_ filter: RowFilter, _ view: RecallView) -> Bool {
        filter.possibleRows != nil || (filter.namespaceRows(view.directory) ?? .max) <= Reach.rowsMax
    }

    /// - Returns: nil if the rows are many, or if the labels may lack a row of this reader's snapshot.
    private func labeledRows(_ choices: [RowLabels.Choice], countMax: Int) -> [Int64]? {
        let (labels, labelsIndex) = index.state.withLock { ($0.labels, $0.appliedIndex) }
        guard labels.validFrom <= appliedIndex, appliedIndex <= labelsIndex else { return nil }
        return labels.rows(satisfying: choices, countMax: countMax)
    }
}
