/// Generates the shell completion scripts of `ai-memory`.
///
/// Each script walks the words typed so far to find the command, then offers the words that may follow it. If none
/// matches, the shell offers file names.
enum CompletionScript: String, CaseIterable {
    case bash, elvish, fish, powershell, zsh

    /// Each command with the words that may follow it. Neither contains shell metacharacters.
    private typealias Offers = [(command: String, words: String)]

    func text(for program: Subcommand) -> String {
        let offers: Offers = program.routes.map { route in
            let options = route.options.flatMap { ["--" + $0.name] + ($0.letter.map { ["-\($0)"] } ?? []) }
            let words = route.command.actions.map(\.name) + route.positionals.flatMap(\.choices) + options + ["--help"]
            return (route.words, words.joined(separator: " "))
        }
        return switch self {
        case .bash: Self.bash(program.name, offers)
        case .elvish: Self.elvish(program.name, offers)
        case .fish: Self.fish(program.name, offers)
        case .powershell: Self.powershell(program.name, offers)
        case .zsh: Self.zsh(program.name, offers)
        }
    }

    private static func lines(_ offers: Offers, _ line: (String, String) -> String) -> String {
        offers.map { "        " + line($0.command, $0.words) }.joined(separator: "\n")
    }

    private static func bash(_ name: String, _ offers: Offers) -> String {
        """
        _\(name)() {
            local -A offers=(
        \(lines(offers) { "['\($0)']='\($1)'" })
            )
            local found='\(name)' word
            for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
                [[ $word =~ ^[a-z-]+$ && -n ${offers[$found $word]-} ]] && found="$found $word"
            done
            mapfile -t COMPREPLY < <(compgen -W "${offers[$found]}" -- "${COMP_WORDS[COMP_CWORD]}")
        }
        complete -o default -F _\(name) \(name)
        """
    }

    private static func zsh(_ name: String, _ offers: Offers) -> String {
        """
        #compdef \(name)
        _\(name)() {
            local -A offers=(
        \(lines(offers) { "'\($0)' '\($1)'" })
            )
            local found='\(name)' word longer
            for word in "${(@)words[2,CURRENT-1]}"; do
                longer="$found $word"
                [[ -n ${offers[$longer]-} ]] && found=$longer
            done
            compadd -- ${=offers[$found]} || _files
        }
        if [[ $funcstack[1] == _\(name) ]]; then _\(name) "$@"; else compdef _\(name) \(name); fi
        """
    }

    private static func fish(_ name: String, _ offers: Offers) -> String {
        """
        function __\(name)_offers
            set -l commands \\
        \(lines(offers) { command, _ in "'\(command)' \\" })

            set -l offers \\
        \(lines(offers) { "'\($1)' \\" })

            set -l found '\(name)'
            for word in (commandline -opc)[2..-1]
                contains -- "$found $word" $commands; and set found "$found $word"
            end
            string split -- ' ' $offers[(contains -i -- $found $commands)]
        end
        complete -c \(name) -a '(__\(name)_offers)'
        """
    }

    private static func elvish(_ name: String, _ offers: Offers) -> String {
        """
        set edit:completion:arg-completer[\(name)] = {|@words|
            var offers = [
        \(lines(offers) { "&'\($0)'=[\($1)]" })
            ]
            var found = '\(name)'
            for word $words[1..-1] {
                if (has-key $offers $found' '$word) { set found = $found' '$word }
            }
            all $offers[$found]
            edit:complete-filename $words[-1]
        }
        """
    }

    private static func powershell(_ name: String, _ offers: Offers) -> String {
        """
        Register-ArgumentCompleter -Native -CommandName '\(name)' -ScriptBlock {
            param($typed, $ast, $cursor)
            $offers = @{
        \(lines(offers) { "'\($0)' = '\($1)'" })
            }
            $found = '\(name)'
            foreach ($word in $ast.CommandElements | Select-Object -Skip 1) {
                if ($word.Extent.EndOffset -lt $cursor -and $offers.ContainsKey("$found $word")) { $found = "$found \
        $word" }
            }
            $offers[$found].Split(' ') | Where-Object { $_.StartsWith($typed) }
        }
        """
    }
}
