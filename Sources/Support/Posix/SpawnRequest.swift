import Foundation

/// The one wrapper around posix_spawn that starts all child processes.
///
/// A child gets its own process group and default signal handling. It inherits none of our open files: an inherited
/// socket would keep a connection alive after we closed it.
struct SpawnRequest {
    /// A path, or a name to be looked up in PATH.
    var executable: String
    /// The arguments, without the program's own name.
    var arguments: [String]
    /// These variables are added to the environment of this process. Nil removes one.
    var environment: [String: String?] = [:]
    var hasOwnSession = false
    /// The signals that the child ignores if this process does.
    var inheritedSignals: [Int32] = []

    /// - Parameter prepare: Adds the file actions that set up the child's descriptors.
    /// - Returns: The child's process ID, which is also its process group ID.
    func start(
        prepare: (inout posix_spawn_file_actions_t) -> Void
    ) throws(ToolError) -> pid_t {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        prepare(&actions)
        for descriptor in SpawnRequest.inheritable() { posix_spawn_file_actions_addclose(&actions, descriptor) }

        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var noSignals = sigset_t()
        sigemptyset(&noSignals)
        var allSignals = sigset_t()
        sigfillset(&allSignals)
        for number in inheritedSignals { sigdelset(&allSignals, number) }
        posix_spawnattr_setsigmask(&attributes, &noSignals)
        posix_spawnattr_setsigdefault(&attributes, &allSignals)
        posix_spawnattr_setpgroup(&attributes, 0)
        // Swift does not see `POSIX_SPAWN_SETSID`, which glibc and musl keep behind `_GNU_SOURCE`.
        let grouping: Int32 = hasOwnSession ? 0x80 : POSIX_SPAWN_SETPGROUP
        let flags = grouping | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF
        posix_spawnattr_setflags(&attributes, Int16(truncatingIfNeeded: Int(flags)))

        var words: [UnsafeMutablePointer<CChar>?] = ([executable] + arguments).map { strdup($0) }
        words.append(nil)
        defer { for word in words { free(word) } }
        var variables = environmentWords()
        defer { for variable in variables { free(variable) } }
        variables.append(nil)
        var processID: pid_t = 0
        let code = posix_spawnp(&processID, executable, &actions, &attributes, words, variables)
        guard code == 0 else { throw ToolError("start \(executable)", errno: code) }
        return processID
    }

    /// Returns the descriptors to close in the child: all open ones, plus a margin for those that other threads open
    /// meanwhile. An inherited socket would stay open after this process closes it, and its peer would wait forever.
    private static func inheritable() -> ClosedRange<Int32> {
        let spare: Int32 = 64
        // Without `/dev/fd`, cover the default limit of 1,024 open files.
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/dev/fd")) ?? ["960"]
        return 3...(names.compactMap { Int32($0) }.max() ?? 3) + spare
    }

    private func environmentWords() -> [UnsafeMutablePointer<CChar>?] {
        let all = ProcessInfo.processInfo.environment.mapValues(Optional.some).merging(environment) { $1 }
            .compactMapValues(\.self)
        return all.sorted { $0.key < $1.key }.map { strdup("\($0.key)=\($0.value)") }
    }
}
