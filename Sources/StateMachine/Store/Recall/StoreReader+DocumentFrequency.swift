/// Document frequencies: the number of rows that contain a term.
///
/// A count that is not in memory scans the term's posting list, so use it only for terms in a query.
extension StoreReader {
    /// Counts the rows that contain each term, and gives it its weight.
    ///
    /// For an API key that is restricted to some namespaces, only those count. Weights from the whole store would let
    /// it infer from its scores which words other namespaces contain.
    func counted(_ terms: RecallTerms, _ view: RecallView) throws(StoreError) -> [CountedTerm] {
        try loadTextsIfMissed()
        let directory = view.directory
        let reach = namespaces.map { RowFilter($0, directory: directory) }
        return try terms.counted(segmenter) { (terms) throws(StoreError) in
            if let basis { return zip(terms, try countInStore(terms)).map(basis.counts.weighing) }
            guard let reach, let total = reach.namespaceRows(directory),
                total < directory.count || !uncommittedEdits.isEmpty
            else { return try countInStore(terms) }
            // The store's counts serve only to plan and to estimate, and so few rows need neither.
            let isSmall = total < Bounds.ownRows
            var counted =
                isSmall ? terms.map { CountedTerm(forms: $0.forms, rows: 0, word: $0.word) } : try countInStore(terms)
            let scanned = try fewRows(passing: reach, view).flatMap {
                rows throws(StoreError) in try scan(rows, for: counted, readAnyway: isSmall ? rows.count : 0)
            }
            let isReadable: (Int64) -> Bool = { directory.packed($0).map(reach.passes) ?? false }
            for (offset, term) in counted.enumerated() {
                counted[offset].matches = scanned?.matches(ofTerm: offset) ?? []
                var own = counted[offset].matches.count
                if scanned == nil, !term.forms.isEmpty {
                    own = try matchCount(of: term.forms, where: isReadable, limit: Bounds.ownRows)
                }
                if own == 0 { counted[offset].forms = [] }
                if own >= Bounds.ownRows {
                    own = max(Bounds.ownRows, term.rows * total / max(1, try textTotals().rows))
                }
                if isSmall { counted[offset].rows = own }
                counted[offset].weight = Self.weight(ofWordIn: own, of: total)
                counted[offset].readableRows = own
            }
            return counted
        }
    }

    private func countInStore(_ terms: [RecallTerms.Term]) throws(StoreError) -> [CountedTerm] {
        let total = try textTotals().rows
        return try terms.map { (term) throws(StoreError) in
            var counted = CountedTerm(forms: [], rows: 0, word: term.word)
            for form in term.forms {
                let rows = try matchCount(of: [form])
                if rows > 0 { counted.forms.append(form) }
                counted.rows += rows
            }
            // One row often contains several forms, so the sum would be too high.
            if counted.forms.count > 1 { counted.rows = try matchCount(of: counted.forms) }
            counted.weight = Self.weight(ofWordIn: counted.rows, of: total)
            return counted
        }
    }
}
