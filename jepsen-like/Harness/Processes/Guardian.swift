import Foundation
import Synchronization

/// Cleans up behind a harness that cannot do it any more because it was killed itself.
///
/// A shell waits for the end of this process, which closes a pipe, and then ends every process group and removes
/// every network namespace and directory that is still written down. In an orderly end there is nothing left for it.
/// The shell's list must name only what this run created.
public final class Guardian: Sendable {
    private struct State {
        /// Process groups by the name of their node: the last one of each, so that no number stays that others may get.
        var groups: [String: Int32] = [:]
        var namespaces: Set<String> = []
    }
    private let path: String
    private let directory: String
    private let pipe = Pipe()
    private let shell = Process()
    private let state = Mutex(State())

    /// - Parameter directory: removed with everything else when this process dies; empty keeps it.
    public init(listPath: String, removing directory: String) throws(HarnessError) {
        path = listPath
        self.directory = directory
        shell.executableURL = URL(fileURLWithPath: "/bin/sh")
        // `read` ends when the last writer of the pipe is gone. Children must not inherit it, and do not.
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
        // Foundation closes its own end for reading; ours for writing must not leak into the nodes.
        _ = fcntl(pipe.fileHandleForWriting.fileDescriptor, F_SETFD, FD_CLOEXEC)
    }

    public func watch(group: Int32, of node: String) throws(HarnessError) {
        state.withLock { $0.groups[node] = group }
        try write()
    }
    public func watch(namespace: String) throws(HarnessError) {
        state.withLock { _ = $0.namespaces.insert(namespace) }
        try write()
    }

    /// Everything is cleaned up already.
    public func dismiss() {
        // The shell may be gone, then there is nobody to tell.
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
