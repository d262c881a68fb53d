/// Checks that an order is consistent with real time: an operation that completed before another began must not be
/// ordered after it.
///
/// Every operation has a level, such as a log index or a list position. A write must have a higher level than every
/// operation that completed before it began. A read must have at least the same level.
struct RealTimeSweep {
    struct Item {
        var level: UInt64
        /// Whether the operation changes state. Only reads may share a level with an earlier operation.
        var isChange: Bool
        /// The index into the caller's operations.
        var operation: Int
    }

    /// Calls `found` with each item whose level is too low, and with the highest-level item that completed before it
    /// began.
    static func check(
        _ items: [Item], of operations: [Operation], found: (_ item: Item, _ earlier: Item) -> Void
    ) {
        var stamps: [UInt64] = []
        stamps.reserveCapacity(items.count * 2)
        for (number, item) in items.enumerated() {
            let operation = operations[item.operation]
            stamps.append(UInt64(operation.invokedOrder) << 32 | UInt64(number) << 1)
            if operation.end == .ok {
                stamps.append(UInt64(operation.completedOrder) << 32 | UInt64(number) << 1 | 1)
            }
        }
        precondition(items.count < 1 << 31, "a history this long does not fit the stamps")
        stamps.sort()
        var highest: Item?
        for stamp in stamps {
            let item = items[Int(stamp & 0xffff_ffff) >> 1]
            if stamp & 1 == 1 {
                if highest.map({ item.level > $0.level }) ?? true { highest = item }
            } else if let highest, item.isChange ? item.level <= highest.level : item.level < highest.level {
                found(item, highest)
            }
        }
    }
}
