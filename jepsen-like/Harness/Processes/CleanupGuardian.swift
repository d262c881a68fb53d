import Foundation
import Synchronization

/// Cleans up after a run if the harness itself is killed.
///
/// A background shell waits on a pipe that closes when this process exits. It then kills every process group and
/// removes every network namespace in a list file, and deletes the data directory. After a normal shutdown it has
/// nothing to do. The list must contain only resources that this run created.
public final class CleanupGuardian: Sendable {
    private struct State {
        /// The latest process group of each node. Older ones are dropped, because the system may reuse their ids.
        var groups: [String: Int32] = [:]
        var namespaces: Set<String> = []
    }
    private let path: String
    private let directory: String
    private let pipe = Pipe()
    private let shell = Process()
    private let state = Mutex(State())

    /// Starts the cleanup shell.
    /// - Parameter directory: The directory to delete if this process dies, or an empty string to delete none.
    public init(listPath: String, removing directory: String) throws(HarnessError) {
        path = listPath
        self.directory = directory
        shell.executableURL = URL(fileURLWithPath: "/bin/sh")
        // `read` returns when the pipe's last writer closes it, so child processes must not inherit the pipe.
        shell.arguments = [
            "-c",
            """
            trap '' INT TERM HUP
            read -r word
            [ "$word" = done ] && exit 0
            while read -r kind name; do
              case $kind in
              group) kill -9 -- "-$name" 2> /dev/null ;;
              namespace) ip netns del "$name" 2> /dev/null ;;
              esac
            done < "$1"
            sleep 0.2
            [ -n "$2" ] && rm -rf "$2"
            rm -f "$1"
            """, "guardian", listPath, directory,
        ]
        shell.standardInput = pipe
        shell.standardOutput = FileHandle.nullDevice
        shell.standardError = FileHandle.nullDevice
        try write()
        do { try shell.run() } catch { throw HarnessError("cannot start the clean-up shell: \(error)") }
        // Foundation closes the read end itself. The write end must not leak into the node processes.
        _ = fcntl(pipe.fileHandleForWriting.fileDescriptor, F_SETFD, FD_CLOEXEC)
    }

    /// Registers a node's process group to be killed, replacing the node's previous group.
    public func track(group: Int32, of node: String) throws(HarnessError) {
        state.withLock { $0.groups[node] = group }
        try write()
    }
    /// Registers a network namespace to be removed.
    public func track(namespace: String) throws(HarnessError) {
        state.withLock { _ = $0.namespaces.insert(namespace) }
        try write()
    }

    /// Makes the shell exit without cleaning up, once the harness has cleaned up itself.
    public func dismiss() {
        // The write fails only if the shell has already exited.
        try? pipe.fileHandleForWriting.write(contentsOf: Data("done\n".utf8))
        shell.waitUntilExit()
        unlink(path)
    }

    private func write() throws(HarnessError) {
        let text = state.withLock { state in
            state.groups.values.sorted().map { "group \($0)\n" }.joined()
                + state.namespaces.sorted().map { "namespace \($0)\n" }.joined()
        }
        do { try Data(text.utf8).write(to: URL(fileURLWithPath: path), options: .atomic) } catch {
            throw HarnessError("cannot write \(path): \(error)")
        }
    }
}
