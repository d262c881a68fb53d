import APICodec
import ClusterTools
import Foundation
import JSON
import MCPRelay
import PersonalNode
import Posix
import StoreAccess
import TextFormats

/// The node settings from `config.toml`, saved as a file in the node's directory.
///
/// The node therefore has the same settings whichever process starts it, and a command can detect that they are
/// outdated.
public struct NodeSettings: Equatable, Sendable {
    /// The generation of an `ai-memory serve` node. A build replaces a running node whose generation is lower than its
    /// own, so this maximum ensures that the node is never replaced.
    public static let servingGeneration = Int.max
    /// The idle timeout of a database's node. It is shorter than that of the user's default (personal) node, because
    /// scripts create many databases.
    public static let idleSeconds: UInt32 = 30
    private static let ttlSecondsMax = 315_360_000

    /// Default TTLs of new memories in seconds; nil means no expiry.
    public private(set) var shortSeconds: Int64? = 21_600
    public private(set) var midSeconds: Int64? = 604_800
    public private(set) var longSeconds: Int64?
    public private(set) var archivesOnCollect = true
    public internal(set) var usesModel = true

    init() {}
    init(_ settings: LegacySettings) { self.init { settings.value($0) } }

    /// Reads the saved settings. Returns nil if the directory does not belong to a database.
    public init?(in directory: PersonalDirectory) {
        guard let data = FileManager.default.contents(atPath: Self.path(directory)) else { return nil }
        // A damaged file reads as the defaults, and the next command rewrites it.
        let file = try? JSONValue.parse(Array(data))
        self.init { file?[$0] }
        usesModel = file?["model"]?.boolValue ?? true
    }

    private init(_ value: (String) -> JSONValue?) {
        for (key, field) in Self.ttlFields {
            guard let seconds = value(key)?.integerValue else { continue }
            self[keyPath: field] = seconds > 0 ? Int64(min(seconds, Self.ttlSecondsMax)) : nil
        }
        archivesOnCollect = value("archive_on_gc")?.boolValue ?? true
    }

    /// Returns the expiry time of a memory created now in this tier.
    func expiry(for tier: String) -> String? {
        let seconds = tier == "short" ? shortSeconds : tier == "mid" ? midSeconds : longSeconds
        return seconds.map { Timestamp.text(Instant(seconds: Now.seconds + $0)) }
    }

    func write(into directory: PersonalDirectory) throws(ToolError) {
        var file: JSONValue = ["archive_on_gc": .bool(archivesOnCollect), "model": .bool(usesModel)]
        for (key, field) in Self.ttlFields { file = file.adding(key, .integer(self[keyPath: field] ?? 0)) }
        try Files.write(file.text, to: Self.path(directory))
    }

    private static func path(_ directory: PersonalDirectory) -> String { directory.path + "/settings" }

    private static var ttlFields: [(String, WritableKeyPath<NodeSettings, Int64?>)] {
        [
            ("ttl.short_ttl_secs", \.shortSeconds), ("ttl.mid_ttl_secs", \.midSeconds),
            ("ttl.long_ttl_secs", \.longSeconds),
        ]
    }
}

extension LegacySettings {
    private static let template = """
        # Settings of the command ai-memory. Each line shows the default; remove its # to change it.

        # db = "ai-memory.db"
        # tier = "semantic"            # keyword matches words only; smart and autonomous add a language model
        # ollama_url = "http://localhost:11434"
        # llm_model = "gemma4:e2b"
        # archive_on_gc = true         # false deletes expired memories instead of archiving them
        # archive_max_days = 0         # serve purges older archived memories; 0 keeps all

        # [ttl]                        # TTLs of new memories in seconds; 0 means no expiry
        # short_ttl_secs = 21600
        # mid_ttl_secs = 604800
        # long_ttl_secs = 0

        # [identity]
        # anonymize_default = false    # true keeps the host's name out of agent ids

        """

    /// Reports the state of the config file, or creates its template, as v0.6.3 does before parsing arguments.
    func announce() {
        if let problem {
            Console.error("ai-memory: config parse error (\(path)): \(problem); that line is ignored")
        } else if let unreadablePath {
            Console.error("ai-memory: cannot read \(unreadablePath); the defaults are used")
        } else if isLoaded {
            Console.error("ai-memory: loaded config from \(path)")
        } else if !Files.exists(path) {
            do {
                try HomeOwnershipCheck.check(creating: path)
                try Files.makeDirectories(Files.parent(path))
                try Files.write(Self.template, to: path)
            } catch {
                // The template is optional, and the home directory may be read-only.
            }
        }
        if value("identity.anonymize_default") == true { setenv("AI_MEMORY_ANONYMIZE", "1", 0) }
    }
}
