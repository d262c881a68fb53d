import ArgumentParser
import Foundation
import Operations

/// `mneme keys token`: signs a token with an issuer's private key. It contacts no node.
struct TokenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token", abstract: "Sign a token for an agent, and print it.",
        discussion: """
            mneme keys create --issuer issuer.pem --generate --agent 'ai:*' --may write --in 'agents/**'
            mneme keys token --issuer issuer.pem --agent ai:scout --may write --in agents/scout

            An agent uses its token like the secret of a key, in MNEME_API_KEY. It may do what both the token and the \
            issuer's key allow. No node is contacted, and nothing is stored.
            """)

    @Option(help: ArgumentHelp("The issuer's Ed25519 private key (PEM).", valueName: "file"))
    var issuer: String
    @Option(help: "The agent that the token acts as.")
    var agent: String
    @OptionGroup var permissions: GrantArguments
    @Option(help: "Lifetime of the token, such as 10m or 12h. (default: 1h)", transform: TimeSpan.seconds)
    var expiresIn: Int64?

    func run() throws {
        let seconds = expiresIn ?? 3_600
        guard (1...MemoryOperations.keySecondsMax).contains(seconds) else {
            throw ValidationError("--expires-in must be between 1s and 100 years")
        }
        let end = Int64(Date().timeIntervalSince1970.rounded(.up)) + seconds
        do {
            let grants = try permissions.grants().map(Grant.init(json:))
            let token = Token(agentID: agent, grants: grants, expiryNanoseconds: end * 1_000_000_000)
            print(try token.signed(with: SigningKey.privateKey(issuer)))
        } catch let error as OperationError {
            guard case .invalid(let problem) = error.reason else { throw error }
            throw ValidationError(problem)
        }
    }
}
