import Foundation
import Posix

/// Chooses the acting agent and the default namespace when the user specifies none.
public enum CallerIdentity {
    private static let idBytesMax = 128

    /// Returns the flag's value, else `AI_MEMORY_AGENT_ID`, else an id made from the host name and process id. Empty
    /// values count as absent, and `AI_MEMORY_ANONYMIZE` omits the host name.
    /// - Throws: if the value contains characters that are invalid in an agent id.
    public static func agentID(flag: String?) throws(ToolError) -> String {
        let environment = ProcessInfo.processInfo.environment
        for candidate in [flag, environment["AI_MEMORY_AGENT_ID"]] {
            guard let candidate, !candidate.isEmpty else { continue }
            try validate(candidate)
            return candidate
        }
        let random = String(UInt32.random(in: .min ... .max), radix: 16)
        let suffix = "pid-\(getpid())-" + String(repeating: "0", count: 8 - random.count) + random
        let anonymize = ["1", "true", "yes", "on"].contains(environment["AI_MEMORY_ANONYMIZE"]?.lowercased() ?? "")
        let host = SystemText.hostName()
        return anonymize || !isValid("host:\(host):\(suffix)") ? "anonymous:\(suffix)" : "host:\(host):\(suffix)"
    }

    /// Throws if `id` is not a valid agent id.
    public static func validate(_ id: String) throws(ToolError) {
        guard isValid(id) else {
            throw ToolError(
                "invalid agent_id '\(id)': use 1 to \(idBytesMax) characters from letters, digits and _ - : @ . /")
        }
    }

    private static func isValid(_ id: String) -> Bool {
        (1...idBytesMax).contains(id.utf8.count)
            && id.utf8.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                    UInt8(ascii: "0")...UInt8(ascii: "9"):
                    true
                default: "_-:@./".utf8.contains(byte)
                }
            }
    }

    /// Returns the name of the git repository, else the name of the working directory, else `global`.
    public static func defaultNamespace() -> String {
        git(["remote", "get-url", "origin"], in: ".").flatMap(name(ofRemote:)) ?? name(
            ofDirectory: FileManager.default.currentDirectoryPath) ?? "global"
    }

    package static func name(ofRemote url: String) -> String? {
        // `git clone . copy` leaves a remote that ends in `/.`.
        let parts: [Substring] = url.split(whereSeparator: { "/:\\".contains($0) })
        var name = parts.last(where: { $0 != "." }).map(String.init) ?? ""
        if name.hasSuffix(".git") { name.removeLast(4) }
        name = name.split(whereSeparator: \.isWhitespace).joined(separator: "-")
        return ["", ".", ".."].contains(name) ? nil : name
    }

    package static func name(ofDirectory path: String) -> String? {
        // A namespace cannot contain whitespace.
        path.split(separator: "/").last?.split(whereSeparator: \.isWhitespace).joined(separator: "-")
    }

    package static func git(_ arguments: [String], in directory: String) -> String? {
        CommandCapture.output(of: "git", ["-C", directory] + arguments, bytesMax: 4096).map {
            String(decoding: $0, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
        }
    }
}
