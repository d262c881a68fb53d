/// Records changes that only send the state of a memory to the federation peers again.
extension ApplyContext {
    /// Makes the peers archive a row that holds a copied or outdated text under an id that is archived here.
    func resendArchiving(of copy: Memory) throws(StoreError) {
        if let archived = try archivedRow(copy.id) {
            // Stores that took the copy accept only an archiving that is no earlier.
            let at = Timestamp.latest(archived.archivedAt, copy.updatedAt)
            try update(.archive, ArchivedMemory.values(archived.memory, at: at, reason: archived.reason))
        }
        try resendState(.archived, copy)
    }

    /// Sends the state of an id to the peers again, because one of them has an outdated row of it. A v0.6.3 node merges
    /// the current holder of the title into that row, so the holder is sent again too.
    func resendState(_ kind: ChangeKind, _ outdated: Memory, detail: String? = nil) throws(StoreError) {
        if kind == .stored {
            try resend(outdated.id, detail: Change.renamed)
        } else {
            try record(kind, id: outdated.id, detail: detail, origin: nil)
        }
        guard let holder = try database.titleHolder(for: outdated)?.memory, !holder.id.hasSameBytes(as: outdated.id)
        else { return }
        try resend(holder.id)
    }

    func resend(_ id: String, detail: String? = nil) throws(StoreError) {
        guard let memory = try memory(id: id)?.memory else { return }
        try record(.stored, id: id, namespace: memory.namespace, detail: detail, origin: Change.correction)
    }

    func record(
        _ kind: ChangeKind, id: String, namespace: String? = nil, detail: String? = nil, origin: String?
    ) throws(StoreError) {
        try with(\.origin, origin) { () throws(StoreError) in
            try record(kind, id: id, other: namespace, detail: detail)
        }
    }
}
