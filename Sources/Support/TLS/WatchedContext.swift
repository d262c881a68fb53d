import Foundation
import Synchronization

/// A context that follows its files: when they change and are good, new connections use what they hold now.
///
/// Files are taken only after two looks have found them alike. Otherwise half an allowlist, or a new certificate beside
/// the old key, would be judged while somebody is still writing.
public final class WatchedContext: Sendable {
    private struct State {
        var taken: FileStamps
        var seen: FileStamps
        var problem: String?
    }

    /// Connections are given this one. Its `current` is the newest.
    public let context: TLSContext
    public let files: [String]
    private let make: @Sendable () throws(TLSError) -> TLSContext
    private let state: Mutex<State>

    /// - Parameter files: all that `make` reads, the certificate first.
    public init(files: [String], make: @escaping @Sendable () throws(TLSError) -> TLSContext) throws(TLSError) {
        let stamps = FileStamps(files)
        context = try make()
        self.files = files
        self.make = make
        state = Mutex(State(taken: stamps, seen: stamps))
    }

    /// Why the files as they are now are not in use.
    public var problem: String? { state.withLock { $0.problem } }

    /// Looks at the files once. Refused files are tried at every look, because time alone can make them good.
    /// - Returns: whether new files were taken.
    @discardableResult public func look() -> Bool {
        // Files are read outside the lock, which event loops take to report the problem.
        var next = state.withLock { $0 }
        let stamps = FileStamps(files)
        defer {
            next.seen = stamps
            state.withLock { [next] in $0 = next }
        }
        if stamps == next.taken { next.problem = nil }
        guard stamps != next.taken, stamps == next.seen else { return false }
        do throws(TLSError) {
            if let pipe = stamps.pipe { throw .unusable("\(pipe) is a pipe, which cannot be read a second time") }
            let fresh = try make()
            guard FileStamps(files) == stamps else { return false }
            // An expired certificate that is in use already must not keep a new allowlist out.
            if let own = fresh.certificate, own != context.current.certificate, let lapse = own.lapse {
                throw .unusable("TLS cert \(files[0]) \(lapse)")
            }
            context.successor.withLock { $0 = fresh }
            next.taken = stamps
            next.problem = nil
            return true
        } catch {
            next.problem = error.description
            return false
        }
    }
}

/// Differs whenever one of the files was written, replaced, removed or given other permissions. Links are followed.
public struct FileStamps: Equatable, Sendable {
    private var stamps: [[Int]] = []
    fileprivate var pipe: String?

    public init(_ paths: [String]) {
        for path in paths {
            var facts = stat()
            let isThere = stat(path, &facts) == 0
            if isThere, facts.st_mode & S_IFMT == S_IFIFO {
                pipe = path
                continue
            }
            #if os(Linux)
            let changed = facts.st_ctim
            #else
            let changed = facts.st_ctimespec
            #endif
            let inode = Int(truncatingIfNeeded: facts.st_ino)
            stamps.append(isThere ? [inode, Int(facts.st_size), changed.tv_sec, changed.tv_nsec] : [])
        }
    }
}
