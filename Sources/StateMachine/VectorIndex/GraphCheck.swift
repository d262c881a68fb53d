/// Validates a loaded HNSW graph: every link must point to a linked slot that exists in that layer.
///
/// Checksums detect accidental corruption; this check detects a file that was crafted or written by a buggy program. It
/// reads only within the sections that the header declares.
struct GraphCheck {
    let header: VectorIndexFile.Header
    let storage: SlotStorage

    func run() throws(VectorIndexError) {
        try checkEntry()
        try checkLevels()
        for slot in 0..<header.linked {
            for layer in 0...Int(storage.levels[slot]) { try checkList(slot, layer: layer) }
        }
        for slot in 0..<header.count {
            let next = storage.nextCopies[slot]
            guard next == .max || (Int(next) > slot && Int(next) < header.linked) else {
                throw .damaged("slot \(slot) has an invalid copy")
            }
        }
        // Insertion relies on unlinked slots having empty link lists.
        for slot in header.linked..<header.count {
            guard storage.list(slot, layer: 0).allSatisfy({ $0 == UInt32.max }) else {
                throw .damaged("slot \(slot) has links but is not part of the graph")
            }
        }
    }

    private func checkEntry() throws(VectorIndexError) {
        guard let entry = GraphEntry(word: header.entryWord) else {
            guard header.linked == 0 else { throw .damaged("the graph has no entry point") }
            return
        }
        guard Int(entry.slot) < header.linked, Int(storage.levels[Int(entry.slot)]) == entry.level else {
            throw .damaged("the entry point is not a valid node of the graph")
        }
    }

    /// Checks that each level matches the one derived from its key, and that the upper-layer lists are contiguous and
    /// in slot order.
    private func checkLevels() throws(VectorIndexError) {
        var lists = 0
        for slot in 0..<header.count {
            let level = SlotStorage.level(key: storage.keys[slot], links: header.parameters.links)
            guard Int(storage.levels[slot]) == level, storage.tombstones[slot] <= 1 else {
                throw .damaged("slot \(slot) is in the wrong graph layer, or has an invalid deletion flag")
            }
            guard level > 0, slot < header.linked else { continue }
            guard Int(storage.upperStarts[slot]) == lists else {
                throw .damaged("slot \(slot) has a wrong offset for its upper-layer links")
            }
            lists += level
            guard lists <= header.upperLists else { break }
        }
        guard lists == header.upperLists else {
            throw .damaged("the number of upper-layer link lists does not match the header")
        }
    }

    private func checkList(_ slot: Int, layer: Int) throws(VectorIndexError) {
        let list = storage.list(slot, layer: layer)
        let linked = UInt32(clamping: header.linked)
        let links = list.prefix { $0 < linked }
        // Every slot is in layer 0, and looking that up would miss the CPU's cache for each link.
        let areInLayer = layer == 0 || links.allSatisfy { Int(storage.levels[Int($0)]) >= layer }
        guard areInLayer, list[links.endIndex...].allSatisfy({ $0 == UInt32.max }) else {
            throw .damaged("slot \(slot) has an invalid link")
        }
    }
}
