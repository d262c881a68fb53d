import ClusterTools
import Foundation
import JSON
import LegacyCLI
import Posix
import Server

/// The first and the last thing that every command does, so that its exit code is true wherever its output leads.
enum ProcessLife {
    private static let isNode = [["serve"], ["personal", "run"]].contains {
        Program.fromCommand(Array(CommandLine.arguments.dropFirst())).starts(with: $0)
    }
    /// How long the end of a node may wait for a reader of its last words.
    private static let lastWordsSeconds = 2

    static func begin() {
        if isNode {
            TerminationSignal.endAtOnce()
        } else if getpid() == 1 {
            // The first process of a container gets only the signals that it handles.
            for number in [SIGINT, SIGTERM] { signal(number) { _exit(128 + $0) } }
        }
        // A reader that goes away, or a limit on the size of files, is to be a failed write and not a sudden death.
        for number in [SIGPIPE, SIGXFSZ] { signal(number, SIG_IGN) }
        // A closed standard descriptor would go to the next file or socket, and the output with it. Its stand-in is
        // open the wrong way round, so that using it still fails.
        for descriptor in [STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO] where fcntl(descriptor, F_GETFD) < 0 {
            _ = open("/dev/null", descriptor == STDIN_FILENO ? O_WRONLY : O_RDONLY)
        }
    }

    static func end(_ code: Int32, saying message: String = "") -> Never {
        if isNode {
            DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(lastWordsSeconds)) { _exit(code) }
            NodeOutput.drain()
        }
        if !message.isEmpty { Console.error(block: message) }
        guard let failure = Console.outputFailure else { exit(code) }
        // A reader such as `head` left on purpose and needs no message.
        if failure != EPIPE {
            Console.error(
                "Error: cannot write to standard output: \(SystemText.error(failure)). The output is incomplete; "
                    + "whatever the command has changed stays changed")
        }
        exit(code == ExitStatus.success ? ExitStatus.failure : code)
    }
}

/// Prints one line. It takes the place of `Swift.print` in all commands, which drops errors and escapes nothing.
func print(_ text: String = "") { print(block: text.escapedLine) }

/// Prints a text whose line feeds are its own, such as a table.
func print(block text: String) { Console.write(text + "\n") }
