import ArgumentParser

/// `mneme completions`: prints the completion script that ArgumentParser generates for a shell.
struct CompletionsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "completions", abstract: "Print the completion script for a shell.",
        discussion: """
            mneme completions bash > ~/.local/share/bash-completion/completions/mneme
            mneme completions zsh > ~/.zfunc/_mneme
            mneme completions fish > ~/.config/fish/completions/mneme.fish
            """)

    enum Shell: String, CaseIterable, ExpressibleByArgument { case bash, zsh, fish }

    @Argument(help: "The shell.")
    var shell: Shell

    func run() {
        let scripts: CompletionShell = shell == .bash ? .bash : shell == .zsh ? .zsh : .fish
        print(block: Mneme.completionScript(for: scripts))
    }
}
