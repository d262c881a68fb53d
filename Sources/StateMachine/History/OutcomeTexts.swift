// Finds and removes the texts of memories in stored idempotency outcomes.

extension Database {
    /// Whether this shard owns a stored outcome with a text of the memory. Like a request, an outcome stays in its
    /// namespace when the memory leaves it. Below feature level 13, no command could erase it.
    package func hasOutcome(quoting id: String, _ fleet: FleetState) throws(StoreError) -> Bool {
        guard has(.historyFixes) else { return false }
        let sql =
            "SELECT namespace, outcome FROM sessions WHERE instr(?1, substr(outcome, 2, 1)) AND instr(outcome, ?2)"
        return try !scan(sql, [.blob(OutcomeCodec.kindsWithText), .blob(Array(id.utf8))]) { row throws(StoreError) in
            guard row.optionalText(0).map(fleet.owns) ?? true else { return true }
            do throws(CodecError) {
                let outcome = try OutcomeCodec.decode(row.blob(1))
                return outcome.withoutText { $0.hasSameBytes(as: id) } ?? outcome == outcome
            } catch { throw StoreError(doing: "read a stored outcome", message: "\(error)") }
        }
    }

    /// Does the work of `hasOutcome` for many ids in one scan.
    package func idsQuotedInOutcomes(among ids: Set<String>, _ fleet: FleetState) throws(StoreError) -> Set<String> {
        guard has(.historyFixes) else { return [] }
        if ids.count == 1, let id = ids.first { return try hasOutcome(quoting: id, fleet) ? ids : [] }
        var found = Set<String>()
        let sql = "SELECT namespace, outcome FROM sessions WHERE instr(?1, substr(outcome, 2, 1))"
        _ = try scan(sql, [.blob(OutcomeCodec.kindsWithText)]) { row throws(StoreError) in
            guard row.optionalText(0).map(fleet.owns) ?? true else { return true }
            do throws(CodecError) {
                let outcome = try OutcomeCodec.decode(row.blob(1))
                guard outcome.withoutText(of: ids.contains) != nil else { return true }
                for id in ids where outcome.withoutText(of: { $0 == id }) ?? outcome != outcome { found.insert(id) }
                return true
            } catch { throw StoreError(doing: "read a stored outcome", message: "\(error)") }
        }
        return found
    }
}

extension Outcome {
    /// Returns the outcome without the text of the memories that `isRemoved` selects, or nil if it has none.
    func withoutText(of isRemoved: (String) -> Bool) -> Outcome? {
        func blank(_ memory: Memory) -> Memory {
            var blank = memory
            blank.title = PendingRow.removedText
            blank.content = PendingRow.removedText
            blank.tags = []
            blank.metadata = "{}"
            return blank
        }
        // A line of an import report, or a printed outcome, has the id in parentheses or quotes after the title.
        // That id may be one that the import merged into a removed memory.
        var mergedIDs = Set<String>()
        if case .merged(let report) = self { mergedIDs = Set(report.merged.filter { isRemoved($0.into) }.map(\.id)) }
        func mentions(_ line: String) -> Bool {
            line.split { "()\"".contains($0) }.map(String.init).contains { isRemoved($0) || mergedIDs.contains($0) }
        }
        switch self {
        case .updated(let memory) where isRemoved(memory.id): return .updated(blank(memory))
        case .versionConflict(let memory) where isRemoved(memory.id): return .versionConflict(current: blank(memory))
        case .titleTaken(_, let namespace, let owner) where isRemoved(owner):
            return .titleTaken(title: PendingRow.removedText, namespace: namespace, ownerID: owner)
        case .entity(let id, let created, _) where isRemoved(id): return .entity(id: id, created: created, aliases: [])
        case .refused(.notExecuted, let detail) where mentions(detail): return .refused(.notExecuted, detail: "")
        case .merged(var report) where (report.notes + report.errors).contains(where: mentions):
            report.notes = report.notes.map { mentions($0) ? PendingRow.removedText : $0 }
            report.errors = report.errors.map { mentions($0) ? PendingRow.removedText : $0 }
            return .merged(report)
        default: return nil
        }
    }
}
