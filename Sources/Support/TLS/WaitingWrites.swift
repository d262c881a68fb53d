import NIOCore

/// What was written and not encrypted yet, each with the promise of whoever wrote it.
///
/// Each promise is handed on or failed exactly once, so that no writer waits forever.
struct WaitingWrites {
    struct Write {
        var bytes: ByteBuffer
        var promise: EventLoopPromise<Void>?
    }

    private var queue = MarkedCircularBuffer<Write>(initialCapacity: 4)
    /// Taken out and brought back, because the peer has to be heard first.
    private var interrupted: Write?

    mutating func append(_ write: Write) { queue.append(write) }

    /// Marks all queued writes as flushed.
    mutating func flush() { queue.mark() }

    var hasFlushed: Bool { queue.hasMark || interrupted != nil }

    /// Removes and returns the next flushed write.
    mutating func next() -> Write? {
        if let write = interrupted {
            interrupted = nil
            return write
        }
        return queue.hasMark ? queue.popFirst() : nil
    }

    mutating func bringBack(_ write: Write) { interrupted = write }

    /// Empties the queue.
    /// - Returns: the promises, for the caller to fail once nothing here is being changed: who hears it may write again.
    mutating func abandon() -> [EventLoopPromise<Void>] {
        var promises: [EventLoopPromise<Void>] = []
        if let promise = interrupted?.promise { promises.append(promise) }
        interrupted = nil
        while let write = queue.popFirst() {
            if let promise = write.promise { promises.append(promise) }
        }
        return promises
    }
}

extension EventLoop {
    /// One promise that decides all of these; nil when there are none.
    func combined(_ promises: [EventLoopPromise<Void>]) -> EventLoopPromise<Void>? {
        guard promises.count > 1 else { return promises.first }
        let all = makePromise(of: Void.self)
        for promise in promises { all.futureResult.cascade(to: promise) }
        return all
    }
}
