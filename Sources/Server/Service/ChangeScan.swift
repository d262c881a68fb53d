import MnemeStore

/// How far one bounded read of the change stream got.
public struct ChangeScan: Sendable {
    /// Every change up to this number was visited.
    public var through: Int64
    /// Whether the reader's state has no later change.
    public var isComplete: Bool
}

extension ChangeScan {
    init(toEndOf reader: StoreReader) {
        self.init(through: Change.lastNumber(atIndex: reader.appliedIndex), isComplete: true)
    }
}

extension Change {
    /// The namespace that the change moved a memory out of, if any.
    public var previousNamespace: String? {
        kind == .stored && otherPlace?.namespace != namespace ? otherPlace?.namespace : nil
    }

    /// The namespaces whose watchers are told of the change.
    public var namespaces: [String] { [namespace, previousNamespace].compactMap { $0 } }
}

extension StoreReader {
    /// Pages are small, because each change may hold a whole memory.
    private static let scanPageSize = 64
    private static let scanPagesMax = 64

    /// Visits the changes after a change number in order, until `visit` returns false or a few thousand were read.
    /// - Returns: Nil if some of the changes after `number` are no longer retained.
    public func scanChanges(
        after number: Int64, _ visit: (Change) throws(StoreError) -> Bool
    ) throws(StoreError) -> ChangeScan? {
        var scan = ChangeScan(through: number, isComplete: false)
        for _ in 0..<Self.scanPagesMax {
            let page = try changes(after: scan.through, limit: Self.scanPageSize, includesRecords: true)
            if page.hasGap { return nil }
            for change in page.changes {
                scan.through = change.number
                guard try visit(change) else { return scan }
            }
            if page.changes.count < Self.scanPageSize { return ChangeScan(toEndOf: self) }
        }
        return scan
    }
}
