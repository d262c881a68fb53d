import Dispatch
import Glibc
import Retry
import Service

/// Reports that the files in some folders may have changed. The folders need not exist yet.
enum FolderWatch {
    /// The longest time between two reports, because inotify misses mounts and changes made by other machines.
    static let silenceMax = Duration.seconds(30)
    /// The delay of a report, which lets a series of changes end. If the user has reached a limit of inotify,
    /// reports come at twice this interval.
    private static let delay = Duration.milliseconds(100)

    /// Runs until the task is cancelled. The first report comes when the folders are being watched.
    static func run(_ folders: [String], report: @Sendable () -> Void) async {
        let events = Activity()
        let descriptor = inotify_init1(O_NONBLOCK | O_CLOEXEC)
        let source = descriptor < 0 ? nil : DispatchSource.makeReadSource(fileDescriptor: descriptor, queue: .global())
        source?.setEventHandler {
            var buffer = [UInt8](repeating: 0, count: 4_096)
            while read(descriptor, &buffer, 4_096) > 0 {}
            events.signal()
        }
        source?.setCancelHandler { close(descriptor) }
        source?.resume()
        defer { source?.cancel() }
        let listener = events.makeListener()
        var isWatching = false
        while await listener.wait(atLeast: delay, atMost: isWatching ? silenceMax : .zero) {
            await Task.pause(for: delay)
            isWatching = descriptor >= 0 && folders.allSatisfy { watch($0, with: descriptor) }
            report()
        }
    }

    /// Watches a folder, or else its nearest ancestor for new entries, and the folders above for being renamed.
    /// - Returns: False if a change could go unnoticed.
    private static func watch(_ folder: String, with descriptor: Int32) -> Bool {
        func add(_ path: String, _ events: Int32) -> Bool {
            inotify_add_watch(descriptor, path, UInt32(events | IN_MOVE_SELF | IN_DELETE_SELF | IN_MASK_ADD)) >= 0
                || errno == EACCES
        }
        let arrivals = IN_CREATE | IN_MOVED_TO
        var path = folder.hasPrefix("/") ? "/" : "./"
        for name in folder.split(separator: "/") {
            let child = path + name + "/"
            // The second check finds a child that was created before the watch began.
            guard access(child, F_OK) == 0 else { return add(path, arrivals) && access(child, F_OK) != 0 }
            guard add(path, 0) else { return false }
            path = child
        }
        return add(path, arrivals | IN_DELETE | IN_MOVED_FROM | IN_CLOSE_WRITE)
    }
}
