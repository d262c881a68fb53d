import NIOCore

/// The queue of writes that are not encrypted yet, each with its promise.
///
/// Each promise is passed on or failed exactly once, so that no writer waits forever.
struct PendingWrites {
    struct Write {
        var bytes: ByteBuffer
        var promise: EventLoopPromise<Void>?
    }

    private var queue = MarkedCircularBuffer<Write>(initialCapacity: 4)
    /// A dequeued write that was put back unfinished, for example because OpenSSL needs input from the peer first.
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

    mutating func putBack(_ write: Write) { interrupted = write }

    /// Empties the queue.
    /// - Returns: The promises. The caller fails them after this call returns, because a callback may write again.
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
    /// Returns one promise that completes all of `promises`, or nil if there are none.
    func combined(_ promises: [EventLoopPromise<Void>]) -> EventLoopPromise<Void>? {
        guard promises.count > 1 else { return promises.first }
        let all = makePromise(of: Void.self)
        for promise in promises { all.futureResult.cascade(to: promise) }
        return all
    }
}
