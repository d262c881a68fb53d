import ArgumentParser
import Client
import ClusterTools
import Foundation
import JSON
import MCPRelay
import Operations
import Posix
import Server

/// The authentication flags of `mneme serve`.
struct AuthFlags: ParsableArguments {
    @Flag(help: "Until API keys are required, also serve other users and machines that have none.")
    var allowKeyless = false
    @Option(
        help: ArgumentHelp("File with one key that has all permissions, like api_key in v0.6.3.", valueName: "file"))
    var apiKeyFile: String?
    @Option(
        help: ArgumentHelp(
            "IP addresses or certificate fingerprints of peers that may sync without a key.", valueName: "a,b"))
    var syncFrom: [String] = []
    @Option(
        help: ArgumentHelp(
            "In a fleet, refuse keys after this long without contact with the root, such as 1h. (default: never)",
            valueName: "time"), transform: TimeSpan.seconds)
    var maxKeyStaleness: Int64?

    func validate() throws {
        // The root confirms the keys every ten seconds.
        guard maxKeyStaleness ?? .max >= 30 else { throw ValidationError("--max-key-staleness must be at least 30s") }
    }

    func options() throws -> AuthOptions {
        var options = try AuthOptions(
            sharedKey: sharedKey(), allowsKeyless: allowKeyless || Mneme.isCalledAsAIMemory,
            syncFrom: syncFrom.flatMap(\.commaParts))
        options.keyStalenessSecondsMax = maxKeyStaleness
        return options
    }

    func sharedKey() throws -> String? {
        if let apiKeyFile { return try Self.checked(KeyFile.key(apiKeyFile), in: "--api-key-file \(apiKeyFile)") }
        let legacy = try LegacySettings(
            ProcessInfo.processInfo.environment, isCalledByLegacyName: Mneme.isCalledAsAIMemory)
        if let path = legacy.unreadablePath {
            throw ToolError(
                "cannot read \(path), which may hold an api_key; set AI_MEMORY_NO_CONFIG=1 to start without that file")
        }
        guard !legacy.hasInvalidKey else { throw ToolError(#"write the key in \#(legacy.path) as: api_key = "KEY""#) }
        guard let key = legacy.apiKey else { return nil }
        guard !key.contains("\\") else {
            throw ToolError(
                """
                the api_key in config.toml contains a backslash, which is not supported there; put the key in a file \
                and pass --api-key-file
                """
            )
        }
        return try Self.checked(WrittenText.trimmed(key), in: "the api_key in config.toml")
    }

    private static func checked(_ key: String, in origin: String) throws -> String {
        guard !key.isEmpty else { throw ToolError("\(origin) is empty; it must hold one key") }
        guard key.utf8.allSatisfy({ $0 == 0x20 || ASCII.isVisible($0) }) else {
            throw ToolError("\(origin) must hold one key, on one line and in visible ASCII")
        }
        return key
    }
}

/// Reads keys and certificates from files.
enum KeyFile {
    /// Returns the API key in a file.
    static func key(_ path: String) throws -> String {
        do { return try APIKeyFile.read(path) } catch {
            throw ToolError("cannot read \(path): \(error)")
        }
    }

    /// Returns the file's text without a byte-order mark or surrounding whitespace.
    static func text(_ path: String) throws -> String {
        let data: Data
        do { data = try FileHandle(forReadingFrom: URL(fileURLWithPath: path)).readToEnd() ?? Data() } catch {
            throw ToolError("cannot read \(path): \(error.localizedDescription)")
        }
        guard let text = WrittenText.utf8(Array(data)) else { throw ToolError("\(path) is \(WrittenText.notUTF8)") }
        return WrittenText.trimmed(String(decoding: text, as: UTF8.self))
    }

    /// Returns the bytes of the first PEM block with this label.
    static func block(_ label: String, in text: String) -> [UInt8]? {
        guard let begin = text.range(of: "-----BEGIN \(label)-----"),
            let end = text[begin.upperBound...].range(of: "-----END")
        else { return nil }
        return Data(base64Encoded: String(text[begin.upperBound..<end.lowerBound].filter { !$0.isWhitespace })).map {
            Array($0)
        }
    }
}

/// Parses durations such as `10m` or `90d`.
enum TimeSpan {
    static func seconds(_ text: String) throws -> Int64 {
        let units: [Character: Int64] = ["s": 1, "m": 60, "h": 3_600, "d": 86_400]
        guard let unit = text.last.flatMap({ units[$0] }), let count = UInt32(text.dropLast()) else {
            throw ValidationError("write it as 30s, 10m, 12h or 90d")
        }
        return Int64(count) * unit
    }

    /// Writes a duration in the largest unit that divides it.
    static func text(seconds: Int) -> String {
        let (unit, size) = [("d", 86_400), ("h", 3_600), ("m", 60)].first { seconds.isMultiple(of: $1) } ?? ("s", 1)
        return "\(seconds / size)\(unit)"
    }
}

extension String {
    var commaParts: [String] { split(separator: ",").map { WrittenText.trimmed(String($0)) } }
}

extension JSONValue {
    /// Formats a field as a table cell. Strings with control characters are quoted, so that they cannot forge a row.
    func cell(_ name: String) -> String {
        guard let value = self[name], !value.isNull else { return "-" }
        return value.stringValue.flatMap { $0.utf8.contains { $0 < 0x20 } ? nil : $0 } ?? value.text
    }
}
