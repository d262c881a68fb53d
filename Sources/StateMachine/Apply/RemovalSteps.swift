/// Measures the cost of removals, so that each command of a large removal (a step) stops at the limit of its
/// `RemovalStep`, and a transaction holds few such commands.
extension ApplyContext {
    /// An estimate of the bytes that this context has written. It differs between replicas, so it may only decide when
    /// to end a transaction.
    package var workBytes: Int { digest.hashedBytes + removedBytes }

    /// Adds the cost of removing one row. Its text counts twice: it is copied to the archive or the change stream, and
    /// removed from the full-text index.
    func countRemoval(of memory: Memory?) {
        var bytes = RemovalStep.rowBytes
        if let memory {
            for text in [memory.title, memory.content, memory.metadata] + memory.tags { bytes += 2 * text.utf8.count }
        }
        entry.stepBytes += bytes
        removedBytes += bytes
    }

    var isStepFull: Bool { entry.stepBytes >= entry.options.step?.bytesMax ?? .max }
    var isLaterStep: Bool { entry.options.step?.cursor != nil }
    var removalCursor: RemovalCursor { entry.options.step?.cursor ?? RemovalCursor(firstIndex: index) }

    /// The row limit of every step after the first. The first step checks all rows, because one denial must stop the
    /// whole request.
    var laterRowsMax: Int? { isLaterStep ? entry.options.step?.rowsMax : nil }
}
