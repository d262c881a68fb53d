/// What the environment and `~/.config/ai-memory/config.toml` of v0.6.3 say about its database and its language model.
import Foundation
import Intake
import MCP
import PersonalNode

public struct FormerSettings {
    private static let databaseDefault = "ai-memory.db"

    private let environment: [String: String]
    private let isCalledByFormerName: Bool
    private var texts: [String: String] = [:]
    /// The path of a file that may hold settings but cannot be read.
    public private(set) var unreadablePath: String?

    /// The single key that the server of v0.6.3 asks for.
    public var apiKey: String? { texts["api_key"] }

    /// - Parameter isCalledByFormerName: only then is the file read, and a database looked for that nobody named.
    public init(_ environment: [String: String], isCalledByFormerName: Bool) {
        self.environment = environment.filter { !$0.value.isEmpty }
        self.isCalledByFormerName = isCalledByFormerName
        guard isCalledByFormerName, environment["AI_MEMORY_NO_CONFIG"] == nil else { return }
        let path = PersonalDirectory.home(environment) + "/.config/ai-memory/config.toml"
        guard let data = FileManager.default.contents(atPath: path) else {
            if FileManager.default.fileExists(atPath: path) { unreadablePath = path }
            return
        }
        // The three keys of interest are plain strings above the first table.
        let lines = String(decoding: WrittenText.utf8(Array(data)), as: UTF8.self).split(whereSeparator: \.isNewline)
        for line in lines.map({ WrittenText.trimmed(String($0)) }).prefix(while: { !$0.hasPrefix("[") }) {
            let sides = line.split(separator: "=", maxSplits: 1).map { WrittenText.trimmed(String($0)) }
            guard sides.count == 2, let quote = sides[1].first, quote == "\"" || quote == "'" else { continue }
            // TOML allows quotes around a name too.
            let name: String = sides[0].filter { $0 != "\"" && $0 != "'" }
            texts[name] = String(sides[1].dropFirst().prefix { $0 != quote })
        }
    }

    public func database(flag: String?) -> String? {
        var path = flag ?? environment["AI_MEMORY_DB"]
        if isCalledByFormerName, path == nil || path == Self.databaseDefault {
            path = texts["db"] ?? Self.databaseDefault
        }
        // Clients start their servers without a shell.
        guard let path, path.hasPrefix("~/"), !FileManager.default.fileExists(atPath: path) else { return path }
        return PersonalDirectory.home(environment) + path.dropFirst()
    }

    public func languageModel(for tier: Offer.FeatureTier?) -> LanguageModel? {
        guard tier == .smart || tier == .autonomous else { return nil }
        return LanguageModel(
            url: environment["MNEME_OLLAMA_URL"] ?? texts["ollama_url"] ?? "http://localhost:11434",
            name: environment["MNEME_LLM_MODEL"] ?? texts["llm_model"] ?? (tier == .smart ? "gemma4:e2b" : "gemma4:e4b")
        )
    }
}
