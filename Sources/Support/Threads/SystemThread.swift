import Foundation

/// The system could not create a thread, for example at a limit on processes.
public struct ThreadStartError: Error, Hashable, Sendable, CustomStringConvertible {
    public var name: String
    /// The error number that `pthread_create` returned.
    public var errorNumber: Int32

    public init(name: String, errorNumber: Int32) {
        self.name = name
        self.errorNumber = errorNumber
    }

    public var description: String { "cannot start the thread \(name): \(String(cString: strerror(errorNumber)))" }
}

/// Starts detached threads. Use it instead of Foundation's `Thread`, which does not report a failed start.
package enum SystemThread {
    package typealias Body = @Sendable () -> Void
    /// The type of `start`, which tests replace.
    package typealias Start = @Sendable (String, @escaping Body) throws(ThreadStartError) -> Void

    private final class Work {
        let name: String
        let body: Body

        init(name: String, body: @escaping Body) {
            self.name = name
            self.body = body
        }
    }

    /// Runs `body` on a new thread.
    /// - Parameter name: At most 15 bytes, which is the limit of Linux.
    @Sendable package static func start(_ name: String, _ body: @escaping Body) throws(ThreadStartError) {
        let work = Unmanaged.passRetained(Work(name: name, body: body))
        #if canImport(Glibc)
        var thread = pthread_t()
        #else
        var thread: pthread_t?
        #endif
        let code = pthread_create(&thread, nil, { SystemThread.main($0) }, work.toOpaque())
        guard code == 0 else {
            work.release()
            throw ThreadStartError(name: name, errorNumber: code)
        }
    }

    private static func main(_ argument: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
        pthread_detach(pthread_self())
        guard let argument else { return nil }
        let work = Unmanaged<Work>.fromOpaque(argument).takeRetainedValue()
        Thread.current.name = work.name
        work.body()
        return nil
    }
}
