/// Gives the target of a move hidden copies of items, and removes copies of items that the source no longer has.
///
/// The target takes a page only if it has taken exactly as many as the page says. A page that is late, repeated or from
/// a former leader therefore cannot overwrite a newer one. The outcome counts 1 if the page was taken, and else 0.
public struct MovePageCommand: CommandDefinition {
    static let number: UInt8 = 162
    static let featureLevel = FeatureLevel.fleet

    package var move: UInt64
    package var earlierPages: UInt64
    package var counters: MoveCounters
    package var removals: [ItemKey]
    package var items: [MovedItem]

    package init(
        move: UInt64, earlierPages: UInt64, counters: MoveCounters, removals: [ItemKey] = [], items: [MovedItem] = []
    ) {
        self.move = move
        self.earlierPages = earlierPages
        self.counters = counters
        self.removals = removals
        self.items = items
    }

    package func write(to writer: inout ByteWriter) {
        writer.varint(move)
        writer.varint(earlierPages)
        counters.write(to: &writer)
        writer.bodies(removals)
        writer.bodies(items)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard context.fleet?.move?.number == move, var part = try context.database.movePart(),
            (part.move.number, part.move.phase, part.pages) == (move, .staging, earlierPages)
        else { return .counted(0) }
        var problems: [String] = []
        for item in items {
            if let problem = try context.problem(ofTaking: item), problem != problems.last {
                problems.append(problem)
            }
        }
        guard problems.isEmpty else {
            part.abort(because: problems)
            // The texts of this page are in the log, even if it is the first.
            part.needsScrub = true
            try context.save(part)
            return .counted(0)
        }
        try context.raiseCounters(to: counters)
        for key in removals { try context.unstage(key) }
        for item in items { try context.stage(item) }
        part.pages += 1
        part.items += UInt64(items.count)
        try context.save(part)
        return .counted(1)
    }
}

extension MovePageCommand {
    package init(from reader: inout ByteReader) throws(CodecError) {
        try self.init(
            move: reader.varint("move"), earlierPages: reader.varint("earlier pages"),
            counters: MoveCounters(from: &reader),
            removals: reader.bodies("removals", countMax: MovedItem.countMax, as: ItemKey.self),
            items: reader.bodies("items", countMax: MovedItem.countMax, as: MovedItem.self))
    }
}
