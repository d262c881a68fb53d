/// Measures removals, so that a command stops where its `RemovalStep` says, and a transaction takes few such commands.
extension ApplyContext {
    /// Roughly what this context has written. It differs between replicas, so it may only end transactions.
    var workBytes: Int { digest.takenBytes + removedBytes }

    /// The texts count twice: they are copied to the archive or the stream of changes, and leave the text index.
    func countRemoval(of memory: Memory?) {
        var bytes = RemovalStep.rowBytes
        if let memory {
            for text in [memory.title, memory.content, memory.metadata] + memory.tags { bytes += 2 * text.utf8.count }
        }
        stepBytes += bytes
        removedBytes += bytes
    }

    var isStepFull: Bool { stepBytes >= terms.step?.bytesMax ?? .max }
    var isLaterStep: Bool { terms.step?.place != nil }
    var removalPlace: RemovalPlace { terms.step?.place ?? RemovalPlace(firstIndex: index) }

    /// The first step looks at all rows, because one refusal stops the whole request. A later one reads only so many.
    var laterRowsMax: Int? { isLaterStep ? terms.step?.rowsMax : nil }
}
