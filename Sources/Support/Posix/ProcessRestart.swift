import Foundation

/// Replaces this process with a new start of the same command line.
public enum ProcessRestart {
    /// - Parameter input: The new standard input. It is kept in a file without a name, in memory if possible.
    public static func run(environment: [String: String], input: [UInt8]) throws(ToolError) -> Never {
        let descriptor = unnamedFile()
        guard descriptor >= 0, Descriptor.write(input, to: descriptor) == nil,
            lseek(descriptor, 0, SEEK_SET) == 0, dup2(descriptor, STDIN_FILENO) >= 0
        else { throw ToolError("keep the input for a restart", errno: errno) }
        // The threads of Dispatch block all signals, and the new process would inherit that.
        var noSignals = sigset_t()
        sigemptyset(&noSignals)
        pthread_sigmask(SIG_SETMASK, &noSignals, nil)
        let variables = environment.map { strdup("\($0.key)=\($0.value)") } + [nil]
        execve(SystemText.ownExecutable(), CommandLine.unsafeArgv, variables)
        throw ToolError("restart", errno: errno)
    }

    /// Returns a descriptor, or -1. Some containers and sandboxes have no writable `/dev/shm`.
    private static func unnamedFile() -> Int32 {
        let name = "/mneme-" + UUID().uuidString
        let descriptor = shm_open(name, O_RDWR | O_CREAT | O_EXCL, 0o600)
        if descriptor >= 0, shm_unlink(name) == 0 { return descriptor }
        return tmpfile().map(fileno) ?? -1
    }
}
