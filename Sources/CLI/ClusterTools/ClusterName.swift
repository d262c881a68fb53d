import Foundation
import Posix

/// The name of a local cluster, generated at random once and stored in the cluster's directory. Nodes from two
/// directories therefore never mistake each other for one cluster, even if they use the same ports.
enum ClusterName {
    private static let fileName = "cluster-id"

    static func ofDirectory(_ directory: String) throws(ToolError) -> String {
        let path = "\(directory)/\(fileName)"
        do {
            if FileManager.default.fileExists(atPath: path) {
                let text = try String(contentsOfFile: path, encoding: .utf8)
                return text.trimmingCharacters(in: .whitespacesAndNewlines)
            }
            try GitExclusion.createDirectory(directory)
            let name = "local-\(String(UInt64.random(in: .min ... .max), radix: 16))"
            try (name + "\n").write(toFile: path, atomically: true, encoding: .utf8)
            return name
        } catch {
            throw ToolError("cannot read or save the cluster name in \(path): \(error.localizedDescription)")
        }
    }
}
