import NIOCore
import NIOPosix
import Raft

/// A serial queue that runs on a SwiftNIO event loop. The core shares this loop with its peers' channels, so messages
/// need no thread hop.
///
/// It must never run blocking work, which belongs on a `ThreadQueue`.
public final class EventLoopQueue: SerialQueue {
    public let eventLoop: any EventLoop

    public init(eventLoop: any EventLoop) { self.eventLoop = eventLoop }

    public func submit(_ work: @escaping @Sendable () -> Void) { eventLoop.execute(work) }

    public func submitAfterTurn(_ work: @escaping @Sendable () -> Void) {
        guard let caller = MultiThreadedEventLoopGroup.currentEventLoop, caller !== eventLoop else {
            return submit(work)
        }
        caller.execute { [eventLoop] in eventLoop.execute(work) }
    }

    public func assertCurrent() { eventLoop.preconditionInEventLoop() }
}
