import Foundation
import Synchronization

/// A TLS context that is rebuilt when its files change. New connections use the new files if they are valid.
///
/// Files are loaded only after two consecutive polls find them unchanged. Otherwise a half-written allowlist, or a new
/// certificate with the old key, could be loaded.
public final class ReloadingContext: Sendable {
    private struct State {
        var loaded: FileStamps
        var seen: FileStamps
        var problem: String?
    }

    /// The context to hand to connections. Its `current` property is the most recently loaded version.
    public let context: TLSContext
    public let files: [String]
    private let make: @Sendable () throws(TLSError) -> TLSContext
    private let state: Mutex<State>

    /// Loads the initial context by calling `make`, which is called again for each reload.
    /// - Parameter files: Every file that `make` reads, with the certificate first.
    public init(files: [String], make: @escaping @Sendable () throws(TLSError) -> TLSContext) throws(TLSError) {
        let stamps = FileStamps(files)
        context = try make()
        self.files = files
        self.make = make
        state = Mutex(State(loaded: stamps, seen: stamps))
    }

    /// The reason that the current files were rejected, or nil if they were not.
    public var problem: String? { state.withLock { $0.problem } }

    /// Polls the files once. Rejected files are retried on every poll, because a certificate can become valid over
    /// time.
    /// - Returns: Whether new files were loaded.
    @discardableResult public func reloadIfChanged() -> Bool {
        // Read the files outside the lock, because event loops take that lock to read `problem`.
        var next = state.withLock { $0 }
        let stamps = FileStamps(files)
        defer {
            next.seen = stamps
            state.withLock { [next] in $0 = next }
        }
        if stamps == next.loaded { next.problem = nil }
        guard stamps != next.loaded, stamps == next.seen else { return false }
        do throws(TLSError) {
            if let pipe = stamps.pipe { throw .unusable("\(pipe) is a pipe, which cannot be read a second time") }
            let fresh = try make()
            guard FileStamps(files) == stamps else { return false }
            // An expired certificate that is already in use must not block a new allowlist.
            if let own = fresh.certificate, own != context.current.certificate, let lapse = own.validityProblem {
                throw .unusable("TLS cert \(files[0]) \(lapse)")
            }
            context.successor.withLock { $0 = fresh }
            next.loaded = stamps
            next.problem = nil
            return true
        } catch {
            next.problem = error.description
            return false
        }
    }
}

/// File metadata that changes whenever one of the files is written, replaced, removed or given other permissions.
/// Symbolic links are followed.
public struct FileStamps: Equatable, Sendable {
    private var stamps: [[Int]] = []
    fileprivate var pipe: String?

    public init(_ paths: [String]) {
        for path in paths {
            var status = stat()
            let isThere = stat(path, &status) == 0
            if isThere, status.st_mode & S_IFMT == S_IFIFO {
                pipe = path
                continue
            }
            #if os(Linux)
            let changed = status.st_ctim
            #else
            let changed = status.st_ctimespec
            #endif
            let inode = Int(truncatingIfNeeded: status.st_ino)
            stamps.append(isThere ? [inode, Int(status.st_size), changed.tv_sec, changed.tv_nsec] : [])
        }
    }
}
