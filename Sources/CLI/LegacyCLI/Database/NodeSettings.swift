import APICodec
/// What `config.toml` says about a node, as a file in the node's directory.
///
/// Whichever process starts the node, it then has the same settings, and a command can tell when they are outdated.
import ClusterTools
import Foundation
import JSON
import MCPRelay
import PersonalNode
import Posix
import TextFormats

public struct NodeSettings: Equatable, Sendable {
    /// A node that is the server of its database has this generation, so that no newer build takes its place.
    public static let servingGeneration = Int.max
    /// Scripts make many databases, so their nodes leave sooner than a person's own.
    public static let idleSeconds: UInt32 = 30
    private static let lifeSecondsMax = 315_360_000

    /// Lifetimes of new memories in seconds; nil means no end.
    public private(set) var shortSeconds: Int64? = 21_600
    public private(set) var midSeconds: Int64? = 604_800
    public private(set) var longSeconds: Int64?
    public private(set) var archivesOnCollect = true
    public internal(set) var usesModel = true

    init() {}
    init(_ settings: FormerSettings) { self.init { settings.value($0) } }

    /// nil for a directory that belongs to no database.
    public init?(in directory: PersonalDirectory) {
        guard let data = FileManager.default.contents(atPath: Self.path(directory)) else { return nil }
        // A file that is damaged reads as the defaults, and the next command writes it anew.
        let file = try? JSONValue.parse(Array(data))
        self.init { file?[$0] }
        usesModel = file?["model"]?.boolValue ?? true
    }

    private init(_ value: (String) -> JSONValue?) {
        for (key, field) in Self.lives {
            guard let seconds = value(key)?.integerValue else { continue }
            self[keyPath: field] = seconds > 0 ? Int64(min(seconds, Self.lifeSecondsMax)) : nil
        }
        archivesOnCollect = value("archive_on_gc")?.boolValue ?? true
    }

    /// When a memory of this tier that is made now expires.
    func end(of tier: String) -> String? {
        let seconds = tier == "short" ? shortSeconds : tier == "mid" ? midSeconds : longSeconds
        return seconds.map { Timestamp.text(Instant(seconds: Now.seconds + $0)) }
    }

    func write(into directory: PersonalDirectory) throws(ToolError) {
        var file: JSONValue = ["archive_on_gc": .bool(archivesOnCollect), "model": .bool(usesModel)]
        for (key, field) in Self.lives { file = file.adding(key, .integer(self[keyPath: field] ?? 0)) }
        try Files.write(file.text, to: Self.path(directory))
    }

    private static func path(_ directory: PersonalDirectory) -> String { directory.path + "/settings" }

    private static var lives: [(String, WritableKeyPath<NodeSettings, Int64?>)] {
        [
            ("ttl.short_ttl_secs", \.shortSeconds), ("ttl.mid_ttl_secs", \.midSeconds),
            ("ttl.long_ttl_secs", \.longSeconds),
        ]
    }
}

extension FormerSettings {
    private static let template = """
        # Settings of the command ai-memory. Each line shows the default; remove its # to change it.

        # db = "ai-memory.db"
        # tier = "semantic"            # keyword recalls by words alone; smart and autonomous add a language model
        # ollama_url = "http://localhost:11434"
        # llm_model = "gemma4:e2b"
        # archive_on_gc = true         # false deletes what has expired
        # archive_max_days = 0         # serve purges the archive of what is older; 0 keeps all

        # [ttl]                        # lifetimes of new memories in seconds; 0 means no end
        # short_ttl_secs = 21600
        # mid_ttl_secs = 604800
        # long_ttl_secs = 0

        # [identity]
        # anonymize_default = false    # true keeps the host's name out of agent ids

        """

    /// What v0.6.3 does before it looks at its arguments.
    func announce() {
        if let problem {
            Console.error("ai-memory: config parse error (\(path)): \(problem); that line is ignored")
        } else if let unreadablePath {
            Console.error("ai-memory: cannot read \(unreadablePath); the defaults are used")
        } else if isLoaded {
            Console.error("ai-memory: loaded config from \(path)")
        } else if !Files.exists(path) {
            do {
                try ForeignHome.check(creating: path)
                try Files.makeDirectories(Files.parent(path))
                try Files.write(Self.template, to: path)
            } catch {
                // The template is a courtesy, and a home may be read-only.
            }
        }
        if value("identity.anonymize_default") == true { setenv("AI_MEMORY_ANONYMIZE", "1", 0) }
    }
}
