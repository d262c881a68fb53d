import ClusterTools
import Foundation
import JSON
import LegacyCLI
import PersonalNode
import Posix
import Server

/// Sets up and ends the process for every command, so that the exit code is correct even if writing the output fails.
enum ProcessLifecycle {
    private static let isNode = [["serve"], ["personal", "run"]].contains {
        Program.fromCommand(Array(CommandLine.arguments.dropFirst())).starts(with: $0)
    }
    /// How long an exiting node waits for its final log lines to be read.
    private static let drainSeconds = 2

    static func begin() {
        SandboxDirectories.ignore()
        if isNode {
            TerminationSignal.exitOnSignal()
        } else if getpid() == 1 {
            // Process 1 of a container receives only the signals for which it has a handler.
            for number in [SIGINT, SIGTERM] { signal(number) { _exit(128 + $0) } }
        }
        // A closed pipe or a file size limit should fail the write instead of killing the process.
        for number in [SIGPIPE, SIGXFSZ] { signal(number, SIG_IGN) }
        // A closed standard descriptor would be reused for the next file or socket, which would then receive the
        // output. Its replacement is opened in the opposite mode, so that using it still fails.
        for descriptor in [STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO] where fcntl(descriptor, F_GETFD) < 0 {
            _ = open("/dev/null", descriptor == STDIN_FILENO ? O_WRONLY : O_RDONLY)
        }
    }

    /// Skips the exit handlers, which would tear down OpenSSL while another thread uses it. No output is buffered.
    static func end(_ code: Int32, saying message: String = "") -> Never {
        if isNode {
            DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(drainSeconds)) { _exit(code) }
            NodeOutput.drain()
        }
        if !message.isEmpty { Console.error(block: message) }
        guard let failure = Console.outputFailure else { _exit(code) }
        // A reader such as `head` closed the pipe on purpose, so no message is needed.
        if failure != EPIPE {
            Console.error(
                "Error: cannot write to standard output: \(SystemText.error(failure)). The output is incomplete; "
                    + "whatever the command has changed stays changed")
        }
        _exit(code == ExitStatus.success ? ExitStatus.failure : code)
    }
}

/// Prints one line. It shadows `Swift.print`, which ignores write errors and does not escape control characters.
func print(_ text: String = "") { print(block: text.escapedLine) }

/// Prints multi-line text, such as a table.
func print(block text: String) { Console.write(text + "\n") }
