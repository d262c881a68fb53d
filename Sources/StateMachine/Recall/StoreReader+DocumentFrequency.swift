/// Document frequencies: the number of rows that contain a term.
///
/// A count scans the term's posting list, so use it only for terms in a query.
extension StoreReader {
    /// Counts the rows that contain each term, and gives it its weight.
    ///
    /// For an API key that is restricted to some namespaces, only those count. Weights from the whole store would let
    /// it infer from its scores which words other namespaces contain.
    func counted(_ terms: RecallTerms, _ view: RecallView) throws(StoreError) -> [CountedTerm] {
        let directory = view.directory
        let reach = namespaces.map { RowFilter($0, directory: directory) }
        return try terms.counted(segmenter) { (terms) throws(StoreError) in
            var counted = try terms.map { (term) throws(StoreError) in try count(term, directory) }
            if let basis { return zip(terms, counted).map(basis.counts.weighing) }
            guard let reach, let total = reach.namespaceRows(directory), total < directory.count else { return counted }
            let scanned = try fewRows(passing: reach, view).flatMap {
                rows throws(StoreError) in try scan(rows, for: counted)
            }
            let isReadable: (Int64) -> Bool = { directory.packed($0).map(reach.passes) ?? false }
            for (offset, term) in counted.enumerated() {
                var own = scanned?.rowCount(ofTerm: offset) ?? 0
                if scanned == nil, !term.forms.isEmpty {
                    own = try matchCount(of: term.forms, where: isReadable, limit: Bounds.ownRows)
                }
                if own == 0 { counted[offset].forms = [] }
                let rows = own < Bounds.ownRows ? own : max(Bounds.ownRows, term.rows * total / directory.count)
                counted[offset].weight = Self.weight(ofWordIn: rows, of: total)
                counted[offset].readableRows = rows
            }
            return counted
        }
    }

    /// Like `matchCount`, but the count of common phrases may be that of an earlier request.
    func recentMatchCount(of phrases: [String]) throws(StoreError) -> Int {
        let rows = index.state.withLock { $0.directory.count }
        let store = DocumentFrequencyCache.StoreSize(rows: rows, allocatedRowCount: Int(allocatedRowCount))
        return try index.documentFrequencies.rows(of: PhraseQuery(groups: [phrases]).expression, in: store) {
            () throws(StoreError) in try matchCount(of: phrases)
        }
    }

    /// Whether a form is one token of the index.
    private func isOneToken(_ form: String) -> Bool {
        form.utf8.allSatisfy { ($0 >= 0x61 && $0 <= 0x7A) || ($0 >= 0x30 && $0 <= 0x39) }
            || segmenter?.words(of: form).count == 1
    }

    private func count(_ term: RecallTerms.Term, _ directory: RowDirectory) throws(StoreError) -> CountedTerm {
        let store = DocumentFrequencyCache.StoreSize(rows: directory.count, allocatedRowCount: Int(allocatedRowCount))
        var sum = 0
        var present: [String] = []
        for form in term.forms {
            let count = try index.documentFrequencies.rows(of: form, in: store) { () throws(StoreError) in
                isOneToken(form) ? try matchCount(of: [form]) : try rowCount(of: [form], in: directory)
            }
            if count > 0 {
                present.append(form)
                sum += count
            }
        }
        var counted = CountedTerm(forms: present, rows: sum, word: term.word)
        if present.count > 1 {
            // Count with a query instead of summing, because one row often contains several forms.
            let key = PhraseQuery(groups: [present]).expression
            counted.rows = try index.documentFrequencies.rows(of: key, in: store) { () throws(StoreError) in
                sum < Bounds.walk ? try matchCount(of: present) : try rowCount(of: present, in: directory)
            }
        }
        counted.weight = Self.weight(ofWordIn: counted.rows, of: store.rows)
        return counted
    }

    /// Counts or estimates the rows that contain one of the phrases, including expired rows.
    /// - Parameters:
    ///   - directory: the directory of all rows.
    ///   - countedMax: only this many of the newest matches are counted. The total is extrapolated from their density.
    func rowCount(
        of phrases: [String], in directory: RowDirectory, countedMax: Int = Bounds.walk
    ) throws(StoreError) -> Int {
        var count = 0
        var oldest: Int64 = 0
        try eachMatch(of: PhraseQuery(groups: [phrases])) { row, _ in
            count += 1
            oldest = row
            return count < countedMax
        }
        guard count >= countedMax else { return count }
        let total = directory.count
        let walked = max(count, directory.count(from: oldest))
        return max(count, min(total, count * total / walked))
    }
}
