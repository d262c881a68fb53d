import Foundation

/// Replaces text that looks like a credential. It goes by form alone, so it misses a password in plain prose.
public struct CredentialFilter: Sendable {
    private static let mark = "[credential]"
    private static let names =
        "password|passwd|passphrase|pwd|[_-]pass|secret|token|credentials?|(?:api|access|private|account)[_ -]?key"
        + #"|(?<!primary|foreign|sort|partition|cache)_key|(?-i:\bPASS(?==))"#
    /// What stands between a name and its value in settings, source code, escaped JSON and Markdown.
    private static let assignment = #"[\\"'*`]{0,3}[ \t]{0,20}(?:: ?str(?:ing)? ?=|:=|=>|[:=])(?:\*\*)?[ \t]{0,20}"#
    private static let value = #"(?!\[credential\])(?:\\?"[^"\n]{1,500}"|'[^'\n]{1,500}'|[^\s"']{4,})"#
    /// The first group of each pattern is the text before the credential, which stays.
    private static let patterns = [
        #"()-----BEGIN [A-Z ]{0,30}PRIVATE KEY[A-Z ]{0,10}-----[\s\S]*?(?:-----END [A-Z ]{1,50}-----|\z)"#,
        // The password in a URL, and in the option of curl.
        #"(://[^\s/:@]{0,100}:)[^\s/]{1,200}(?=@)"#, #"(\s(?:-u|--user) ["']?[^\s:]{1,100}:)[^\s"']+"#,
        // The address of a Slack webhook is its key.
        #"(hooks\.slack\.com/services/)[\w/]+"#,
        // Keys with the prefix of their issuer, and JSON Web Tokens.
        #"()\b(?:mneme_|sk-|[sr]k_(?:live|test)_|gh[pousr]_|github_pat_|glpat-|xox[a-z]-|hf_|npm_|pypi-|AIza)"#
            + #"(?=[\w-]{0,100}[A-Z\d])[\w-]{16,}"#,
        #"()\b(?:AKIA|ASIA)[A-Z\d]{16}\b"#, #"()(?<![\w-])eyJ[\w-]{8,}+\.[\w-]{8,}+\.[\w-]*"#,
        #"(?i)(\b(?:bearer|authorization: *(?:basic|token)) +)(?=\S{0,100}[\d=_]|\S{16})[\w.~+/=-]{8,}"#,
        // The value of a setting or an option whose name suggests a secret.
        #"(?i)((?:\#(names))(?:[_-]\w{1,30})?\#(assignment))\#(value)"#,
        #"(?i)(<(?:\#(names))>)[^<\s]{4,500}(?=</)"#, #"(?i)(\b(?:password|identified by) )'[^'\n]{1,500}'"#,
        #"(\b(?:mysql|mariadb)[^\n]{0,200}? -p|\bsshpass -p ?)\#(value)"#,
        #"(?i)(--[a-z-]{0,20}(?:\#(names)) |\b(?:password|passphrase) is:? )\#(value)"#,
        #"(?i)(\b(?:\#(names)) (?:is:? )?)(?=\S{0,100}\d)\S{8,}"#,
        // A long run of both cases and digits. Commit hashes and UUIDs have only one case.
        #"()(?<![\w+-])(?=[\w+-]{0,100}[a-z])(?=[\w+-]{0,100}[A-Z])(?=(?:[A-Za-z_+-]{0,100}\d){3})[\w+-]{32,}=*"#,
    ]

    private let expressions: [NSRegularExpression]

    /// Compiles the patterns, which takes some milliseconds.
    public init() throws { expressions = try Self.patterns.map { try NSRegularExpression(pattern: $0) } }

    /// Replaces the credentials in `text`, and returns their number.
    public func redact(_ text: inout String) -> Int {
        var count = 0
        for expression in expressions {
            let range = NSRange(location: 0, length: text.utf16.count)
            let found = expression.numberOfMatches(in: text, range: range)
            guard found > 0 else { continue }
            count += found
            text = expression.stringByReplacingMatches(in: text, range: range, withTemplate: "$1" + Self.mark)
        }
        return count
    }
}
