import ArgumentParser
import ClusterTools
import Foundation
import JSON
import Posix
import SharedIndex
import Version

/// The `mneme-index` command. It exits with 0 on success, 1 on failure, 2 on a usage error, and 78 if the settings or
/// the database can never work.
@main
struct MnemeIndex: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mneme-index",
        abstract: "Keep a copy of Mneme clusters in PostgreSQL.",
        discussion: """
            Get started:
              mneme-index run --endpoints HOST:PORT --postgres postgresql://USER@HOST/DATABASE
              psql DATABASE -c 'SELECT namespace, title FROM mneme.memories'
            """,
        version: "mneme-index \(productVersion)",
        subcommands: [
            RunCommand.self, WaitCommand.self, SearchCommand.self, EmbedCommand.self, StatusCommand.self,
            VerifyCommand.self, RepairCommand.self, RemoveCommand.self,
        ])

    static func main() async {
        signal(SIGPIPE, SIG_IGN)
        guard CommandLine.arguments.count > 1 else { end(2, saying: helpMessage()) }
        do {
            var command = try parseAsRoot()
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
        } catch let error as IndexError {
            end(error.isPermanent ? EX_CONFIG : 1, saying: "Error: \(error.description.escapedLine)")
        } catch {
            let code = exitCode(for: error)
            // A usage error quotes arguments, among which may be the database's address.
            let message = DatabaseAddress.redacting(CommandLine.arguments, in: fullMessage(for: error))
            guard code.isSuccess else { end(code == .validationFailure ? 2 : code.rawValue, saying: message) }
            print(block: message)
        }
        guard let failure = Console.outputFailure else { end(0) }
        end(1, saying: failure == EPIPE ? "" : "Error: cannot write to standard output: \(SystemText.error(failure))")
    }

    static func end(_ code: Int32, saying message: String = "") -> Never {
        if !message.isEmpty { Console.error(block: message) }
        // `exit` would tear down OpenSSL while another thread uses it.
        _exit(code)
    }
}

/// Prints one line. It shadows `Swift.print`, which does not escape control characters.
func print(_ text: String) { print(block: text.escapedLine) }

func print(block text: String) { Console.write(text + "\n") }

/// Returns an environment variable, unless it is unset or empty.
func variable(_ name: String) -> String? { ProcessInfo.processInfo.environment[name].flatMap { $0.isEmpty ? nil : $0 } }
