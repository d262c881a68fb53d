import Foundation
import JSON
import MCP
import PersonalNode
import Posix
import TextFormats

/// The v0.6.3 settings from the environment and from `~/.config/ai-memory/config.toml`.
public struct LegacySettings: Sendable {
    private static let databaseDefault = "ai-memory.db"

    private let environment: [String: String]
    private let isCalledByLegacyName: Bool
    private var values: [String: JSONValue] = [:]
    /// The path of the configuration file, whether or not it exists.
    public let path: String
    public private(set) var isLoaded = false
    /// A description of the first invalid line in the file, if any.
    public private(set) var problem: String?
    /// Whether a line that is meant to set `api_key` is invalid.
    public private(set) var hasInvalidKey = false
    /// The path of a file that may hold settings but cannot be read.
    public private(set) var unreadablePath: String?

    /// The single API key that a v0.6.3 server requires.
    public var apiKey: String? { text("api_key") }

    /// - Parameter isCalledByLegacyName: Whether the program was invoked as `ai-memory`. Only then is the configuration
    ///   file read and the default database used when none is specified.
    /// - Throws: if the file is not UTF-8. Ignoring it could select the wrong store, or leave a store unprotected.
    public init(_ environment: [String: String], isCalledByLegacyName: Bool) throws(ToolError) {
        self.environment = environment.filter { !$0.value.isEmpty }
        self.isCalledByLegacyName = isCalledByLegacyName
        path = PersonalDirectory.home(environment) + "/.config/ai-memory/config.toml"
        guard isCalledByLegacyName, environment["AI_MEMORY_NO_CONFIG"] == nil else { return }
        guard let data = FileManager.default.contents(atPath: path) else {
            if FileManager.default.fileExists(atPath: path) { unreadablePath = path }
            return
        }
        guard let text = WrittenText.utf8(Array(data)) else { throw ToolError("\(path) is \(WrittenText.notUTF8)") }
        isLoaded = true
        read(String(decoding: text, as: UTF8.self))
    }

    /// Returns a value from the configuration file.
    /// - Parameter key: The key, prefixed with its table, as in `ttl.mid_ttl_secs`.
    public func value(_ key: String) -> JSONValue? { values[key] }

    private func text(_ key: String) -> String? { values[key]?.stringValue }

    /// Parses the subset of TOML that these settings use: tables, and single-line strings, numbers and booleans. An
    /// invalid line does not affect the others, because losing `db` would select the wrong store and losing `api_key`
    /// would leave it unprotected.
    private mutating func read(_ file: String) {
        // TOML also allows quoted names.
        func name(_ text: Substring) -> String { text.filter { !"\"' \t".contains($0) } }
        var table = ""
        var closing = String?.none
        for (index, written) in file.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let line = WrittenText.trimmed(String(written))
            let sides = line.split(separator: "=", maxSplits: 1)
            if let mark = closing {
                if line.contains(mark) { closing = nil }
            } else if line.isEmpty || line.hasPrefix("#") {
                continue
            } else if line.hasPrefix("["), let end = line.firstIndex(of: "]") {
                table = name(line[..<end].drop { $0 == "[" }) + "."
            } else if sides.count == 2 {
                let key = table + name(sides[0])
                let rest = WrittenText.trimmed(String(sides[1]))
                // Arrays and multi-line strings can span lines. No key that is used here has such a value, so skip
                // them.
                closing =
                    [("[", "]"), ("\"\"\"", "\"\"\"")].first { rest.hasPrefix($0) && !rest.dropFirst().contains($1) }?.1
                values[key] = Self.scalar(rest)
                if !table.isEmpty, Self.kind(of: name(sides[0])) != nil {
                    problem = problem ?? "line \(index + 1): \(name(sides[0])) must come before the first [table]"
                }
                guard let kind = Self.kind(of: key), values[key]?.kindName != kind else { continue }
                values[key] = nil
                hasInvalidKey = hasInvalidKey || key == "api_key"
                problem = problem ?? "line \(index + 1): \(key) must be of the type \(kind)"
            } else {
                hasInvalidKey = hasInvalidKey || line.hasPrefix("api_key")
                problem = problem ?? "line \(index + 1): expected key = value"
            }
        }
    }

    private static func scalar(_ text: String) -> JSONValue? {
        if let quote = text.first, quote == "\"" || quote == "'" {
            return .string(String(text.dropFirst().prefix { $0 != quote }))
        }
        let word = String(text.prefix { $0 != "#" && !$0.isWhitespace }.filter { $0 != "_" })
        return Bool(word).map { .bool($0) } ?? Int64(word).map { .integer($0) }
    }

    /// Returns the expected type of a key, or nil if the key is not used.
    private static func kind(of key: String) -> String? {
        switch key {
        case "db", "tier", "api_key", "ollama_url", "llm_model": "string"
        case "archive_on_gc", "identity.anonymize_default": "boolean"
        case "archive_max_days", "ttl.short_ttl_secs", "ttl.mid_ttl_secs", "ttl.long_ttl_secs": "integer"
        default: nil
        }
    }

    /// Resolves the path of the legacy database from the flag, `AI_MEMORY_DB` or the configuration file. Returns nil if
    /// there is none.
    public func database(flag: String?) -> String? {
        var path = flag ?? environment["AI_MEMORY_DB"]
        if isCalledByLegacyName, path == nil || path == Self.databaseDefault {
            path = text("db") ?? Self.databaseDefault
        }
        // MCP clients start servers without a shell, so `~` has to be expanded here.
        guard let path, path.hasPrefix("~/"), !FileManager.default.fileExists(atPath: path) else { return path }
        return PersonalDirectory.home(environment) + path.dropFirst()
    }

    /// Returns the language model for ai-memory's feature tiers `smart` and `autonomous`, or nil for any other tier.
    public func languageModel(for tier: ServerCapabilities.FeatureTier?) -> LanguageModel? {
        guard tier == .smart || tier == .autonomous else { return nil }
        let ollama = environment["MNEME_OLLAMA_URL"] ?? text("ollama_url") ?? "http://localhost:11434"
        return LanguageModel(
            environment["MNEME_LLM_URL"].map { .openAI($0) } ?? .ollama(ollama),
            name: environment["MNEME_LLM_MODEL"] ?? text("llm_model") ?? (tier == .smart ? "gemma4:e2b" : "gemma4:e4b"),
            environment: environment
        )
    }
}
