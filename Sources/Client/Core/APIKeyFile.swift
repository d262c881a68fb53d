import Foundation
import MnemeHTTPClient
import Synchronization

/// Reads a key or token from a file that another program replaces.
package enum APIKeyFile {
    /// Why a file cannot be read.
    package enum Failure: Error, CustomStringConvertible {
        case system(code: Int32)
        case notUTF8

        package var description: String {
            switch self {
            case .system(let code): String(cString: strerror(code))
            case .notUTF8: KeyText.notUTF8
            }
        }
    }

    private static let bytesMax = 65_536
    private static let lastKeys = Mutex([String: String]())

    /// Returns the file's key. While the file is missing or empty, as during a rewrite, it returns the last one.
    package static func key(at path: String) throws(ClientError) -> String {
        var problem = "it is empty"
        do {
            let key = try read(path)
            if !key.isEmpty { lastKeys.withLock { $0[path] = key } }
        } catch {
            // The path of a file that was not read may be a key that was put into the wrong variable.
            problem = if case .notUTF8 = error { "\(path) is \(error)" } else { error.description }
        }
        if let key = lastKeys.withLock({ $0[path] }) { return key }
        throw .invalidRequest("cannot read the key file (\(ClientOptions.keyFileVariable)): \(problem)")
    }

    /// Returns a key file's text, without whitespace around it. Nodes and commands read all key files with this.
    package static func read(_ path: String) throws(Failure) -> String {
        guard let file = fopen(path, "rbe") else { throw .system(code: errno) }
        defer { fclose(file) }
        var buffer = [UInt8](repeating: 0, count: bytesMax)
        let count = fread(&buffer, 1, bytesMax, file)
        guard ferror(file) == 0 else { throw .system(code: errno) }
        guard let text = KeyText.decoded(Data(buffer[..<count])) else { throw .notUTF8 }
        return trimmed(text)
    }

    /// A key that was pasted or read from a file often has a space or a line break around it.
    static func trimmed(_ key: String) -> String {
        key.trimmingCharacters(in: .whitespacesAndNewlines.union(["\u{FEFF}"]))
    }
}
