import Foundation
import Synchronization

/// Reads a key or token from a file that another program replaces.
package enum APIKeyFile {
    /// The system's reason why a file cannot be read.
    package struct Failure: Error, CustomStringConvertible {
        var code: Int32
        package var description: String { String(cString: strerror(code)) }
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
            problem = error.description
        }
        if let key = lastKeys.withLock({ $0[path] }) { return key }
        // The path is not quoted, because it may be a key that was put into the wrong variable.
        throw .invalidRequest("cannot read the key file (\(ClientOptions.keyFileVariable)): \(problem)")
    }

    /// Returns a key file's text, without whitespace around it. Nodes and commands read all key files with this.
    package static func read(_ path: String) throws(Failure) -> String {
        guard let file = fopen(path, "rbe") else { throw Failure(code: errno) }
        defer { fclose(file) }
        var buffer = [UInt8](repeating: 0, count: bytesMax)
        let count = fread(&buffer, 1, bytesMax, file)
        guard ferror(file) == 0 else { throw Failure(code: errno) }
        let data = Data(buffer[..<count])
        // Windows PowerShell saves UTF-16. A mark of UTF-32 begins like one of UTF-16, so it comes first.
        let marks: KeyValuePairs<[UInt8], String.Encoding> = [
            [0xFF, 0xFE, 0, 0]: .utf32LittleEndian, [0, 0, 0xFE, 0xFF]: .utf32BigEndian,
            [0xFF, 0xFE]: .utf16LittleEndian, [0xFE, 0xFF]: .utf16BigEndian,
        ]
        let decoded = marks.first { data.starts(with: $0.key) }.flatMap { String(data: data, encoding: $0.value) }
        return trimmed(decoded ?? String(decoding: data, as: UTF8.self))
    }

    /// A key that was pasted or read from a file often has a space or a line break around it.
    static func trimmed(_ key: String) -> String {
        key.trimmingCharacters(in: .whitespacesAndNewlines.union(["\u{FEFF}"]))
    }
}
