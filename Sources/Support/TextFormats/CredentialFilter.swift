import Foundation

/// Replaces text that looks like a credential. It goes by form alone, so it misses a password in plain prose.
public struct CredentialFilter: Sendable {
    /// The first group of a pattern is the text before the credential, which stays. Patterns are slow, so each runs on an
    /// ASCII text only if that contains one of its cues, in any case. Other letters and digits may match ASCII ones.
    private typealias Rule = (cues: [String], pattern: String)

    private static let mark = "[credential]"
    private static let names =
        "password|passwd|passphrase|pwd|[_-]pass|secret|token|credentials?|(?:api|access|private|account)[_ -]?key"
        + #"|(?<!primary|foreign|sort|partition|cache)_key|(?-i:\bPASS(?==))"#
    /// What stands between a name and its value in settings, source code, escaped JSON and Markdown.
    private static let assignment =
        #"[\\"'*`]{0,3}[ \t]{0,20}"#
        + #"(?:: ?(?:&?str(?:ing)?\??|SecretStr|Optional\[str\]|str \| None) ?=|:=|=>|[:=])(?:\*\*)?[ \t]{0,20}"#
    private static let types =
        "string|str|number|boolean|bool|u?int(?:eger|32|64)?|bytes?|text|char|varchar|any|unknown|object|buffer|data"
        + "|uuid|secretstr|secretstring|securestring|null|nil|none|undefined|true|false"
    /// What source code has in the place of a secret.
    private static let code = [
        // A type or a constant.
        #"(?i:(?:[&*]|\[\])?(?:\#(types))(?:\[\]|\(\d+\))?[?!]?)\#(end)"#,
        #"(?:Option|Optional|Vec|Array|[Ll]ist|[Dd]ict|Map|Mapped|Record|Promise|Annotated|Secret)[<\[]"#,
        #"[A-Z][A-Za-z]{0,30}(?:Token|Key|Credentials?)(?:[;,)]| [}|])"#,
        #"(?<=: )Token\#(end)"#, #"(?:hashed|new|old|current|access|refresh|auth)_?(?i:password|token)[,;)]\#(end)"#,
        // A variable of a shell or a template, or a placeholder.
        #"["']?(?:\$\{?[A-Z_]{2,60}\}?|\$\{[\w.]{1,60}\}|<[A-Za-z_ -]{1,40}>)["']?\#(end)"#, #"["']?(?:\$\(|\$?\{\{)"#,
        // A call, a member or a variable.
        #"await |[A-Za-z_][A-Za-z_.:]{1,60}[(\[](?:["')]|[A-Za-z_.]{1,40}[,)\]]\#(end)|\d{1,3}\)\#(end))"#,
        #"(?:self|this|process|import|os|env|req|request|config|settings|args|options|props|var)\.[A-Za-z_]"#,
        #"[a-z][A-Za-z_.]{0,60}\.[A-Za-z_]{0,30}(?i:password|token|secret|key)\#(end)"#,
        #"(?:(?<= = )(?:password|token)|api_key|apiKey|(?:password|token)[,;)])\#(end)"#,
    ].joined(separator: "|")
    private static let end = #"(?=[,;:.)}\]>`]{0,5}(?:\s|\z))"#
    /// Ends the name of a setting that is about a credential, such as `token_limit`.
    private static let quantities = #"(?:count|limit|length|size|ttl)\b"#
    /// Follows *the password is* in a sentence that does not give it.
    private static let states = #"(?:expired|required|incorrect|invalid|wrong|missing|stored|hashed)\#(end)"#
    private static let isSecret = #"(?!\[credential\]|(?-i:\#(code)))"#
    private static let value = #"\#(isSecret)(?:\\?"[^"\n]{1,500}"|'[^'\n]{1,500}'|[^\s"']{4,})"#
    /// The other arguments of a command, which may continue on further lines.
    private static let arguments = #"(?:\\\n|[^\n|;&]){0,200}?"#
    /// Commands, and what comes directly before a password among their arguments.
    private static let commands = [
        (#"(?:docker|podman|buildah|skopeo|nerdctl|oras|registry|az|acr|oc|cf) login"#, "-p[ =]?"),
        (#"mongo(?:sh|dump|restore|export|import)?|cqlsh|cypher-shell|useradd|usermod|twine upload"#, "-p ?"),
        (#"mysql\w{0,10}|mariadb|7z[az]?|rar|unrar"#, "-p"), ("redis-cli|valkey-cli", "(?:-a|AUTH|auth) "),
        (#"sqlcmd|bcp|zip|unzip|ipmitool|mosquitto_[ps]ub"#, "-P ?"), ("ssh-keygen", "-[NP] "),
        (#"ldap[a-z]{3,7}|add-(?:generic|internet)-password"#, "-w ?"), ("openssl", "(?:-k |pass:)"),
        ("keytool|jarsigner", "-(?:src|dest)?storepass "), ("keytool|jarsigner", "-(?:src|dest)?keypass "),
        ("smbclient", #"-U ?[^\s%]{1,100}%"#), ("https?(?= )|xh", #"(?:-a|--auth) [^\s:]{1,100}:"#),
        ("curl", #"(?:-u|-U |--user=|--proxy-user )[^\s:]{1,100}:"#), ("lftp", #"-u [^\s,]{1,100},"#),
        (
            "htpasswd|mosquitto_passwd",
            #"-(?:(?=\w{0,4}n)\w{0,4}b\w{0,4}|(?!\w{0,4}n)\w{0,4}b\w{0,4}(?: -\w)*+ \S+) \S+ "#
        ),
        ("rabbitmqctl", #"(?:add_user|change_password) \S+ "#), ("gh secret set", "(?:-b|--body) "),
        ("sqlplus", #"\w{1,100}/"#), ("nmcli|mysqladmin|influx", "-?password "),
        ("config(?:ure)? set", #"\S{0,100}(?i:password|token|secret_access_key) "#),
    ]
    /// The parts of a long name in source code. Random text almost never consists of these alone.
    private static let nameParts = [
        // A word with a vowel.
        #"[A-Z]?(?=[a-z]{0,4}[aeiouy])[a-z]{3,}+|[AEIOU][a-z]++|[A-Z][aeiouy][a-z]*+"#,
        // An abbreviation.
        #"(?<![A-Za-z\d])(?:[a-z]{1,4}+|[A-Z]++)(?![A-Za-z])|[A-Z]{2,5}(?=[A-Z][a-z]{3})"#,
        // A number or a separator.
        #"(?<![A-Za-z])\d++|\d++(?![A-Za-z])|\d{3,}+|[_-]"#,
    ].joined(separator: "|")
    /// Such a name with a date or a leading number, which passphrases lack, or a migration's time and first word.
    private static let codeName =
        #"(?=[\w-]{0,100}20\d{6}|(?:[A-Z]{1,10}-?)?\d{3,}[_-])(?>\#(nameParts)){1,60}+(?![\w+=-])"#
        + #"|20\d{12}_[A-Z][a-z]{2}"#
    /// A text that matches `names` contains one of these.
    private static let nameCues = ["pass", "pwd", "secret", "token", "credential", "key"]
    private static let rules: [Rule] = [
        (
            ["-----BEGIN "],
            #"()-----BEGIN [A-Z ]{0,30}PRIVATE KEY[A-Z ]{0,10}-----[\s\S]*?(?:-----END [A-Z ]{1,50}-----|\z)"#
        ),
        // The password in a URL, and in the option of curl.
        (["://"], #"(://[^\s/:@]{0,100}:)(?!\$\{\w+\}@)[^\s/]{1,200}(?=@)"#),
        (["-u"], #"(\s(?:-u|--user) ["']?[^\s:]{1,100}:)(?!(?<=\d:)\d+\s)\#(isSecret)[^\s"']+"#),
        // The address of a Slack webhook is its key.
        (["slack"], #"(hooks\.slack\.com/services/)[\w/]+"#),
        // Keys with the prefix of their issuer, and JSON Web Tokens.
        (
            ["_", "sk-", "glpat-", "xox", "pypi-", "AIza"],
            #"()\b(?:mneme_|sk-|[sr]k_(?:live|test)_|gh[pousr]_|github_pat_|glpat-|xox[a-z]-|hf_|npm_|pypi-|AIza)"#
                + #"(?=[\w-]{0,100}[A-Z\d])[\w-]{16,}"#
        ),
        (["AKIA", "ASIA"], #"()\b(?:AKIA|ASIA)[A-Z\d]{16}\b"#),
        (["eyJ"], #"()(?<![\w-])eyJ[\w-]{8,}+\.[\w-]{8,}+\.[\w-]*"#),
        (
            ["bearer", "authorization"],
            #"(?i)(\b(?:bearer|authorization: *(?:basic|token)) +)(?=\S{0,100}[\d=_]|\S{16})[\w.~+/=-]{8,}"#
        ),
        // The value of a setting or an option whose name suggests a secret.
        (nameCues, #"(?i)((?:\#(names))(?:[_-](?!\#(quantities))\w{1,30})?\#(assignment))\#(value)"#),
        (["</"], #"(?i)(<(?:\#(names))>)[^<\s]{4,500}(?=</)"#),
        (["password", "identified"], #"(?i)(\b(?:password|identified by) )'[^'\n]{1,500}'"#),
        (["pass"], #"(\bsshpass -p ?|\brequirepass |\bmachine \S+\s+login \S+\s+password )\#(value)"#),
        (["vault", "net user"], #"(\bvault login (?![-a-z]+=|-)|\bnet user \S+ (?=\S+ /))\#(value)"#),
        (
            ["echo"],
            #"(\becho (?:-n )?)\#(value)(?= ?\|\#(arguments)(?:--password-stdin|--with-token|sudo -S|chpasswd))"#
        ),
        (
            nameCues,
            #"(?i)(--[a-z-]{0,20}(?:\#(names)|pass(?<=--pass)) (?!-)"#
                + #"|\b(?:password|passphrase) is:? (?!\#(states)))\#(value)"#
        ),
        (nameCues, #"(?i)(\b(?:\#(names)) (?:is:? )?)\#(isSecret)(?=\S{0,100}\d)\S{8,}"#),
        // A long run of both cases and digits. Commit hashes and UUIDs have only one case.
        (
            (0...9).map { String($0) },
            #"()(?<![\w+-])(?=[\w+-]{32})(?=[\w+-]{0,100}[a-z])(?=[\w+-]{0,100}[A-Z])(?=(?:[A-Za-z_+-]{0,100}\d){3})"#
                + #"(?!\#(codeName))[\w+-]{32,}=*"#
        ),
    ]

    private let expressions: [(cues: [[UInt8]]?, expression: NSRegularExpression)]

    /// Compiles the patterns, which takes some milliseconds.
    public init() throws { try self.init(usesCues: true) }

    /// - Parameter usesCues: False runs every pattern on every text, which is the reference for tests.
    package init(usesCues: Bool) throws {
        let options: [Rule] = Self.commands.map { command, option in
            let pattern = #"(\b(?:\#(command))\b\#(Self.arguments)\s\#(option))(?!-|[\d.]+:\d)\#(Self.value)"#
            return (Self.literalStarts(of: command), pattern)
        }
        expressions = try (Self.rules + options).map { rule in
            (usesCues ? rule.cues.map(Self.folded) : nil, try NSRegularExpression(pattern: rule.pattern))
        }
    }

    /// Replaces the credentials in `text`, and returns their number.
    public func redact(_ text: inout String) -> Int {
        var count = 0
        let isASCII = text.utf8.allSatisfy { $0 < 0x80 }
        var folded = Self.folded(text)
        for (cues, expression) in expressions {
            if isASCII, let cues, !cues.contains(where: { Self.contains($0, in: folded) }) { continue }
            let range = NSRange(location: 0, length: text.utf16.count)
            let found = expression.numberOfMatches(in: text, range: range)
            guard found > 0 else { continue }
            count += found
            text = expression.stringByReplacingMatches(in: text, range: range, withTemplate: "$1" + Self.mark)
            folded = Self.folded(text)
        }
        return count
    }

    /// Returns the letters and digits with which each alternative of a pattern must start, and each must have
    /// some. Alternatives within a group only add cues.
    private static func literalStarts(of pattern: String) -> [String] {
        pattern.split(separator: "|").map { alternative in
            let rest = alternative.trimmingPrefix("(?:")
            let start = rest.prefix { $0.isLetter || $0.isNumber }
            return String(rest.dropFirst(start.count).hasPrefix("?") ? start.dropLast() : start)
        }
    }

    private static func folded(_ text: String) -> [UInt8] { text.utf8.map(ASCII.lowercased) }

    private static func contains(_ cue: [UInt8], in text: [UInt8]) -> Bool {
        text.withUnsafeBytes { bytes in
            guard var next = bytes.baseAddress, bytes.count >= cue.count else { return false }
            let end = next + bytes.count - cue.count + 1
            while let found = memchr(next, Int32(cue[0]), end - next) {
                if memcmp(found, cue, cue.count) == 0 { return true }
                next = UnsafeRawPointer(found) + 1
            }
            return false
        }
    }
}
